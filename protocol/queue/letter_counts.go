package queue

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// letterCounts counts the dead letters of queues, for one call of Stats.
type letterCounts struct {
	queues *Queues
	groups map[string]States
	topics map[string]string           // the dead-letter topic of each group
	read   map[string]map[string]int64 // by topic and queue; nil for a topic that cannot be read
}

// fewLetters is the number of dead letters up to which a topic is read although only one queue names
// it. It may hold dead letters of queues that named it earlier.
const fewLetters = 1000

// of returns the number of a queue's dead letters in a topic, or -1 if it is unknown. It reads the
// topic only if other queues may have dead letters there.
func (c *letterCounts) of(ctx context.Context, queue, topic string) int64 {
	total, shared := c.queues.countLetters(ctx, topic, c.groups[topic][topic]), c.isShared(queue, topic)
	if total <= 0 || !shared && (topic == queue+DeadLetterSuffix || total > fewLetters) {
		return total
	}
	counts, known := c.read[topic]
	if !known {
		counts = c.byQueue(ctx, topic)
		c.read[topic] = counts
	}
	switch {
	case counts != nil:
		return counts[queue]
	case shared:
		return -1
	}
	return total
}

// isShared says whether the groups of another queue send their dead letters to a topic, too.
func (c *letterCounts) isShared(queue, topic string) bool {
	for group, to := range c.topics {
		for read := range c.groups[group] {
			if to == topic && read != queue && group != queue {
				return true
			}
		}
	}
	return false
}

// byQueue counts up to MaxLetters dead letters in each partition of a topic. It returns nil after an
// error.
func (c *letterCounts) byQueue(ctx context.Context, name string) map[string]int64 {
	t, err := c.queues.topic(ctx, name)
	if err != nil {
		return nil
	}
	partitions, err := c.queues.undecided(ctx, t, name)
	counts, homes := map[string]int64{}, letterHomes{queues: c.queues}
	count := func(record *kgo.Record) {
		if err == nil {
			var l DeadLetter
			l, err = homes.parse(ctx, record)
			counts[cmp.Or(l.Queue, l.Topic)]++
		}
	}
	for partition, p := range partitions {
		if c.queues.readEach(ctx, t, partition, p, MaxLetters, count) != nil {
			return nil
		}
	}
	if err != nil {
		return nil
	}
	return counts
}

// countLetters returns the number of dead letters in a topic, or -1 if it is unknown. A dead-letter
// topic that the broker created has no group before the first redrive. Then all stored records
// count.
func (q *Queues) countLetters(ctx context.Context, topic string, states map[int32]State) int64 {
	if len(states) > 0 {
		letters := countStates(states)
		return letters.Waiting + max(0, letters.InFlight) + max(0, letters.Delayed)
	}
	partitions, err := q.Stored(ctx, topic)
	if _, missing := errors.AsType[*NotFoundError](err); missing {
		return 0 // the broker creates the topic for the first dead letter
	}
	if err != nil {
		return -1
	}
	return messages(partitions)
}
