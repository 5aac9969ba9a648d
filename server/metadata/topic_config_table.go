package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

const (
	typeBool   = kmsg.ConfigTypeBoolean
	typeString = kmsg.ConfigTypeString
	typeInt    = kmsg.ConfigTypeInt
	typeShort  = kmsg.ConfigTypeShort
	typeLong   = kmsg.ConfigTypeLong
	typeDouble = kmsg.ConfigTypeDouble
	typeList   = kmsg.ConfigTypeList
)

const maxLong = "9223372036854775807"

const (
	configMaxDecompressed     = "max.decompressed.message.bytes"
	configTimestampDifference = "message.timestamp.difference.max.ms"
)

// topicConfigs include every topic config of Kafka 3.0 to 4.4, with balsa's defaults. A config works
// as in Kafka, or its Doc says that it has no effect.
var topicConfigs = newConfigTable(slices.Concat(queueConfigs(), mirrorConfigs(), rareKafkaConfigs(), []ConfigDef{
	{
		Name: "cleanup.policy", Type: typeList, Default: "delete", Broker: "log.cleanup.policy", check: listOf("ack", "compact", "delete"),
		Doc: "With delete, retention removes records. With compact, records need keys, and each key's last value " +
			"stays. With ack, the topic is a queue: records go when every group has acknowledged them. Empty: all " +
			"stay.",
	},
	{
		Name: "compression.type", Type: typeString, Default: "producer", Broker: "compression.type",
		check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		Doc:   "Compression on disk and for consumers; producer keeps batches as sent.",
	},
	{
		Name: "compression.gzip.level", Type: typeInt, Default: "-1", Broker: "compression.gzip.level", check: betweenOr(1, 9, -1),
		Doc: "The level for compression.type=gzip.",
	},
	{
		Name: "compression.lz4.level", Type: typeInt, Default: "9", Broker: "compression.lz4.level", check: between(1, 17),
		Doc: "The level for compression.type=lz4.",
	},
	{
		Name: "compression.zstd.level", Type: typeInt, Default: "3", Broker: "compression.zstd.level", check: between(-131072, 22),
		Doc: "The level for compression.type=zstd. Levels above 17 work as 17.",
	},
	{
		Name: "delete.retention.ms", Type: typeLong, Default: "86400000", Broker: "log.cleaner.delete.retention.ms", check: atLeast(0),
		Doc: "How long, in ms, compaction keeps tombstones.",
	},
	{
		Name: "file.delete.delay.ms", Type: typeLong, Default: "60000", Broker: "log.segment.delete.delay.ms", check: atLeast(0),
		Doc: "How long, in ms, a deleted segment stays in the archive for its current readers. " +
			"A local file is freed as soon as no reader uses it.",
	},
	{
		Name: "flush.messages", Type: typeLong, Default: "1", Broker: "log.flush.interval.messages", check: atLeast(1),
		Doc: "With 1, a record is acknowledged once a majority has fsynced it. With more, as in Kafka, once a " +
			"majority has it in memory.",
	},
	{
		Name: "flush.ms", Type: typeLong, Default: "1000", Broker: "log.flush.interval.ms", check: atLeast(0),
		Doc: "With flush.messages above 1: the delay, in ms, of the background fsync, plus up to 5 s.",
	},
	{
		Name: "follower.replication.throttled.replicas", Type: typeList, Default: "", check: throttledReplicas("follower.replication.throttled.replicas"),
		Doc: kafkaerr.KeptForTools +
			"; leader.replication.throttled.rate applies to all replicas that are being added.",
	},
	{
		Name: "index.interval.bytes", Type: typeInt, Default: "4096", Broker: "log.index.interval.bytes", check: atLeast(0),
		Doc: "Bytes between two index entries.",
	},
	{
		Name: "leader.replication.throttled.replicas", Type: typeList, Default: "", check: throttledReplicas("leader.replication.throttled.replicas"),
		Doc: kafkaerr.KeptForTools +
			"; leader.replication.throttled.rate applies to all replicas that are being added.",
	},
	{
		Name: "local.retention.bytes", Type: typeLong, Default: "-2", Broker: "log.local.retention.bytes", check: atLeast(-2),
		Doc: "Bytes that a tiered partition keeps on disk; -2 is retention.bytes.",
	},
	{
		Name: "local.retention.ms", Type: typeLong, Default: "-2", Broker: "log.local.retention.ms", check: atLeast(-2),
		Doc: "How long, in ms, archived records stay on disk; -2 is retention.ms.",
	},
	{
		Name: "max.compaction.lag.ms", Type: typeLong, Default: maxLong, Broker: "log.cleaner.max.compaction.lag.ms", check: atLeast(1),
		Doc: "Maximum time, in ms, before a record is compacted.",
	},
	{
		Name: "max.message.bytes", Type: typeInt, Default: "1048588", Broker: "message.max.bytes", check: atLeast(0),
		Doc: "The largest record batch, in bytes, after compression.",
	},
	{
		Name: "message.timestamp.after.max.ms", Type: typeLong, Default: "3600000", Broker: "log.message.timestamp.after.max.ms", check: atLeast(0),
		Doc: "How far, in ms, a CreateTime may be in the future, except in queues.",
	},
	{
		Name: "message.timestamp.before.max.ms", Type: typeLong, Default: maxLong, Broker: "log.message.timestamp.before.max.ms", check: atLeast(0),
		Doc: "How far, in ms, a CreateTime may be in the past, except in queues.",
	},
	{
		Name: "message.timestamp.type", Type: typeString, Default: "CreateTime", Broker: "log.message.timestamp.type", check: oneOf("CreateTime", "LogAppendTime"),
		Doc: "The producer's timestamp (CreateTime) or the broker's (LogAppendTime).",
	},
	{
		Name: "min.cleanable.dirty.ratio", Type: typeDouble, Default: "0.5", Broker: "log.cleaner.min.cleanable.ratio", check: betweenFloats(0, 1),
		Doc: "The uncompacted fraction that triggers compaction.",
	},
	{
		Name: "min.compaction.lag.ms", Type: typeLong, Default: "0", Broker: "log.cleaner.min.compaction.lag.ms", check: atLeast(0),
		Doc: "Minimum time, in ms, before a record is compacted.",
	},
	{
		Name: "min.insync.replicas", Type: typeInt, Default: "1", Broker: "min.insync.replicas", check: atLeast(1),
		Doc: "With acks=all, writes fail with NOT_ENOUGH_REPLICAS unless this many replicas are in " +
			"service. A majority still suffices to acknowledge. A topic with fewer replicas needs all in service.",
	},
	{
		Name: "preallocate", Type: typeBool, Default: "false", Broker: "log.preallocate",
		Doc: kafkaerr.KeptForTools + "; the broker decides how it allocates segment files.",
	},
	{
		Name: "queue.invalid.headers", Type: typeString, Default: "refuse", Hidden: true,
		check: oneOf("refuse", "ignore"),
		Doc:   "In a queue: whether a record with an invalid delay or priority is refused, or stored with a warning.",
	},
	{
		Name: configCopyDisable, Type: typeBool, Default: "false",
		Doc: "Stops tiering. Archived records stay readable.",
	},
	{
		Name: configDeleteOnDisable, Type: typeBool, Default: "false",
		Doc: "Allows remote.storage.enable=false again, which deletes the records that only the archive has.",
	},
	{
		Name: configTiered, Type: typeBool, Default: "false",
		Doc: "Enables tiered storage, except for compacted topics and queues. " +
			"The setting archive-after makes true the default.",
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
		Doc: "With cleanup.policy=delete: bytes kept per partition, in whole segments; negative: no limit.",
	},
	{
		Name: "retention.ms", Type: typeLong, Default: "604800000", Broker: "log.retention.ms", check: atLeast(-1),
		Doc: "With cleanup.policy=delete: how long, in ms, records stay, in whole segments; -1: no limit. With " +
			"ack,delete: their time to live once available.",
	},
	{
		Name: "segment.bytes", Type: typeInt, Default: "1073741824", Broker: "log.segment.bytes", check: atLeast(1 << 20),
		Doc: "The size at which a segment rolls.",
	},
	{
		Name: "internal.segment.bytes", Type: typeInt, Default: "", Hidden: true, check: atLeast(1),
		Doc: "Overrides segment.bytes without its lower bound. For tests.",
	},
	{
		Name: "segment.index.bytes", Type: typeInt, Default: "10485760", Broker: "log.index.size.max.bytes", check: atLeast(4),
		Doc: kafkaerr.KeptForTools + "; an index grows with its segment.",
	},
	{
		Name: "segment.jitter.ms", Type: typeLong, Default: "0", Broker: "log.roll.jitter.ms", check: atLeast(0),
		Doc: kafkaerr.KeptForTools + "; segments are closed at the age of segment.ms.",
	},
	{
		Name: "segment.ms", Type: typeLong, Default: "604800000", Broker: "log.roll.ms", check: atLeast(1),
		Doc: "The age, in ms, at which a segment rolls.",
	},
	{
		Name: queueing.ExtrasConfig, Type: typeString, Default: "", Hidden: true,
		check: jsonObject,
		Doc: "The tags of a queue, and those of its SQS attributes that have no config of their own, " +
			"as a JSON object. Set by the SQS protocol.",
	},
	{
		Name: "unclean.leader.election.enable", Type: typeBool, Default: "false", Broker: "unclean.leader.election.enable",
		Doc: kafkaerr.HasNoEffect + ": Raft never elects a replica that lacks an acknowledged record.",
	},
}))

// rareKafkaConfigs returns the topic configs that Kafka 4.0 has removed, or 4.4 has added.
func rareKafkaConfigs() []ConfigDef {
	const copiedAtOnce = kafkaerr.HasNoEffect + ": a segment is archived once it is closed."
	all := []ConfigDef{
		{
			Name: "errors.deadletterqueue.group.enable", Type: typeBool, Default: "false",
			Doc: kafkaerr.HasNoEffect + ": ACLs decide which topics get dead letters.",
		},
		{
			Name: configMaxDecompressed, Type: typeInt, Default: "2147483639", check: between(1, 2147483639),
			Doc: "The largest record of a compressed batch, in bytes, after decompression.",
		},
		{
			Name: "message.downconversion.enable", Type: typeBool, Default: "false",
			Doc: kafkaerr.HasNoEffect + ": records are never converted for old consumers.",
		},
		{
			Name: "message.format.version", Type: typeString, Default: "3.0-IV1",
			Doc: kafkaerr.HasNoEffect + ": all records have format 2.",
		},
		{
			Name: configTimestampDifference, Type: typeLong, Default: maxLong, check: atLeast(0),
			Doc: "Stands in for message.timestamp.before.max.ms and message.timestamp.after.max.ms, " +
				"where the topic sets no such limit.",
		},
		{Name: "remote.copy.lag.bytes", Type: typeLong, Default: "-1", check: atLeast(-1), Doc: copiedAtOnce},
		{Name: "remote.copy.lag.ms", Type: typeLong, Default: "0", check: atLeast(-1), Doc: copiedAtOnce},
	}
	for i := range all {
		all[i].Hidden = true
	}
	return all
}

// queueConfigs returns the topic configs that the rows of queueing.Settings define.
func queueConfigs() (all []ConfigDef) {
	for _, s := range queueing.Settings {
		d := ConfigDef{
			Name: s.Config, Type: typeLong, Default: s.Default, Doc: s.Doc,
			check: between(s.Least, s.Most),
		}
		d.Hidden = s.Listing == queueing.IfSet
		switch {
		case s.Listing == queueing.DefinedElsewhere:
			continue
		case s.Choices != nil:
			d.Type, d.check = typeString, oneOf(s.Choices...)
		case s.Form == queueing.Limit:
			d.check = atLeast(-1)
		case s.Form == queueing.Ranks:
			d.Type = typeInt
		}
		all = append(all, d)
	}
	return all
}
