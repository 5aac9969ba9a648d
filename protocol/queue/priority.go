package queue

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/priority"
)

// Priority says how urgent a message is. Each partition of a queue delivers more urgent messages
// first, and now and then a less urgent one, so that none waits for ever. Ordered groups ignore it.
type Priority int8

// The priorities. A message without a header is Normal.
const (
	Low    = Priority(priority.Low)
	Normal = Priority(priority.Normal)
	High   = Priority(priority.High)
)

// ParsePriority reads "high", "normal" or "low".
func ParsePriority(text string) (Priority, error) {
	level, err := priority.Parse(text)
	return Priority(level), err
}

func (p Priority) String() string { return priority.Level(p).String() }

// Header returns the header of a message with this priority.
func (p Priority) Header() kgo.RecordHeader {
	return kgo.RecordHeader{Key: priority.Header, Value: []byte(p.String())}
}

// PriorityOf returns the priority of a message.
func PriorityOf(r *kgo.Record) Priority {
	for _, h := range r.Headers {
		if h.Key == priority.Header {
			return Priority(priority.Of(h.Value))
		}
	}
	return Normal
}

// urgency returns the priority that a message has in its queue. It is 0 without a header.
func (m *Message) urgency() int {
	if m.maxPriority == 0 {
		return int(PriorityOf(m.Record))
	}
	value, _ := headerOf(m.Headers, priority.Header)
	rank, _ := priority.Rank(value)
	return int(min(rank, m.maxPriority))
}

// urgentFirst sorts received messages by priority, because a response has them in the order of their
// offsets. An ordered group gets one message of each key, so no order of a key can break. With a
// KeyLimit it gets several, and they stay as they are.
func (m *Member) urgentFirst(messages []Message) []Message {
	special := func(m Message) bool { return m.urgency() != 0 }
	if m.config.KeyLimit <= 1 && slices.ContainsFunc(messages, special) {
		slices.SortStableFunc(messages, func(a, b Message) int { return cmp.Compare(b.urgency(), a.urgency()) })
	}
	return messages
}
