package queue

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// letterHomes finds DeadLetter.Queue.
type letterHomes struct {
	queues *Queues
	topics map[string]map[string]bool // the subscriptions of each group
}

// parse is ParseDeadLetter. A message that a queue had by a subscription belongs to that queue: if it
// were sent to its topic again, all others that read the topic would get it, too.
func (h *letterHomes) parse(ctx context.Context, record *kgo.Record) (DeadLetter, error) {
	l := ParseDeadLetter(record)
	if l.redirected || l.Group == "" || l.Group == l.Topic {
		return l, nil
	}
	topics, known := h.topics[l.Group]
	if !known {
		var err error
		if topics, err = h.subscriptions(ctx, l.Group); err != nil {
			return l, err
		}
	}
	if topics[l.Topic] {
		l.Queue = l.Group
	}
	return l, nil
}

// subscriptions returns the topics that a group reads for the queue with its name. There are none if
// it is no queue, but a group of other queues.
func (h *letterHomes) subscriptions(ctx context.Context, group string) (map[string]bool, error) {
	subscriptions, err := h.queues.Subscriptions(ctx, group)
	if err != nil {
		return nil, err
	}
	topics := map[string]bool{}
	if len(subscriptions) > 0 && h.queues.Exists(ctx, group) == nil {
		for _, s := range subscriptions {
			topics[s.Topic] = true
		}
	}
	if h.topics == nil {
		h.topics = map[string]map[string]bool{}
	}
	h.topics[group] = topics
	return topics, nil
}
