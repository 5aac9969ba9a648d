package metadata

import (
	"iter"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
)

// The values of share.ordering.
const (
	OrderingNone = "none"
	OrderingKey  = "key"
)

const (
	shareAutoOffsetReset = "share.auto.offset.reset"
	shareMaxLocks        = "share.partition.max.record.locks"
)

// ShareFilterPrefix begins the names of the group configs that hold a filter policy for one topic,
// whose name follows.
const ShareFilterPrefix = "share.filter."

// ShareFilter returns the filter policy of a share group for a topic, or "" if the group gets all
// records.
func (img *Image) ShareFilter(group, topic string) string {
	configs := img.GroupConfigs(group)
	if len(configs) == 0 {
		return ""
	}
	return configs[ShareFilterPrefix+topic]
}

// Subscriptions yields the names of the other topics for which the group of a queue has a filter, in no
// order. They need not exist.
func (img *Image) Subscriptions(queue string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for config := range img.GroupConfigs(queue) {
			if name, filters := strings.CutPrefix(config, ShareFilterPrefix); filters && name != queue && !yield(name) {
				return
			}
		}
	}
}

// ConfigDeadLetterTopic is the config of a group that names its dead-letter topic.
const ConfigDeadLetterTopic = "errors.deadletterqueue.topic.name"

// ShareConfig is the effective configuration of a share group on one broker. Comments give the
// names of the configs.
type ShareConfig struct {
	Start            ShareStart    // share.auto.offset.reset
	LockDuration     time.Duration // share.record.lock.duration.ms: the visibility timeout
	DeliveryLimit    int16         // share.delivery.count.limit; 0: none
	MaxLocks         int           // share.partition.max.record.locks
	Renew            bool          // share.renew.acknowledge.enable
	ReadCommitted    bool          // share.isolation.level is read_committed
	KeyOrder         bool          // share.ordering is key
	Fair             bool          // share.fair
	DeadLetterTopic  string        // errors.deadletterqueue.topic.name; empty: none
	DeadLetterCopies bool          // errors.deadletterqueue.copy.record.enable
}

// ShareStart is the position at which a share group starts in a partition that it has not read yet.
// The zero value is the end of the partition.
type ShareStart struct {
	Earliest bool
	Ago      time.Duration // by_duration, if positive
}

// ShareConfig returns the effective configuration of a share group for one topic. queue tells
// whether the topic has cleanup.policy=ack. There a group starts at the earliest record, unless
// share.auto.offset.reset is set: messages wait in a queue until there are workers.
func (r *Resolver) ShareConfig(img *Image, group string, queue bool) ShareConfig {
	get := func(name string) string { return r.GroupValue(img, group, name) }
	number := func(name string) int64 { return mustNumber(name, get(name)) }
	c := ShareConfig{
		Start:            parseShareStart(get(shareAutoOffsetReset)),
		LockDuration:     time.Duration(number("share.record.lock.duration.ms")) * time.Millisecond,
		DeliveryLimit:    int16(min(number("share.delivery.count.limit"), math.MaxInt16)),
		MaxLocks:         int(number(shareMaxLocks)),
		Renew:            isTrue(get("share.renew.acknowledge.enable")),
		ReadCommitted:    get("share.isolation.level") == "read_committed",
		KeyOrder:         get("share.ordering") == OrderingKey,
		Fair:             isTrue(get(keylimit.ConfigFair)),
		DeadLetterTopic:  get(ConfigDeadLetterTopic),
		DeadLetterCopies: isTrue(get("errors.deadletterqueue.copy.record.enable")),
	}
	if number("share.delivery.count.limit") > math.MaxInt16 {
		c.DeliveryLimit = 0
	}
	if _, set := img.GroupConfigs(group)[shareAutoOffsetReset]; queue && !set {
		c.Start = ShareStart{Earliest: true}
	}
	if queue && r.groupLevels(img, group, groupConfigs.byName[shareMaxLocks])[0].source == kmsg.ConfigSourceDefaultConfig {
		c.MaxLocks = queueing.QueueMaxInFlight
	}
	return c
}

// dropEchoedDefaults takes the new configs of a group. If they set every config, a tool has written
// back the list that it read. Two defaults in that list differ between queues and other topics, so
// they stay unset: a stored "latest" would skip the messages that wait in a queue.
func (r *Resolver) dropEchoedDefaults(img *Image, group string, configs map[string]string) {
	for _, d := range groupConfigs.sorted {
		if _, set := configs[d.Name]; !set && d.Prefix == "" && !d.Hidden {
			return
		}
	}
	for _, name := range []string{shareAutoOffsetReset, shareMaxLocks} {
		read := r.groupLevels(img, group, groupConfigs.byName[name])[0]
		if read.source == kmsg.ConfigSourceDefaultConfig && configs[name] == read.value {
			delete(configs, name)
		}
	}
}

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

func parseShareStart(value string) ShareStart {
	if d, ok := strings.CutPrefix(value, "by_duration:"); ok {
		return ShareStart{Ago: parseISODuration(d)}
	}
	return ShareStart{Earliest: value == "earliest"}
}

var isoParts = regexp.MustCompile(`(\d+(?:\.\d+)?)([DHMS])`)

// parseISODuration parses a duration that matches isoDuration. If it is too long for time.Duration,
// the result is a very long one.
func parseISODuration(s string) time.Duration {
	var total float64
	for _, part := range isoParts.FindAllStringSubmatch(s, -1) {
		n, err := strconv.ParseFloat(part[1], 64)
		if err != nil {
			n = math.MaxInt32
		}
		total += n * isoUnits[part[2]].Seconds()
	}
	return time.Duration(min(total, math.MaxInt64/float64(time.Second)/2) * float64(time.Second))
}

var isoUnits = map[string]time.Duration{"D": 24 * time.Hour, "H": time.Hour, "M": time.Minute, "S": time.Second}
