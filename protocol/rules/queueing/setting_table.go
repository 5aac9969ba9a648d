package queueing

import (
	"math"

	"balsa/protocol/rules/keylimit"
)

// The arguments of AMQP's queues that have an effect. Others are stored and ignored, as in RabbitMQ.
const (
	ArgQueueType          = "x-queue-type"
	ArgMessageTTL         = "x-message-ttl"
	ArgExpires            = "x-expires"
	ArgDeadLetterExchange = "x-dead-letter-exchange"
	ArgDeadLetterKey      = "x-dead-letter-routing-key"
	ArgDeliveryLimit      = "x-delivery-limit"
	ArgSingleActive       = "x-single-active-consumer"
	ArgConsumerTimeout    = "x-consumer-timeout"
)

const (
	hourMs = 3_600_000
	// MaxMillis bounds the times in arguments: ten years.
	MaxMillis = 10 * 365 * 24 * hourMs

	anyQueue = Classic | Quorum
)

// Settings has one row for each setting of a queue, in the order in which people see them. The checks
// of configs, arguments and policies, the commands and the manual's table derive from it. It is read-only.
var Settings = []*Setting{
	{
		Argument: ArgExpires, ByPolicy: true, Types: anyQueue, Form: Millis, Least: 1, Most: MaxMillis,
	},
	{
		Flag: "ttl", Help: "How long a message waits at most", Config: configRetention,
		Argument: ArgMessageTTL, ByPolicy: true, Types: anyQueue, Form: TTL, Most: MaxMillis,
	},
	{Argument: ArgDeadLetterExchange, ByPolicy: true, Types: anyQueue, Wins: ArgumentWins, Form: Name},
	{Argument: ArgDeadLetterKey, ByPolicy: true, Types: anyQueue, Wins: ArgumentWins, Form: Name},
	{
		Flag: "delay", Help: "Delay of messages that ask for none", Config: "queue.delay.ms",
		Listing: Always, Default: "0", Form: Millis, Most: 12 * hourMs,
		Doc: "A queue's default delivery delay, in ms; at most 12 hours. " +
			"The headers balsa.delay.ms and balsa.deliver.at override it.",
	},
	{
		Flag: "deduplicate", Help: "Store a repeated id or content only once", Config: "queue.deduplication",
		Listing: Always, Default: "none", Form: Choice, Choices: []string{"none", "id", "content"},
		Doc: "With id, a queue drops duplicates by the header balsa.deduplication.id. With content, by value if " +
			"that is missing. Both exclude transactions.",
	},
	{
		Flag: "window", Help: "How long deduplicate recognises duplicates", Config: "queue.deduplication.window.ms",
		Listing: Always, Default: "300000", Form: Millis, Least: 1, Most: 24 * hourMs,
		Doc: "The deduplication window, in ms; at most one day. Acknowledged records and their ids stay that long.",
	},
	{
		Flag: "unique", Help: "An id is taken until its message is done", Config: "queue.deduplication.until",
		Listing: IfSet, Default: "window", Form: Toggle, Choices: []string{"window", "done"},
		Doc: "How long queue.deduplication recognises the duplicates of a record. " +
			"window: for queue.deduplication.window.ms. " +
			"done: until all share groups have acknowledged it or given it up, however long that takes.",
	},
	{
		Flag: "max-messages", Help: "Messages that can wait in a partition", Config: ConfigMaxMessages,
		Argument: "x-max-length", ByPolicy: true, Types: anyQueue,
		Listing: IfSet, Default: Unlimited, Form: Limit, Most: math.MaxInt64,
		Doc: "Maximum waiting messages per partition and group; -1: no limit.",
	},
	{
		Flag: "max-bytes", Help: "Bytes of their values", Config: ConfigMaxBytes,
		Argument: "x-max-length-bytes", ByPolicy: true, Types: anyQueue,
		Listing: IfSet, Default: Unlimited, Form: Limit, Most: math.MaxInt64,
		Doc: "Like queue.max.messages, for the bytes of their values.",
	},
	{
		Flag: "overflow", Help: "drop-head, reject-publish, reject-publish-dlx", Config: ConfigOverflow,
		Argument: "x-overflow", ByPolicy: true, Types: anyQueue, Wins: PolicyWinsInQuorum,
		Listing: IfSet, Default: DropHead, Form: Choice, Choices: []string{DropHead, RejectPublish, RejectPublishDLX},
		Doc: "For a full queue: drop-head, reject-publish or reject-publish-dlx.",
	},
	{
		Flag: "max-priority", Help: "Highest numeric priority", Config: ConfigMaxPriority,
		Argument: "x-max-priority", Types: Classic, Listing: IfSet, Default: "0", Form: Ranks, Most: math.MaxUint8,
		Doc: "Makes priorities strict, and numbers up to this one; at most 255.",
	},
	{
		Flag: "role", Help: "Whether it holds dead letters of AMQP", Config: ConfigRole,
		Listing: IfSet, Default: RoleAuto, Form: Choice, Choices: []string{RoleAuto, RoleDeadLetters, RoleWork},
		Doc: "Whether a queue behind a dead-letter exchange of AMQP counts as its dead-letter queue: " +
			"auto, dead-letters or work.",
	},
	{Argument: ArgSingleActive, Types: anyQueue, Form: Toggle},

	{
		Flag: "visibility", Help: "How long a received message is hidden",
		Config: "share.record.lock.duration.ms", OfGroup: true, Form: Millis,
	},
	{
		Flag: "max-deliveries", Help: "Deliveries before a message is given up",
		Config: "share.delivery.count.limit", OfGroup: true, Argument: ArgDeliveryLimit, ByPolicy: true, Types: Quorum,
		Form: Deliveries, Least: math.MinInt64, Most: math.MaxInt64,
	},
	{
		Flag: "dead-letters", Help: "Topic for messages that are given up",
		Config: "errors.deadletterqueue.topic.name", OfGroup: true, Form: Name,
	},
	{
		Flag: "max-in-flight", Help: "Messages of a partition in flight at most",
		Config: "share.partition.max.record.locks", OfGroup: true, Form: Number,
	},
	{
		Flag: "per-key", Help: "Messages of a key in flight at most",
		Config: keylimit.ConfigInFlight, OfGroup: true, Form: PerKey,
	},
	{
		Flag: "rate", Help: "Rate limit of each key, such as 100/1m",
		Config: keylimit.ConfigRate, OfGroup: true, Form: Rate,
	},
	{
		Flag: "ordered", Help: "Messages of a key go in order, one at a time",
		Config: "share.ordering", OfGroup: true, Form: Toggle, Choices: []string{"none", "key"},
	},
	{
		Flag: "fair", Help: "Keys are served round-robin",
		Config: keylimit.ConfigFair, OfGroup: true, Form: Toggle, Choices: []string{"false", "true"},
	},
	{
		Flag: "filter", Help: "The messages that the group gets; {} is all",
		Config: "share.filter.", OfGroup: true, Form: Filter,
	},
	{Argument: ArgConsumerTimeout, ByPolicy: true, Types: anyQueue | Stream, Form: Millis, Most: MaxMillis},

	{
		Config: configRetention, Default: Unlimited,
		Argument: "x-max-age", ByPolicy: true, Types: Stream, Wins: PolicyWins, Form: Age,
	},
	{
		Config: "retention.bytes", Default: Unlimited,
		Argument: "x-max-length-bytes", ByPolicy: true, Types: Stream, Wins: PolicyWins,
		Form: Limit, Most: math.MaxInt64,
	},
	{
		// The default is RabbitMQ's, and the bounds are those of any topic.
		Config: "segment.bytes", Default: "500000000",
		Argument: "x-stream-max-segment-size-bytes", ByPolicy: true, Types: Stream, Wins: PolicyWins,
		Form: Segment, Least: 1 << 20, Most: math.MaxInt32,
	},
}
