// Package config holds the broker's configuration. The command parses it, this package validates
// it, and the other packages get it as plain values.
//
// Programs can rely on [Default], and on the fields of [Config] for the settings in docs/configuration.md.
// All other names may change in any release.
package config

import (
	"strings"
	"time"
)

// Config is the configuration of a broker. The yaml name of a field is its name as a flag
// (--data-dir) and in the YAML file (data-dir: ...). In capitals with underscores it is the name in
// the environment (BALSA_DATA_DIR). The kafka tag is the corresponding broker config of Kafka, under
// which DescribeConfigs shows the value and its description. Settings that Kafka does not have are
// described by the help tag. docs/configuration.md is made of both. The unit tag is the unit of a
// plain number; the command also accepts values such as 7d and 10GiB.
//
// The koanf tag repeats the yaml name, for programs that fill a Config with package koanf.
type Config struct {
	NodeID    int32  `yaml:"node-id" kafka:"node.id"`
	DataDir   string `yaml:"data-dir" kafka:"log.dirs"`
	Listen    string `yaml:"listen"`                                 // listeners: host:port for Kafka clients
	Advertise string `yaml:"advertise" kafka:"advertised.listeners"` // empty: Listen
	// host:port for clients of Amazon SQS; empty: they are not served
	SQSListen  string `yaml:"sqs-listen"`
	AMQPListen string `yaml:"amqp-listen"` // likewise for AMQP
	// AMQPManagementListen is the host:port for the reading half of RabbitMQ's management API; empty: none.
	AMQPManagementListen string `yaml:"amqp-management-listen"`
	// RegistryListen is the host:port of the schema registry; empty: none.
	RegistryListen string `yaml:"registry-listen"`
	// AMQPDefinitions is a file that RabbitMQ has exported. The node imports it at each start.
	AMQPDefinitions  string `yaml:"amqp-definitions" help:"File to import at each start, like RabbitMQ's load_definitions."`
	SQSDiskEncrypted bool   `yaml:"sqs-disk-encrypted" help:"Says that you have encrypted the disk, so that SQS queues may have SqsManagedSseEnabled. balsa itself encrypts nothing on disk."`
	// ConsoleReadOnly makes this node's web console refuse every change. Clients are not affected.
	ConsoleReadOnly bool `yaml:"console-read-only" help:"The console refuses all changes."`
	// AdminListen is the host:port of the HTTP port for administrators, probes and Prometheus. Empty
	// or NoAddress: there is none. If DefaultAdminListen is in use, the broker starts without it.
	AdminListen string `yaml:"admin-listen"`
	PeerListen  string `yaml:"peer-listen"` // host:port for other brokers; not used without Peers
	Peers       []Peer `yaml:"peers"`       // all initial brokers, including this one; empty for a single node
	// Join lists peer listeners of an existing cluster, as host:port,... A node without data joins
	// that cluster, instead of forming a new one with Peers. A node with data uses the addresses to
	// find the others. If the setting is new, a node whose directory the cluster refuses joins too.
	Join string `yaml:"join"`
	// JoinIfEmpty lets a node without data join its Peers if they know it. They can still form a new cluster.
	JoinIfEmpty bool   `yaml:"join-if-empty" help:"An empty data directory counts as a lost disk, and the node is rebuilt by its peers. Set it only where the volume cannot be missing by accident."`
	Rack        string `yaml:"rack" kafka:"broker.rack"`
	// ReplicaSelector chooses the replica that consumers read from (KIP-392). With RackAwareReplicaSelector, consumers
	// with a client.rack read from a replica in their rack. With LeaderReplicaSelector, or if it is
	// empty, they read from the leader. All brokers should have the same value.
	ReplicaSelector string `yaml:"replica-selector-class" kafka:"replica.selector.class"`

	AutoCreate    bool  `yaml:"auto-create-topics" kafka:"auto.create.topics.enable"`
	DeleteTopics  bool  `yaml:"delete-topics" kafka:"delete.topic.enable"`
	NumPartitions int32 `yaml:"num-partitions" kafka:"num.partitions"`
	Replication   int16 `yaml:"default-replication-factor" kafka:"default.replication.factor" help:"Replicas of a new topic, unless its creator chooses; 0: 3, or the number of nodes if there are fewer."`

	// TopicDefaults has the defaults of topic configs that Log lacks, as broker configs: NAME=VALUE.
	TopicDefaults []string `yaml:"topic-defaults" separator:";" help:"Defaults of topic configs that have no setting, under Kafka's names: log.cleanup.policy=compact;compression.type=zstd."`

	// TraceEndpoint is the URL of the collector that gets OpenTelemetry spans, or TraceFromEnvironment.
	// Empty: there are no traces.
	TraceEndpoint string `yaml:"trace-endpoint" help:"URL of a collector that gets traces with OTLP over HTTP, such as http://localhost:4318; env: that of OTEL_EXPORTER_OTLP_ENDPOINT. Without it there are no traces."`

	LogLevel      string        `yaml:"log-level"`  // debug, info, warn, error
	LogFormat     string        `yaml:"log-format"` // text, json
	ShutdownGrace time.Duration `yaml:"shutdown-grace" help:"The time that a stopping node has for handing its partitions over."`

	HoldUpgrade bool `yaml:"hold-upgrade" help:"Keeps a way back to the last release."`

	// Explicit names the settings that are set although they may have their default, such as "secure". The
	// cluster remembers some settings, and keeps its value of those that a node does not set.
	Explicit []string `yaml:"-"`

	Schemas `yaml:",inline"`

	Limits `yaml:",inline"`
	Log    `yaml:",inline"`
	Groups `yaml:",inline"`

	Cleaner `yaml:",inline"`

	Transactions `yaml:",inline"`

	Security `yaml:",inline"`

	Archive `yaml:",inline"`
}

// Limits bounds the resources that clients use. The limits are inclusive.
type Limits struct {
	MaxRequestBytes     int32         `yaml:"max-request-bytes" unit:"bytes" kafka:"socket.request.max.bytes"`
	MaxConnections      int           `yaml:"max-connections" kafka:"max.connections"`
	MaxConnectionsPerIP int           `yaml:"max-connections-per-ip" kafka:"max.connections.per.ip"`
	ConnectionsMaxIdle  time.Duration `yaml:"connections-max-idle" kafka:"connections.max.idle.ms"`
	MaxInFlight         int           `yaml:"max-in-flight" help:"The largest number of unanswered requests of one connection."`
	// memory for the requests of all connections
	QueuedMaxBytes        int64 `yaml:"queued-max-bytes" unit:"bytes" kafka:"queued.max.request.bytes"`
	FetchMaxBytes         int32 `yaml:"fetch-max-bytes" unit:"bytes" kafka:"fetch.max.bytes"`
	FetchSessionCacheSize int   `yaml:"fetch-session-cache-size" kafka:"max.incremental.fetch.session.cache.slots"`
	MaxShareSessions      int   `yaml:"max-share-sessions" kafka:"group.share.max.share.sessions"`
	MaxReplicas           int   `yaml:"max-replicas" help:"The largest number of replicas on one broker. The controller refuses partitions beyond it, and beyond what fits into memory. 0: only memory counts."`
	LimitsPercent         int   `yaml:"limits-percent" help:"Scales the limits on what users store, such as schedules, offsets and deduplication ids. 200 doubles them. Give all nodes the same value."`
}

// Log holds the defaults for topics without configs of their own. Comments give the topic config in
// brackets. Dynamic broker configs, set with IncrementalAlterConfigs, override these values.
type Log struct {
	SegmentBytes int32 `yaml:"log-segment-bytes" unit:"bytes" kafka:"log.segment.bytes"` // [segment.bytes]
	SegmentMs    int64 `yaml:"log-roll-ms" unit:"ms" kafka:"log.roll.ms"`                // [segment.ms]
	// [retention.ms]; -1: forever
	RetentionMs int64 `yaml:"log-retention-ms" unit:"ms" kafka:"log.retention.ms"`
	// [retention.bytes] per partition; -1: no bound
	RetentionBytes int64 `yaml:"log-retention-bytes" unit:"bytes" kafka:"log.retention.bytes"`
	// FlushMessages is the default of [flush.messages]. With 1, a majority fsyncs a
	// record before it is acknowledged. With Kafka's default, 9223372036854775807, the operating
	// system decides when to write it to disk.
	FlushMessages int64 `yaml:"log-flush-interval-messages" kafka:"log.flush.interval.messages"`
	FlushMs       int64 `yaml:"log-flush-interval-ms" unit:"ms" kafka:"log.flush.interval.ms"` // [flush.ms]
	// [max.message.bytes]
	MaxMessageBytes   int32         `yaml:"message-max-bytes" unit:"bytes" kafka:"message.max.bytes"`
	MinInsyncReplicas int32         `yaml:"min-insync-replicas" kafka:"min.insync.replicas"`
	RetentionCheck    time.Duration `yaml:"log-retention-check" kafka:"log.retention.check.interval.ms"`
	ProducerIDExpiry  time.Duration `yaml:"producer-id-expiration" kafka:"producer.id.expiration.ms"`
}

// Cleaner configures log compaction.
type Cleaner struct {
	CleanerThreads int `yaml:"log-cleaner-threads" kafka:"log.cleaner.threads"`
	// bytes for all threads together
	CleanerBuffer  int64         `yaml:"log-cleaner-dedupe-buffer" unit:"bytes" kafka:"log.cleaner.dedupe.buffer.size"`
	CleanerBackoff time.Duration `yaml:"log-cleaner-backoff" kafka:"log.cleaner.backoff.ms"`
	// 0: no bound
	CleanerBytesPerSecond float64 `yaml:"log-cleaner-io-max-bytes-per-second" unit:"bytes" kafka:"log.cleaner.io.max.bytes.per.second"`
}

// Groups configures consumer groups.
type Groups struct {
	InitialRebalanceDelay time.Duration `yaml:"group-initial-rebalance-delay" kafka:"group.initial.rebalance.delay.ms"`
	MinSessionTimeout     time.Duration `yaml:"group-min-session-timeout" kafka:"group.min.session.timeout.ms"`
	MaxSessionTimeout     time.Duration `yaml:"group-max-session-timeout" kafka:"group.max.session.timeout.ms"`
	MaxGroupSize          int           `yaml:"group-max-size" kafka:"group.max.size"`
	ConsumerSession       time.Duration `yaml:"group-consumer-session-timeout" kafka:"group.consumer.session.timeout.ms"`
	ConsumerHeartbeat     time.Duration `yaml:"group-consumer-heartbeat-interval" kafka:"group.consumer.heartbeat.interval.ms"`
	ConsumerMaxSize       int           `yaml:"group-consumer-max-size" kafka:"group.consumer.max.size"`
	ConsumerMigration     string        `yaml:"group-consumer-migration-policy" kafka:"group.consumer.migration.policy"`
	ShareMaxSize          int           `yaml:"group-share-max-size" kafka:"group.share.max.size"`
	OffsetsRetention      time.Duration `yaml:"offsets-retention" kafka:"offsets.retention.minutes"`
	OffsetMetadataMax     int           `yaml:"offset-metadata-max-bytes" unit:"bytes" kafka:"offset.metadata.max.bytes"`
}

// Transactions configures the transaction coordinators.
type Transactions struct {
	MaxTransactionTimeout time.Duration `yaml:"transaction-max-timeout" kafka:"transaction.max.timeout.ms"`
	TransactionalIDExpiry time.Duration `yaml:"transactional-id-expiration" kafka:"transactional.id.expiration.ms"`
}

// Default returns the default configuration: a single node on localhost.
func Default() Config {
	return Config{
		NodeID: 1, DataDir: "data", Listen: "localhost:9092", PeerListen: "localhost:9192",
		AutoCreate: true, DeleteTopics: true, NumPartitions: 1,
		LogLevel: "info", LogFormat: "text", ShutdownGrace: 10 * time.Second,
		Limits: Limits{
			MaxRequestBytes: 100 << 20, MaxConnections: 10_000, MaxConnectionsPerIP: 10_000,
			ConnectionsMaxIdle: 10 * time.Minute, MaxInFlight: 100, QueuedMaxBytes: 512 << 20,
			FetchMaxBytes: 55 << 20, FetchSessionCacheSize: 1000, MaxShareSessions: 2000, MaxReplicas: 12_000,
			LimitsPercent: 100,
		},
		Log: Log{
			SegmentBytes: 1 << 30, SegmentMs: (7 * 24 * time.Hour).Milliseconds(),
			RetentionMs: (7 * 24 * time.Hour).Milliseconds(), RetentionBytes: -1,
			FlushMessages: 1, FlushMs: 1000, MaxMessageBytes: 1<<20 + 12, MinInsyncReplicas: 1,
			RetentionCheck: 5 * time.Minute, ProducerIDExpiry: 24 * time.Hour,
		},
		Cleaner: Cleaner{CleanerThreads: 1, CleanerBuffer: 128 << 20, CleanerBackoff: 15 * time.Second},
		Groups: Groups{
			InitialRebalanceDelay: 100 * time.Millisecond, MinSessionTimeout: 6 * time.Second, MaxSessionTimeout: 30 * time.Minute,
			ConsumerSession: 45 * time.Second, ConsumerHeartbeat: 5 * time.Second, ConsumerMaxSize: 10_000,
			ConsumerMigration: "bidirectional", ShareMaxSize: 200,
			MaxGroupSize: 10_000, OffsetsRetention: 7 * 24 * time.Hour, OffsetMetadataMax: 4096,
		},
		Transactions: Transactions{MaxTransactionTimeout: 15 * time.Minute, TransactionalIDExpiry: 7 * 24 * time.Hour},
		Security:     defaultSecurity(),
		Archive:      defaultArchive(),
	}
}

// DefaultAdminListen is the value of AdminListen for `balsa server`. It is not part of Default, so a
// broker inside a program opens no port that the program did not ask for.
const DefaultAdminListen = "localhost:9292"

// NoAddress is a value of AdminListen.
const NoAddress = "none"

// The values of ReplicaSelector, under Kafka's names.
const (
	LeaderReplicaSelector    = "org.apache.kafka.common.replica.LeaderSelector"
	RackAwareReplicaSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
)

// Advertised returns the address that clients connect to: Advertise or, if that is empty, Listen.
// With Listeners it is the address of the first.
func (c *Config) Advertised() string { return c.ClientListeners()[0].Advertise }

// Brokers returns the ids of the initial brokers in ascending order. Without Peers, that is this
// node alone.
func (c *Config) Brokers() []int32 {
	if len(c.Peers) == 0 {
		return []int32{c.NodeID}
	}
	return sortedPeerIDs(c.Peers)
}

// JoinAddresses returns the addresses of Join.
func (c *Config) JoinAddresses() []string {
	var addresses []string
	for a := range strings.SplitSeq(c.Join, ",") {
		if a = strings.TrimSpace(a); a != "" {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// HasPeers reports whether other brokers may connect to this one.
func (c *Config) HasPeers() bool {
	return len(c.Peers) > 1 || c.Join != "" || c.PeerListen != Default().PeerListen
}

// PeerAddress returns the address for other brokers: this node's entry in Peers or, without one,
// PeerListen.
func (c *Config) PeerAddress() string {
	for _, p := range c.Peers {
		if p.ID == c.NodeID {
			return p.Address
		}
	}
	return c.PeerListen
}
