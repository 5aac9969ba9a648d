package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// dynamicStatics returns the configs of config.Config that can also be changed while the broker
// runs, with the check for a new value.
func dynamicStatics() map[string]func(string) error {
	return map[string]func(string) error{
		ConfigMaxConnections:      atLeast(1),
		ConfigMaxConnectionsPerIP: atLeast(1),
		configCleanerBackoff:      atLeast(0),
		configCleanerBuffer:       nil, // see checkCleaner
		configCleanerRate:         nil,
		configCleanerThreads:      between(1, 64),
		configProducerIDExpiry:    atLeast(1),
	}
}

// The broker configs that other packages read with Resolver.BrokerValue, because they can change.
const (
	ConfigMaxConnections      = "max.connections"
	ConfigMaxConnectionsPerIP = "max.connections.per.ip"
	ConfigMaxConnectionRate   = "max.connection.creation.rate"
	ConfigConnectionOverrides = "max.connections.per.ip.overrides"
	ConfigThrottledRate       = "leader.replication.throttled.rate"
	ConfigUploadRate          = "remote.log.manager.copy.max.bytes.per.second"
)

// The broker configs that Resolver.CleanerConfig and Resolver.ProducerIDExpiry read.
const (
	configCleanerBackoff   = "log.cleaner.backoff.ms"
	configCleanerBuffer    = "log.cleaner.dedupe.buffer.size"
	configCleanerRate      = "log.cleaner.io.max.bytes.per.second"
	configCleanerThreads   = "log.cleaner.threads"
	configProducerIDExpiry = "producer.id.expiration.ms"
)

// maxInt is Kafka's default for numbers without a bound.
const maxInt = "2147483647"

// keptForTools begins the documentation of configs that have no effect here, but that Kafka's tools
// and users' scripts set.
const keptForTools = "Kept for tools; it has no effect. "

// dynamicBrokerDefs returns the broker configs that have no static value.
func dynamicBrokerDefs() []ConfigDef {
	defs := []ConfigDef{
		{
			Name: ConfigMaxConnectionRate, Type: typeInt, Default: maxInt, check: atLeast(1),
			Doc: "The number of new connections per second that the broker accepts from all clients together. Further ones wait.",
		},
		{
			Name: ConfigConnectionOverrides, Type: typeString, check: connectionOverrides,
			Doc: "The largest number of connections from single addresses, instead of max.connections.per.ip: 192.0.2.7:100,2001:db8::7:200. Host names are not supported.",
		},
		{
			Name: ConfigThrottledRate, Type: typeLong, Default: maxLong, check: atLeast(0),
			Doc: "The bytes per second that the broker sends, as leader, to replicas that are being added, for all topics together; 0 is no bound. Existing replicas are not throttled.",
		},
		{
			Name: ConfigUploadRate, Type: typeLong, Default: maxLong, check: atLeast(1),
			Doc: "The bytes per second of segments that the broker uploads to the archive, for all topics together.",
		},
		{
			Name: "follower.replication.throttled.rate", Type: typeLong, Default: maxLong, check: atLeast(0),
			Doc: keptForTools + "Reassignments are throttled by the leaders that send the data, see leader.replication.throttled.rate.",
		},
		{
			Name: "log.cleaner.io.buffer.load.factor", Type: typeDouble, Default: "0.9",
			Doc: keptForTools + "Compaction uses as much of its memory as it needs, see log.cleaner.dedupe.buffer.size.",
		},
		{
			Name: "log.cleaner.io.buffer.size", Type: typeInt, Default: "524288", check: atLeast(0),
			Doc: keptForTools + "The memory of compaction is bounded by log.cleaner.dedupe.buffer.size.",
		},
		{
			Name: "transaction.partition.verification.enable", Type: typeBool, Default: "true",
			Doc: keptForTools + "A partition always verifies with the coordinator that a transaction is open before it accepts records of it.",
		},
		{
			Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: typeLong, Default: maxLong, check: atLeast(0),
			Doc: keptForTools + "A broker has one log directory.",
		},
	}
	defs = append(defs, slices.Concat(archiveOrderDefs(), threadDefs(), coordinatorBufferDefs(), tieredDefs())...)
	for i := range defs {
		defs[i].Dynamic = true
	}
	return defs
}

// threadDefs returns the sizes of Kafka's thread pools.
func threadDefs() []ConfigDef {
	var defs []ConfigDef
	for _, pool := range [...]struct {
		name, size, what string
	}{
		{"background.threads", "10", "background work"},
		{"num.io.threads", "8", "requests"},
		{"num.network.threads", "3", "connections"},
		{"num.recovery.threads.per.data.dir", "2", "opening logs"},
		{"num.replica.fetchers", "1", "replication"},
	} {
		defs = append(defs, ConfigDef{
			Name: pool.name, Type: kmsg.ConfigTypeInt, Default: pool.size, check: atLeast(1),
			Doc: keptForTools + "There is no pool of threads for " + pool.what + ": goroutines are made as needed.",
		})
	}
	return defs
}

// coordinatorBufferDefs returns the sizes of the write buffers of Kafka's coordinators.
func coordinatorBufferDefs() []ConfigDef {
	const doc = keptForTools + "Coordinators keep no buffers."
	return []ConfigDef{
		{Name: "group.coordinator.cached.buffer.max.bytes", Type: typeInt, Default: "1048588", check: atLeast(512 << 10), Doc: doc},
		{Name: "share.coordinator.cached.buffer.max.bytes", Type: typeInt, Default: "1048588", check: atLeast(512 << 10), Doc: doc},
	}
}

// tieredDefs returns the configs of Kafka's tiered storage that have no effect here.
func tieredDefs() []ConfigDef {
	defs := []ConfigDef{
		{Name: "follower.fetch.last.tiered.offset.enable", Type: typeBool, Default: "false"},
		{Name: "remote.fetch.max.wait.ms", Type: typeInt, Default: "500", check: atLeast(1)},
		{Name: "remote.list.offsets.request.timeout.ms", Type: typeLong, Default: "30000", check: atLeast(1)},
		{Name: "remote.log.index.file.cache.total.size.bytes", Type: typeLong, Default: "1073741824", check: atLeast(1)},
		{Name: "remote.log.manager.copier.thread.pool.size", Type: typeInt, Default: "10", check: atLeast(1)},
		{Name: "remote.log.manager.expiration.thread.pool.size", Type: typeInt, Default: "10", check: atLeast(1)},
		{Name: "remote.log.manager.fetch.max.bytes.per.second", Type: typeLong, Default: maxLong, check: atLeast(1)},
		{Name: "remote.log.manager.follower.thread.pool.size", Type: typeInt, Default: "2", check: atLeast(1)},
		{Name: "remote.log.reader.threads", Type: typeInt, Default: "10", check: atLeast(1)},
	}
	for i := range defs {
		defs[i].Doc = keptForTools + "The archive has no pools of threads, and its cache is set by archive-cache-bytes."
	}
	return defs
}

// fixedBrokerDefs returns configs that describe the broker to tools and cannot be changed.
func fixedBrokerDefs() []ConfigDef {
	return []ConfigDef{
		{Name: "log.retention.hours", Type: typeInt, Default: "168", Doc: "How long records are kept, in hours, while log.retention.ms is not set."},
		{Name: "log.retention.minutes", Type: typeInt, Default: "10080", Unset: "log.retention.hours", Doc: "Kept for tools; use log.retention.ms."},
		{Name: "log.roll.hours", Type: typeInt, Default: "168", Doc: "The age in hours at which a segment is closed, while log.roll.ms is not set."},
		{Name: "log.roll.jitter.hours", Type: typeInt, Default: "0", Doc: "Kept for tools; segments are closed at the age of log.roll.ms."},
		{Name: "quota.window.num", Type: typeInt, Default: "11", Doc: "The number of samples for client quotas. A client may use the quota that it has saved up in all samples but the current one."},
		{Name: "quota.window.size.seconds", Type: typeInt, Default: "1", Doc: "The length of a sample for client quotas, in seconds."},
		{Name: "controller.quota.window.num", Type: typeInt, Default: "11", Doc: "As quota.window.num, for controller_mutation_rate."},
		{Name: "controller.quota.window.size.seconds", Type: typeInt, Default: "1", Doc: "As quota.window.size.seconds, for controller_mutation_rate."},
		{Name: "telemetry.max.bytes", Type: typeInt, Default: "1048576", Doc: "The largest push of client metrics, in bytes."},
		{Name: "group.coordinator.rebalance.protocols", Type: typeList, Default: "classic,consumer", Doc: "The supported group protocols."},
	}
}
