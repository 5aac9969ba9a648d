package metadata

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"balsa/internal/invariant"
	"balsa/protocol/rules/queueing"
)

// TopicConfig is the effective configuration of a topic on one broker. The topic's own configs come
// first, then the dynamic configs of the broker, those of all brokers, the broker's static configs,
// and the defaults. Comments give Kafka's names. As in Kafka, -1 can mean "no bound", and
// math.MaxInt64 "never".
type TopicConfig struct {
	CleanupDelete          bool    // cleanup.policy contains delete
	CleanupCompact         bool    // cleanup.policy contains compact
	CleanupAck             bool    // cleanup.policy contains ack: the topic is a queue
	RetentionMs            int64   // retention.ms; only with CleanupDelete
	RetentionBytes         int64   // retention.bytes; only with CleanupDelete
	SegmentBytes           int64   // segment.bytes
	SegmentMs              int64   // segment.ms
	SegmentJitterMs        int64   // segment.jitter.ms
	IndexIntervalBytes     int     // index.interval.bytes
	FlushMessages          int64   // flush.messages; 1: fsync before every acknowledgement
	FlushMs                int64   // flush.ms
	MaxMessageBytes        int     // max.message.bytes
	MaxDecompressedBytes   int64   // max.decompressed.message.bytes
	Compression            string  // compression.type
	CompressionLevel       int     // the level that belongs to Compression, such as compression.zstd.level
	LogAppendTime          bool    // message.timestamp.type is LogAppendTime
	TimestampBeforeMaxMs   int64   // message.timestamp.before.max.ms
	TimestampAfterMaxMs    int64   // message.timestamp.after.max.ms
	MinInsyncReplicas      int     // min.insync.replicas
	DeleteRetentionMs      int64   // delete.retention.ms
	MinCompactionLagMs     int64   // min.compaction.lag.ms
	MaxCompactionLagMs     int64   // max.compaction.lag.ms
	MinCleanableDirtyRatio float64 // min.cleanable.dirty.ratio
	DelayMs                int64   // queue.delay.ms; only with CleanupAck
	DeduplicateIDs         bool    // queue.deduplication is id or content; only with CleanupAck
	DeduplicateContent     bool    // queue.deduplication is content
	IgnoreInvalidHeaders   bool    // queue.invalid.headers is ignore
	DeduplicateUntilDone   bool    // queue.deduplication.until is done
	DeduplicationWindowMs  int64   // queue.deduplication.window.ms
	MaxWaiting             int64   // queue.max.messages
	MaxWaitingBytes        int64   // queue.max.bytes
	Overflow               string  // queue.overflow
	MaxPriority            uint8   // queue.max.priority

	// Tiered is remote.storage.enable. It is false for compacted topics and queues.
	Tiered bool
	// LocalRetentionMs and LocalRetentionBytes are local.retention.ms and local.retention.bytes;
	// only with Tiered. If they are negative, only the topic's retention deletes local files.
	LocalRetentionMs, LocalRetentionBytes int64
	CopyDisabled                          bool // remote.log.copy.disable
	// DeleteArchived says that the topic itself has remote.storage.enable=false and
	// remote.log.delete.on.disable=true.
	DeleteArchived    bool
	FileDeleteDelayMs int64 // file.delete.delay.ms
}

// FlushEveryAppend reports whether a replica must fsync a record before it acknowledges it.
func (c *TopicConfig) FlushEveryAppend() bool { return c.FlushMessages <= 1 }

// IsQueue says whether a topic exists and has cleanup.policy=ack. It costs much less than
// TopicConfig.
func (r *Resolver) IsQueue(img *Image, topic string) bool {
	t := img.Topic(topic)
	return t != nil && !t.Internal() && slices.Contains(splitList(r.topicValue(img, t, "cleanup.policy")), "ack")
}

// TopicConfig returns the effective configuration of t on the resolver's broker.
func (r *Resolver) TopicConfig(img *Image, t *Topic) TopicConfig {
	get := func(name string) string { return r.topicValue(img, t, name) }
	number := func(name string) int64 { return mustNumber(name, get(name)) }
	policies := splitList(get("cleanup.policy"))
	c := TopicConfig{
		CleanupDelete:          slices.Contains(policies, "delete"),
		CleanupCompact:         slices.Contains(policies, "compact"),
		CleanupAck:             slices.Contains(policies, "ack"),
		RetentionMs:            number("retention.ms"),
		RetentionBytes:         number("retention.bytes"),
		SegmentBytes:           number("segment.bytes"),
		SegmentMs:              number("segment.ms"),
		SegmentJitterMs:        number("segment.jitter.ms"),
		IndexIntervalBytes:     int(number("index.interval.bytes")),
		FlushMessages:          number("flush.messages"),
		FlushMs:                number("flush.ms"),
		MaxMessageBytes:        int(number("max.message.bytes")),
		MaxDecompressedBytes:   number(configMaxDecompressed),
		Compression:            get("compression.type"),
		LogAppendTime:          get("message.timestamp.type") == "LogAppendTime",
		TimestampBeforeMaxMs:   r.timestampLimit(img, t, "message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:    r.timestampLimit(img, t, "message.timestamp.after.max.ms"),
		MinInsyncReplicas:      int(number("min.insync.replicas")),
		DeleteRetentionMs:      number("delete.retention.ms"),
		MinCompactionLagMs:     number("min.compaction.lag.ms"),
		MaxCompactionLagMs:     number("max.compaction.lag.ms"),
		MinCleanableDirtyRatio: mustFloat("min.cleanable.dirty.ratio", get("min.cleanable.dirty.ratio")),
		DelayMs:                number("queue.delay.ms"),
		DeduplicateIDs:         get("queue.deduplication") != "none",
		DeduplicateContent:     get("queue.deduplication") == "content",
		IgnoreInvalidHeaders:   get("queue.invalid.headers") == "ignore",
		DeduplicateUntilDone:   get("queue.deduplication.until") == "done",
		DeduplicationWindowMs:  number("queue.deduplication.window.ms"),
		MaxWaiting:             number(queueing.ConfigMaxMessages),
		MaxWaitingBytes:        number(queueing.ConfigMaxBytes),
		Overflow:               strings.TrimSpace(get(queueing.ConfigOverflow)),
		MaxPriority:            uint8(number(queueing.ConfigMaxPriority)),
		Tiered:                 r.isTiered(img, t),
		LocalRetentionMs:       number("local.retention.ms"),
		LocalRetentionBytes:    number("local.retention.bytes"),
		CopyDisabled:           isTrue(get(configCopyDisable)),
		DeleteArchived:         deletesArchived(t.Configs),
		FileDeleteDelayMs:      number("file.delete.delay.ms"),
	}
	switch c.Compression {
	case "gzip", "lz4", "zstd":
		c.CompressionLevel = int(number("compression." + c.Compression + ".level"))
	}
	if v := get("internal.segment.bytes"); v != "" {
		c.SegmentBytes = mustNumber("internal.segment.bytes", v)
	}
	return c
}

// timestampLimit returns the effective value of one of the two limits of timestamps. As in Kafka 3.6
// to 3.9, message.timestamp.difference.max.ms also replaces a value that means "no limit".
func (r *Resolver) timestampLimit(img *Image, t *Topic, name string) int64 {
	if both, set := t.Configs[configTimestampDifference]; set && cmp.Or(t.Configs[name], maxLong) == maxLong {
		return mustNumber(configTimestampDifference, both)
	}
	return mustNumber(name, r.topicValue(img, t, name))
}

// mustNumber and mustFloat parse stored values. Those were validated when they were set, so an
// error breaks an invariant.
func mustNumber(name, value string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil { // the arguments would be allocated with each call
		invariant.Check(false, "stored config %s=%q is not a number", name, value)
	}
	return n
}

func mustFloat(name, value string) float64 {
	f, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
	invariant.Check(err == nil && !math.IsNaN(f), "stored config %s=%q is not a number", name, value)
	return f
}
