package operator

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// configValues are the values of a topic's configs, by name.
type configValues map[string]string

func (v configValues) hasPolicy(policy string) bool {
	policies := strings.Split(v[queue.ConfigCleanupPolicy], ",")
	return slices.ContainsFunc(policies, func(p string) bool { return strings.TrimSpace(p) == policy })
}

func (v configValues) tiered() bool { return strings.EqualFold(v[configTiered], "true") }

// whyNoEffect returns the reason why a config has no effect on the topic. It is empty if it may
// have one. The broker's documentation says which configs it ignores, so Kafka ignores none.
func (v configValues) whyNoEffect(c *Config) string {
	is := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(c.Name, prefix) })
	}
	checksTime := is("message.timestamp.after.", "message.timestamp.before.")
	codec, isLevel := strings.CutSuffix(strings.TrimPrefix(c.Name, "compression."), ".level")
	switch {
	case kafkaerr.WithoutEffect(c.Help):
		return "kept for Kafka's tools"
	case is("retention.") && !v.hasPolicy("delete"):
		return "cleanup.policy lacks delete"
	case is("delete.retention.", "min.cleanable.", "min.compaction.", "max.compaction.") && !v.hasPolicy("compact"):
		return "the topic is not compacted"
	case is("local.retention.", "remote.log.copy.") && !v.tiered():
		return "the topic is not tiered"
	case is("queue.") && !v.hasPolicy(queue.AckPolicy):
		return "the topic is not a queue"
	case is("queue.deduplication.") && v["queue.deduplication"] == "none":
		return "queue.deduplication is none"
	case is("compression.") && isLevel && v["compression.type"] != codec:
		return "compression.type is not " + codec
	case is("flush.ms") && v["flush.messages"] == "1":
		return "flush.messages is 1"
	case checksTime && v.hasPolicy(queue.AckPolicy):
		return "the topic is a queue"
	case checksTime && v["message.timestamp.type"] == "LogAppendTime":
		return "the broker sets the timestamps"
	}
	return ""
}

// Relevance orders the configs of a topic for a reader.
type Relevance int

// The levels of Relevance, the highest first.
const (
	SetConfig  Relevance = iota // the topic has a value of its own
	MainConfig                  // it decides which records are accepted, and how long and how safely they stay
	OtherConfig
	IneffectiveConfig
)

// rankConfigs sets NoEffect and Relevance in all configs of a topic, and sorts them.
func rankConfigs(configs []Config) {
	main := []string{
		queue.ConfigCleanupPolicy, "retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes",
		"min.compaction.lag.ms", "max.compaction.lag.ms", "delete.retention.ms", "queue.delay.ms",
		"queue.deduplication", "queue.deduplication.window.ms", "max.message.bytes", "min.insync.replicas",
		"flush.messages", "flush.ms", "compression.type",
	}
	values := configValues{}
	for i := range configs {
		values[configs[i].Name] = configs[i].Value
	}
	for i := range configs {
		c := &configs[i]
		switch c.NoEffect = values.whyNoEffect(c); {
		case c.Own:
			c.Relevance = SetConfig
		case c.NoEffect != "":
			c.Relevance = IneffectiveConfig
		case slices.Contains(main, c.Name):
			c.Relevance = MainConfig
		default:
			c.Relevance = OtherConfig
		}
	}
	slices.SortFunc(configs, func(a, b Config) int {
		if a.Relevance == MainConfig && b.Relevance == MainConfig {
			return slices.Index(main, a.Name) - slices.Index(main, b.Name)
		}
		return cmp.Or(cmp.Compare(a.Relevance, b.Relevance), strings.Compare(a.Name, b.Name))
	})
}

const noLimit = "no limit"

// specialValues returns the numbers that have a meaning of their own in a config, with their words.
func specialValues(config string) map[int64]string {
	switch config {
	case "retention.ms", "retention.bytes":
		return map[int64]string{-1: noLimit}
	case "local.retention.ms", "local.retention.bytes":
		return map[int64]string{-1: noLimit, -2: "same as " + strings.TrimPrefix(config, "local.")}
	case "compression.gzip.level":
		return map[int64]string{-1: "gzip's default"}
	case "flush.messages", "flush.ms", "segment.ms", "delete.retention.ms", "max.compaction.lag.ms",
		"message.timestamp.after.max.ms", "message.timestamp.before.max.ms":
		return map[int64]string{math.MaxInt64: noLimit}
	}
	return nil
}

// ConfigWords writes the value of a config for people: "7 days", "1 GiB", "no limit". Sizes may be
// rounded. The result is empty if the value needs no explanation.
func ConfigWords(config, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch special := specialValues(config)[n]; {
	case err != nil:
	case special != "":
		return special
	case n == math.MaxInt64, n < 0 && config == "retention.bytes":
		return noLimit
	case n <= 0:
	case strings.HasSuffix(config, ".ms") && Retention(n) == 0:
		return "over 200 years"
	case strings.HasSuffix(config, ".ms"):
		return human.Words(time.Duration(n) * time.Millisecond)
	case strings.HasSuffix(config, ".bytes"):
		return strings.Replace(human.Bytes(n), ".0 ", " ", 1)
	}
	return ""
}

// EditableValue returns a value in words if ConfigValue reads them back exactly, or else unchanged.
func EditableValue(config, value string) string {
	words := ConfigWords(config, value)
	if read, err := ConfigValue(config, words); err == nil && read == value {
		return words
	}
	return value
}

// ConfigExamples returns values that show which units and words ConfigValue reads for a config.
func ConfigExamples(config string) (examples []string) {
	for _, words := range specialValues(config) {
		examples = append(examples, words)
	}
	slices.Sort(examples)
	switch {
	case strings.HasSuffix(config, ".ms"):
		return append([]string{"30s", "12 hours"}, examples...)
	case strings.HasSuffix(config, ".bytes"):
		return append([]string{"16 MiB", "1 GB"}, examples...)
	}
	return examples
}
