package routing

import (
	"math"
	"slices"
	"strconv"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

// A queue of the type stream is a plain topic. Its declaration only keeps its name and its arguments,
// in the form of any Queue.

const day = 24 * time.Hour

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
		if types, _ := typesOf(f.Name); types != 0 && types&queueing.Stream == 0 {
			return failed("invalid arg '%s' for %s of queue type rabbit_stream_queue", f.Name, q.Name.AsQueue())
		}
	}
	return checkArguments(q.Name.AsQueue(), streamArguments, q.Arguments, q.Policy)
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
