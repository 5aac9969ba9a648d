package metadata

import (
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/schedule"
)

// groupConfigs are the group configs of Kafka 4 (resource type GROUP, 32), those of dead letters
// (KIP-1191), and balsa's own: share.ordering and those with a Feature. Unlike in KIP-1191, dead
// letters copy the record by default. Some bounds of share groups are wider than Kafka's, so that queues can have
// visibility timeouts of up to 12 hours and many records in flight.
var groupConfigs = newConfigTable([]ConfigDef{
	{
		Name: "consumer.assignment.interval.ms", Type: typeInt, Default: "1000", Broker: "group.consumer.assignment.interval.ms", check: atLeast(0),
		Doc: "Kept for tools. In Kafka, the least time in ms between two assignments of a group with the consumer protocol. Here there is no such delay.",
	},
	{
		Name: "consumer.heartbeat.interval.ms", Type: typeInt, Default: "5000", Broker: "group.consumer.heartbeat.interval.ms", check: between(1000, 300_000),
		Doc: "The consumer protocol's heartbeat interval, in ms.",
	},
	{
		Name: "consumer.session.timeout.ms", Type: typeInt, Default: "45000", Broker: "group.consumer.session.timeout.ms", check: between(1000, 1_800_000),
		Doc: "The consumer protocol's session timeout, in ms.",
	},
	{
		Name: "errors.deadletterqueue.copy.record.enable", Type: typeBool, Default: "true",
		Doc: "Whether dead letters have key, value and headers, besides origin and reason.",
	},
	{
		Name: ConfigDeadLetterTopic, Type: typeString, Default: "", check: deadLetterTopic,
		Doc: "The dead-letter queue for rejected, exhausted and expired records. Empty: they are dropped.",
	},
	{
		Name: "share.assignment.interval.ms", Type: typeInt, Default: "1000", Broker: "group.share.assignment.interval.ms", check: atLeast(0),
		Doc: "Kept for tools. In Kafka, the least time in ms between two assignments of a share group. Here there is no such delay.",
	},
	{
		Name: shareAutoOffsetReset, Type: typeString, Default: "latest", check: shareOffsetReset,
		Doc: "Where a share group starts: latest, earliest (the default in queues), or by_duration: with an ISO " +
			"8601 duration.",
	},
	{
		Name: "share.delivery.count.limit", Type: typeInt, Default: "5", Broker: "group.share.delivery.count.limit", check: between(1, 1_000_000),
		Doc: "Maximum deliveries of a record; above 32767: no limit.",
	},
	{
		Name: keylimit.ConfigFair, Type: typeBool, Default: "false", Hidden: true,
		Doc: "Whether the keys of waiting records are served round-robin, " +
			"so that a key with many records does not hold up the others.",
	},
	{
		Name: "share.filter.TOPIC", Prefix: ShareFilterPrefix, Type: typeString, Default: "{}", check: filterPolicy,
		bound: bounds.Filters,
		Doc:   "Which records of this topic a share group gets: a filter policy as that of Amazon SNS, with the names of headers, and $key for the record's key.",
	},
	{
		Name: "share.heartbeat.interval.ms", Type: typeInt, Default: "5000", Broker: "group.share.heartbeat.interval.ms", check: between(1000, 300_000),
		Doc: "A share group's heartbeat interval, in ms.",
	},
	{
		Name: "share.isolation.level", Type: typeString, Default: "read_uncommitted", check: oneOf("read_committed", "read_uncommitted"),
		Doc: "With read_committed, records of open and aborted transactions are withheld.",
	},
	{
		Name: keylimit.ConfigInFlight, Type: typeString, Default: keylimit.None, Hidden: true, check: keyInFlight,
		Doc: "How many records with the same key can be in flight, or none for no limit. The records of a partition that have no key count as one key.",
	},
	{
		Name: keylimit.ConfigInFlight + keylimit.For + "KEY", Prefix: keylimit.ConfigInFlight + keylimit.For, Type: typeString, Default: keylimit.None,
		check: keyInFlight, bound: bounds.Overrides,
		Doc: "Takes the place of share.key.max.in.flight for this key. With 0 its records wait.",
	},
	{
		Name: keylimit.ConfigRate, Type: typeString, Default: keylimit.None, Hidden: true, check: keyRate,
		Doc: "How many records with the same key are delivered in any period of a length, such as 100/1m, or none for no limit. Repeated deliveries count, too.",
	},
	{
		Name: keylimit.ConfigRate + keylimit.For + "KEY", Prefix: keylimit.ConfigRate + keylimit.For, Type: typeString, Default: keylimit.None,
		check: keyRate, bound: bounds.Overrides,
		Doc: "Takes the place of share.key.rate for this key.",
	},
	{
		Name: "share.ordering", Type: typeString, Default: OrderingNone, check: oneOf(OrderingNone, OrderingKey),
		Doc: "With key, each key's records are delivered in order, one at a time.",
	},
	{
		Name: "share.partition.max.record.locks", Type: typeInt, Default: "2000", Broker: "group.share.partition.max.record.locks", check: between(1, 1_000_000),
		Doc: "Maximum records in flight per partition. Queues default to 120000.",
	},
	{
		Name: keylimit.ConfigPaused, Type: typeBool, Default: "false", Hidden: true,
		Doc: "Whether a share group gets no records. AlterConfigs keeps a pause that it does not name.",
	},
	{
		Name: keylimit.PausedPrefix + "TOPIC", Prefix: keylimit.PausedPrefix, Type: typeBool, Default: "false",
		bound: bounds.GroupConfigs,
		Doc:   "Whether a share group gets no records of this topic.",
	},
	{
		Name: "share.record.lock.duration.ms", Type: typeInt, Default: "30000", Broker: "group.share.record.lock.duration.ms", check: between(1000, 12*3600*1000),
		Doc: "The visibility timeout, in ms.",
	},
	{
		Name: "share.renew.acknowledge.enable", Type: typeBool, Default: "true",
		Doc: "Whether consumers may extend the visibility timeout.",
	},
	{
		// Decider.stampSchedules checks the value.
		Name: schedule.ConfigPrefix + "NAME", Prefix: schedule.ConfigPrefix, Type: typeString, Default: "{}",
		bound: bounds.Schedules,
		Doc:   "A schedule that sends a message to the queue with the group's name: a JSON object with cron and value, and optionally timezone, key, headers, skip_overlap and paused.",
	},
	{
		Name: "share.session.timeout.ms", Type: typeInt, Default: "45000", Broker: "group.share.session.timeout.ms", check: between(1000, 1_800_000),
		Doc: "A share group's session timeout, in ms.",
	},
	{
		Name: "streams.assignment.interval.ms", Type: typeInt, Default: "1000", Broker: "group.streams.assignment.interval.ms", check: atLeast(0),
		Doc: "Kept for tools. In Kafka, the least time in ms between two assignments of a streams group. Here there is no such delay.",
	},
	{
		Name: "streams.heartbeat.interval.ms", Type: typeInt, Default: "5000", Broker: "group.streams.heartbeat.interval.ms", check: between(1000, 300_000),
		Doc: "A streams group's heartbeat interval, in ms.",
	},
	{
		Name: "streams.initial.rebalance.delay.ms", Type: typeInt, Default: "3000", Broker: "group.streams.initial.rebalance.delay.ms", check: atLeast(0),
		Doc: "Delay of a new group's first assignment, in ms.",
	},
	{
		Name: "streams.num.standby.replicas", Type: typeInt, Default: "0", Broker: "group.streams.num.standby.replicas", check: between(0, 2),
		Doc: "Standby replicas per task.",
	},
	{
		Name: "streams.session.timeout.ms", Type: typeInt, Default: "45000", Broker: "group.streams.session.timeout.ms", check: between(1000, 1_800_000),
		Doc: "A streams group's session timeout, in ms.",
	},
})
