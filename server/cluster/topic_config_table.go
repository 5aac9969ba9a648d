package cluster

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/queueing"
)

// DefaultFlushMessages is the default of flush.messages: a majority fsyncs every record before it
// is acknowledged.
const DefaultFlushMessages = 1

const (
	typeBool   = kmsg.ConfigTypeBoolean
	typeString = kmsg.ConfigTypeString
	typeInt    = kmsg.ConfigTypeInt
	typeShort  = kmsg.ConfigTypeShort
	typeLong   = kmsg.ConfigTypeLong
	typeDouble = kmsg.ConfigTypeDouble
	typeList   = kmsg.ConfigTypeList
)

// maxDelayMs is the longest delay of a record in a queue.
const maxDelayMs = int64(12 * time.Hour / time.Millisecond)

// maxWindowMs is the longest time in which repeated records are recognised.
const maxWindowMs = int64(24 * time.Hour / time.Millisecond)

const maxLong = "9223372036854775807"

// topicConfigs are the topic configs of Kafka 4 with balsa's defaults. If a config has no effect,
// its Doc says so.
var topicConfigs = newConfigTable([]ConfigDef{
	{
		Name: "cleanup.policy", Type: typeList, Default: "delete", Broker: "log.cleanup.policy", check: listOf("ack", "compact", "delete"),
		Doc: "How records are removed. With delete: by retention.ms and retention.bytes. With compact: at least the last value of each key stays, and each record needs a key. With ack: the topic is a queue, and a record is removed when every group of the queue has acknowledged it. Empty: never.",
	},
	{
		Name: "compression.type", Type: typeString, Default: "producer", Broker: "compression.type",
		check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		Doc:   "The compression of record batches on disk and for consumers. With producer, batches keep the compression of their producer, which costs nothing.",
	},
	{
		Name: "compression.gzip.level", Type: typeInt, Default: "-1", Broker: "compression.gzip.level", check: betweenOr(1, 9, -1),
		Doc: "The compression level when compression.type is gzip.",
	},
	{
		Name: "compression.lz4.level", Type: typeInt, Default: "9", Broker: "compression.lz4.level", check: between(1, 17),
		Doc: "The compression level when compression.type is lz4.",
	},
	{
		Name: "compression.zstd.level", Type: typeInt, Default: "3", Broker: "compression.zstd.level", check: between(-131072, 22),
		Doc: "The compression level when compression.type is zstd.",
	},
	{
		Name: "delete.retention.ms", Type: typeLong, Default: "86400000", Broker: "log.cleaner.delete.retention.ms", check: atLeast(0),
		Doc: "How long, in ms, compaction keeps tombstones.",
	},
	{
		Name: "file.delete.delay.ms", Type: typeLong, Default: "60000", Broker: "log.segment.delete.delay.ms", check: atLeast(0),
		Doc: "How long, in ms, a deleted segment stays in the archive for readers that have begun with it. The space of a local file is free as soon as no reader uses it.",
	},
	{
		Name: "flush.messages", Type: typeLong, Default: "1", Broker: "log.flush.interval.messages", check: atLeast(1),
		Doc: "1, the default here, acknowledges a record only after a majority of its replicas have fsynced it. Any larger value, such as Kafka's default of 9223372036854775807, acknowledges it when a majority have it in memory, and leaves writing it to disk to flush.ms and the operating system.",
	},
	{
		Name: "flush.ms", Type: typeLong, Default: "1000", Broker: "log.flush.interval.ms", check: atLeast(0),
		Doc: "With flush.messages above 1: the time, in ms, after which a record is fsynced in the background. A node checks this every 5 s, so the fsync can come that much later.",
	},
	{
		Name: "follower.replication.throttled.replicas", Type: typeList, Default: "", check: throttledReplicas("follower.replication.throttled.replicas"),
		Doc: "Kept for tools; leader.replication.throttled.rate applies to all replicas that are being added.",
	},
	{
		Name: "index.interval.bytes", Type: typeInt, Default: "4096", Broker: "log.index.interval.bytes", check: atLeast(0),
		Doc: "The number of bytes of records between two entries of a segment's index.",
	},
	{
		Name: "leader.replication.throttled.replicas", Type: typeList, Default: "", check: throttledReplicas("leader.replication.throttled.replicas"),
		Doc: "Kept for tools; leader.replication.throttled.rate applies to all replicas that are being added.",
	},
	{
		Name: "local.retention.bytes", Type: typeLong, Default: "-2", Broker: "log.local.retention.bytes", check: atLeast(-2),
		Doc: "In a tiered topic: how many bytes of a partition stay on the disks once the archive has them, in whole segments; -2 is retention.bytes.",
	},
	{
		Name: "local.retention.ms", Type: typeLong, Default: "-2", Broker: "log.local.retention.ms", check: atLeast(-2),
		Doc: "In a tiered topic: how long, in ms, records stay on the disks once the archive has them, in whole segments; -2 is retention.ms.",
	},
	{
		Name: "max.compaction.lag.ms", Type: typeLong, Default: maxLong, Broker: "log.cleaner.max.compaction.lag.ms", check: atLeast(1),
		Doc: "The longest time, in ms, that a record stays out of compaction.",
	},
	{
		Name: "max.message.bytes", Type: typeInt, Default: "1048588", Broker: "message.max.bytes", check: atLeast(0),
		Doc: "The largest record batch that is accepted, in bytes, after compression.",
	},
	{
		Name: "message.timestamp.after.max.ms", Type: typeLong, Default: "3600000", Broker: "log.message.timestamp.after.max.ms", check: atLeast(0),
		Doc: "How far, in ms, a record's timestamp may be ahead of the broker's clock. Not checked with LogAppendTime, nor in a queue (cleanup.policy=ack).",
	},
	{
		Name: "message.timestamp.before.max.ms", Type: typeLong, Default: maxLong, Broker: "log.message.timestamp.before.max.ms", check: atLeast(0),
		Doc: "How far, in ms, a record's timestamp may be behind the broker's clock. Not checked with LogAppendTime, nor in a queue (cleanup.policy=ack).",
	},
	{
		Name: "message.timestamp.type", Type: typeString, Default: "CreateTime", Broker: "log.message.timestamp.type", check: oneOf("CreateTime", "LogAppendTime"),
		Doc: "Whether records keep the producer's timestamp (CreateTime) or get the broker's (LogAppendTime).",
	},
	{
		Name: "min.cleanable.dirty.ratio", Type: typeDouble, Default: "0.5", Broker: "log.cleaner.min.cleanable.ratio", check: betweenFloats(0, 1),
		Doc: "The uncompacted part of a log at which compaction runs, from 0 to 1.",
	},
	{
		Name: "min.compaction.lag.ms", Type: typeLong, Default: "0", Broker: "log.cleaner.min.compaction.lag.ms", check: atLeast(0),
		Doc: "The shortest time, in ms, that a record stays out of compaction.",
	},
	{
		Name: "min.insync.replicas", Type: typeInt, Default: "1", Broker: "min.insync.replicas", check: atLeast(1),
		Doc: "With acks=all, a write needs this many replicas in service. With fewer it fails with NOT_ENOUGH_REPLICAS. A topic with fewer replicas needs all of them. Once accepted, a record is acknowledged when a majority of the replicas has it.",
	},
	{
		Name: "preallocate", Type: typeBool, Default: "false", Broker: "log.preallocate",
		Doc: "Kept for tools; the broker decides how it allocates segment files.",
	},
	{
		Name: "queue.deduplication", Type: typeString, Default: "none", Feature: FeatureQueue, check: oneOf("none", "id", "content"),
		Doc: "In a queue: which records repeat an earlier one and are not stored again. id: those with the same header balsa.deduplication.id. content: also those with the same value, if they have no such header. The queue takes no transactions then.",
	},
	{
		Name: "queue.deduplication.until", Type: typeString, Default: "window", Hidden: true, Feature: FeatureQueue, Level: JobsLevel, check: oneOf("window", "done"),
		Doc: "How long queue.deduplication recognises the repetitions of a record. window: for queue.deduplication.window.ms. done: until all share groups have acknowledged it or given it up, however long that takes.",
	},
	{
		Name: "queue.deduplication.window.ms", Type: typeLong, Default: "300000", Feature: FeatureQueue, check: between(1, maxWindowMs),
		Doc: "How long after a record, in ms, queue.deduplication recognises its repetitions, up to one day. Acknowledged records stay on disk, and their ids in memory, for that long.",
	},
	{
		Name: "queue.delay.ms", Type: typeLong, Default: "0", Feature: FeatureQueue, check: between(0, maxDelayMs),
		Doc: "In a queue: how long, in ms, a record is held back after the broker received it, up to 12 hours. Records with a header balsa.delay.ms or balsa.deliver.at have their own delay.",
	},
	{
		Name: "queue.invalid.headers", Type: typeString, Default: "refuse", Hidden: true,
		Feature: FeatureQueue, Level: PauseLevel, check: oneOf("refuse", "ignore"),
		Doc: "In a queue: whether a record with an invalid delay or priority is refused, or stored with a warning.",
	},
	{
		Name: configCopyDisable, Type: typeBool, Default: "false",
		Doc: "In a tiered topic: no further records move to the archive. Those that are there can be read until retention deletes them.",
	},
	{
		Name: configDeleteOnDisable, Type: typeBool, Default: "false",
		Doc: "Allows to set remote.storage.enable to false again, which deletes the records that only the archive has.",
	},
	{
		Name: configTiered, Type: typeBool, Default: "false",
		Doc: "Makes the topic tiered: its sealed segments are copied to the archive, and leave the disks by local.retention.ms and local.retention.bytes. Not for compacted topics and queues. With the setting archive-after, the default is true.",
	},
	{
		Name: ConfigRestore, Type: typeString, Default: "", Hidden: true, check: func(value string) error {
			_, err := ParseRestoreOrder(value)
			return err
		},
		Doc: "Fills a new topic from the backup. Set by `balsa restore`; it needs the right Alter on the cluster, and is never shown.",
	},
	{
		Name: "retention.bytes", Type: typeLong, Default: "-1", Broker: "log.retention.bytes",
		Doc: "With the cleanup policy delete: how many bytes a partition keeps, in whole segments; a negative number is no bound.",
	},
	{
		Name: "retention.ms", Type: typeLong, Default: "604800000", Broker: "log.retention.ms", check: atLeast(-1),
		Doc: "With the cleanup policy delete: how long records are kept, in ms, in whole segments; -1 is no bound. In a queue, with ack,delete: how long a record may wait after it became available.",
	},
	{
		Name: "segment.bytes", Type: typeInt, Default: "1073741824", Broker: "log.segment.bytes", check: atLeast(1 << 20),
		Doc: "The size at which a segment file is closed and the next one begun.",
	},
	{
		Name: "internal.segment.bytes", Type: typeInt, Default: "", Hidden: true, check: atLeast(1),
		Doc: "Overrides segment.bytes without its lower bound. For tests.",
	},
	{
		Name: "segment.index.bytes", Type: typeInt, Default: "10485760", Broker: "log.index.size.max.bytes", check: atLeast(4),
		Doc: "Kept for tools; an index grows with its segment.",
	},
	{
		Name: "segment.jitter.ms", Type: typeLong, Default: "0", Broker: "log.roll.jitter.ms", check: atLeast(0),
		Doc: "Kept for tools; segments are closed at the age of segment.ms.",
	},
	{
		Name: "segment.ms", Type: typeLong, Default: "604800000", Broker: "log.roll.ms", check: atLeast(1),
		Doc: "The age, in ms, at which a segment file is closed even if it is not full.",
	},
	{
		Name: queueing.ExtrasConfig, Type: typeString, Default: "", Hidden: true, Feature: FeatureQueue, Level: 2, check: jsonObject,
		Doc: "The tags of a queue, and those of its SQS attributes that have no config of their own, as a JSON object. Set by the SQS protocol.",
	},
	{
		Name: "unclean.leader.election.enable", Type: typeBool, Default: "false", Broker: "unclean.leader.election.enable",
		Doc: "Has no effect: Raft never elects a replica that lacks an acknowledged record.",
	},
})
