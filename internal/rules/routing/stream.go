package routing

import (
	"math"
	"slices"
	"strconv"
	"time"

	"balsa/internal/amqp"
)

// A queue of the type stream is a plain topic. Its declaration only keeps its name and its arguments,
// in the form of any Queue. So brokers of release 0.4 read it, and treat the topic like any other.

// The arguments that only streams have. They also take ArgMaxBytes.
const (
	ArgMaxAge       = "x-max-age"
	ArgSegmentBytes = "x-stream-max-segment-size-bytes"
)

const (
	// The default size of a segment is RabbitMQ's, and the least one is that of any topic.
	defaultSegmentBytes, leastSegmentBytes = 500_000_000, 1 << 20

	day = 24 * time.Hour
)

var streamArguments = []argumentRule{{ArgMaxAge, maxAge}, {ArgSegmentBytes, integer(0, math.MaxInt64)}}

// onlyForQueues has the arguments that a stream refuses.
var onlyForQueues = []string{
	ArgExpires, ArgMessageTTL, ArgDeadLetterExchange, ArgDeadLetterKey, ArgMaxLength, ArgMaxPriority, ArgOverflow,
	ArgSingleActive, ArgDeliveryLimit,
}

var ageUnits = map[byte]time.Duration{
	'Y': 365 * day, 'M': 30 * day, 'D': day, 'h': time.Hour, 'm': time.Minute, 's': time.Second,
}

// ParseAge reads an age in RabbitMQ's form, such as 7D or 90m. Ages beyond 292 years are cut.
func ParseAge(text string) (_ time.Duration, ok bool) {
	if text == "" {
		return 0, false
	}
	unit := ageUnits[text[len(text)-1]]
	n, err := strconv.ParseUint(text[:len(text)-1], 10, 63)
	if err != nil || unit == 0 {
		return 0, false
	}
	return time.Duration(min(n, uint64(math.MaxInt64/unit))) * unit, true
}

func maxAge(value any) string {
	text, _ := value.(string)
	if age, ok := ParseAge(text); !ok || age == 0 {
		return "want a text such as 7D, with one of the units Y, M, D, h, m and s"
	}
	return ""
}

// IsStream says whether the queue was declared as a stream. q may be nil.
func (q *Queue) IsStream() bool { return q != nil && q.kind() == stream }

func (q *Queue) checkStream() *amqp.Error {
	if !q.IsStream() {
		return nil
	}
	for _, f := range q.Arguments {
		if slices.Contains(onlyForQueues, f.Name) {
			return failed("invalid arg '%s' for %s of queue type rabbit_stream_queue", f.Name, q.Name.AsQueue())
		}
	}
	return checkArguments(q.Name.AsQueue(), streamArguments, q.Arguments, q.Policy)
}

// streamConfigs returns the configs of a stream's topic. It keeps its messages for ever unless it has a
// limit. Unlike in a queue, the policy overrides the argument.
func (q *Queue) streamConfigs() map[string]string {
	number := func(name string, otherwise int64) int64 {
		for _, t := range []amqp.Table{q.Policy, q.Arguments} {
			if n, ok := t.Int(name); ok {
				return n
			}
		}
		return otherwise
	}
	retention := int64(-1)
	text, _ := setting[string](q.Policy, q.Arguments, ArgMaxAge)
	if age, ok := ParseAge(text); ok {
		retention = age.Milliseconds()
	}
	segment := min(max(number(ArgSegmentBytes, defaultSegmentBytes), leastSegmentBytes), math.MaxInt32)
	return map[string]string{
		"cleanup.policy": "delete", "max.message.bytes": strconv.Itoa(maxRecordBytes),
		"retention.ms":    strconv.FormatInt(retention, 10),
		"retention.bytes": strconv.FormatInt(number(ArgMaxBytes, -1), 10),
		"segment.bytes":   strconv.FormatInt(segment, 10),
	}
}

// streamConfigsOf has the config that each argument of a stream sets.
var streamConfigsOf = map[string][]string{
	ArgMaxAge: {"retention.ms"}, ArgMaxBytes: {"retention.bytes"}, ArgSegmentBytes: {"segment.bytes"},
}

// ToRead is ToConsume for a queue or a stream. A stream has no group.
func (s State) ToRead(queue Name) []Right {
	if s.Kind(queue.Topic()) == StreamTopic {
		return withoutGroup(ToConsume(queue))
	}
	return ToConsume(queue)
}

func withoutGroup(rights []Right) []Right {
	return slices.DeleteFunc(rights, func(r Right) bool { return r.Group })
}
