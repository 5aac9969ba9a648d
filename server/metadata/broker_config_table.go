package metadata

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/config"
)

// brokerConfigs are the broker configs that DescribeConfigs shows: the static configuration under
// Kafka's names, the defaults of topic and group configs, and the configs that exist only as
// dynamic ones.
var brokerConfigs = newConfigTable(slices.Concat(staticBrokerDefs(), defaultDefs(topicConfigs, "topic"), defaultDefs(groupConfigs, "group"),
	dynamicBrokerDefs(), fixedBrokerDefs(), []ConfigDef{cordonDef(), demoteDef()}))

// staticConfig is a broker config whose value comes from config.Config.
type staticConfig struct {
	name  string
	kind  kmsg.ConfigType
	value func(*config.Config) string
	doc   string
}

// staticConfigs returns the broker configs with a static value, except those in staticDefaults.
// Changing them takes a restart, unless dynamicStatics has them.
func staticConfigs() []staticConfig { return slices.Concat(generalConfigs(), securityConfigs()) }

func generalConfigs() []staticConfig {
	return []staticConfig{
		{"auto.create.topics.enable", typeBool, func(c *config.Config) string { return strconv.FormatBool(c.AutoCreate) }, "Whether a missing topic is created when a client asks for it."},
		{"broker.id", typeInt, func(c *config.Config) string { return number(c.NodeID) }, "The same as node.id."},
		{"broker.rack", typeString, func(c *config.Config) string { return c.Rack }, "The broker's rack. The replicas of a partition are spread over racks."},
		{"connections.max.idle.ms", typeLong, func(c *config.Config) string { return millis(c.ConnectionsMaxIdle) }, "The time in ms without a request after which a connection is closed."},
		{"controller.quorum.voters", typeList, func(c *config.Config) string { return peerList(c.Peers) }, "The initial brokers, each as id@host:port of its peer listener."},
		{
			configReplication, typeInt, func(c *config.Config) string { return number(max(c.Replication, 1)) },
			"The replication factor of a new topic, if the request does not give one.",
		},
		{"delete.topic.enable", typeBool, func(c *config.Config) string { return strconv.FormatBool(c.DeleteTopics) }, "Whether topics can be deleted."},
		{"fetch.max.bytes", typeInt, func(c *config.Config) string { return number(c.FetchMaxBytes) }, "The largest answer to a fetch, in bytes."},
		{"group.initial.rebalance.delay.ms", typeInt, func(c *config.Config) string { return millis(c.InitialRebalanceDelay) }, "How long, in ms, a new consumer group waits for more members before its first assignment."},
		{"group.max.session.timeout.ms", typeInt, func(c *config.Config) string { return millis(c.MaxSessionTimeout) }, "The longest session timeout, in ms, that a member of a consumer group may ask for."},
		{"group.consumer.assignors", typeList, func(*config.Config) string { return "uniform,range" }, "The assignors for groups of the consumer protocol, the default first."},
		{"group.consumer.max.size", typeInt, func(c *config.Config) string { return number(c.ConsumerMaxSize) }, "The largest number of members of a group with the consumer protocol."},
		{"group.consumer.migration.policy", typeString, func(c *config.Config) string { return c.ConsumerMigration }, "Whether groups with members may change between the classic and the consumer protocol."},
		{"group.max.size", typeInt, func(c *config.Config) string { return number(c.MaxGroupSize) }, "The largest number of members of a consumer group."},
		{"group.min.session.timeout.ms", typeInt, func(c *config.Config) string { return millis(c.MinSessionTimeout) }, "The shortest session timeout, in ms, that a member of a consumer group may ask for."},
		{"group.share.assignors", typeList, func(*config.Config) string { return "simple" }, "The assignor for share groups."},
		{"group.share.max.share.sessions", typeInt, func(c *config.Config) string { return number(c.MaxShareSessions) }, "The largest number of share sessions, one for each member of a share group that reads from the broker."},
		{"group.share.max.size", typeInt, func(c *config.Config) string { return number(c.ShareMaxSize) }, "The largest number of members of a share group."},
		{configCleanerBackoff, typeLong, func(c *config.Config) string { return millis(c.CleanerBackoff) }, "The pause in ms while there is nothing to compact; at least 10 ms."},
		{configCleanerBuffer, typeLong, func(c *config.Config) string { return number(c.CleanerBuffer) }, "The memory for compaction in bytes, for all threads together; at least 1 MiB for each."},
		{configCleanerRate, typeDouble, func(c *config.Config) string { return bytesPerSecond(c.CleanerBytesPerSecond) }, "The bytes per second that compaction may read and write; no bound if not positive."},
		{configCleanerThreads, typeInt, func(c *config.Config) string { return number(int64(c.CleanerThreads)) }, "The number of logs that are compacted at the same time."},
		{"log.dirs", typeString, func(c *config.Config) string { return c.DataDir }, "The broker's data directory."},
		{"log.retention.check.interval.ms", typeLong, func(c *config.Config) string { return millis(c.RetentionCheck) }, "How often, in ms, the broker looks for segments to delete."},
		{"max.connections", typeInt, func(c *config.Config) string { return number(c.MaxConnections) }, "The largest number of client connections."},
		{"max.connections.per.ip", typeInt, func(c *config.Config) string { return number(c.MaxConnectionsPerIP) }, "The largest number of connections from one address. Whatever the value, a tenth of max.connections is reserved for other addresses, unless max.connections.per.ip.overrides names this one."},
		{"max.incremental.fetch.session.cache.slots", typeInt, func(c *config.Config) string { return number(c.FetchSessionCacheSize) }, "The largest number of incremental fetch sessions."},
		{"node.id", typeInt, func(c *config.Config) string { return number(c.NodeID) }, "The broker's id in the cluster."},
		{"num.partitions", typeInt, func(c *config.Config) string { return number(c.NumPartitions) }, "The number of partitions of a new topic, if the request does not give one."},
		{"offset.metadata.max.bytes", typeInt, func(c *config.Config) string { return number(c.OffsetMetadataMax) }, "The largest metadata of a committed offset, in bytes."},
		{"offsets.retention.minutes", typeInt, func(c *config.Config) string { return number(int64(c.OffsetsRetention / time.Minute)) }, "How long the offsets of an empty group are kept, in minutes."},
		{"process.roles", typeList, func(*config.Config) string { return "broker,controller" }, "Every node has both roles."},
		{configProducerIDExpiry, typeInt, func(c *config.Config) string { return millis(c.ProducerIDExpiry) }, "The time in ms without a write after which a partition forgets an idempotent producer."},
		{"queued.max.request.bytes", typeLong, func(c *config.Config) string { return number(c.QueuedMaxBytes) }, "The memory for the requests of all connections, in bytes."},
		{"replica.selector.class", typeString, func(c *config.Config) string { return c.ReplicaSelector }, "Which replica consumers read from: with org.apache.kafka.common.replica.RackAwareReplicaSelector one in their rack, otherwise the leader."},
		{"socket.request.max.bytes", typeInt, func(c *config.Config) string { return number(c.MaxRequestBytes) }, "The largest request, in bytes."},
		{"transaction.max.timeout.ms", typeInt, func(c *config.Config) string { return millis(c.MaxTransactionTimeout) }, "The longest transaction timeout, in ms, that a producer may ask for."},
		{"transactional.id.expiration.ms", typeInt, func(c *config.Config) string { return millis(c.TransactionalIDExpiry) }, "The time in ms without use after which a transactional id is forgotten."},
	}
}

// settingDefaults returns those defaults of topic and group configs that have a setting of their own.
func settingDefaults(c *config.Config) map[string]string {
	local := "-2"
	if c.ArchiveAfter > 0 {
		local = millis(c.ArchiveAfter)
	}
	return map[string]string{
		"log.local.retention.ms":               local,
		"group.consumer.heartbeat.interval.ms": millis(c.ConsumerHeartbeat),
		"group.consumer.session.timeout.ms":    millis(c.ConsumerSession),
		"log.segment.bytes":                    number(c.SegmentBytes),
		"log.roll.ms":                          number(c.SegmentMs),
		"log.retention.ms":                     number(c.RetentionMs),
		"log.retention.bytes":                  number(c.RetentionBytes),
		"log.flush.interval.messages":          number(c.FlushMessages),
		"log.flush.interval.ms":                number(c.FlushMs),
		"message.max.bytes":                    number(c.MaxMessageBytes),
		"min.insync.replicas":                  number(c.MinInsyncReplicas),
	}
}

func staticBrokerDefs() []ConfigDef {
	defaults := config.Default()
	var defs []ConfigDef
	for _, s := range staticConfigs() {
		check, dynamic := dynamicStatics()[s.name]
		defs = append(defs, ConfigDef{Name: s.name, Type: s.kind, Default: s.value(&defaults), Doc: s.doc, Dynamic: dynamic, check: check})
	}
	return defs
}

// defaultDefs returns the broker configs that are the defaults of topic or group configs. All of
// them are dynamic, although Kafka needs a restart for those of groups.
func defaultDefs(table *configTable, what string) []ConfigDef {
	var defs []ConfigDef
	for _, d := range table.sorted {
		if d.Broker == "" {
			continue
		}
		b := *d
		b.Name, b.Broker, b.Dynamic, b.Unset = d.Broker, "", true, unsetByDefault(d.Broker)
		b.Doc = fmt.Sprintf("The default of the %s config %s. %s", what, d.Name, d.Doc)
		defs = append(defs, b)
	}
	return defs
}

// unsetByDefault returns the config that is in effect while the named one is not set. Kafka has
// some configs in several units, and by default only the one with the longest unit is set. Other
// configs return "": they have defaults of their own.
func unsetByDefault(name string) string {
	switch name {
	case "log.retention.ms":
		return "log.retention.hours"
	case "log.roll.ms":
		return "log.roll.hours"
	case "log.roll.jitter.ms":
		return "log.roll.jitter.hours"
	}
	return ""
}

func number[T int | int16 | int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// bytesPerSecond formats a rate as Kafka does, which shows "no bound" as the largest double.
func bytesPerSecond(rate float64) string {
	if rate == 0 {
		rate = math.MaxFloat64
	}
	return strings.Replace(strconv.FormatFloat(rate, 'G', -1, 64), "E+", "E", 1)
}

func millis(d time.Duration) string { return number(d.Milliseconds()) }

func peerList(peers []config.Peer) string {
	items := make([]string, len(peers))
	for i, p := range peers {
		items[i] = p.String()
	}
	return strings.Join(items, ",")
}
