package queue

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/acquired"
	"balsa/protocol/rules/priority"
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

// urgentFirst sorts received messages by priority. An ordered group gets one message of each key, so no
// order of a key can break. With a KeyLimit it gets several, and they stay as they are.
func (m *Member) urgentFirst(messages []Message) []Message {
	if m.config.KeyLimit <= 1 {
		acquired.SortUrgentFirst(messages, func(m Message) int { return acquired.Urgency(m.Record, m.maxPriority) })
	}
	return messages
}
