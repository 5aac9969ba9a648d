package queue

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// letterCounts counts the dead letters of queues, for one call of Stats.
type letterCounts struct {
	queues  *Queues
	groups  map[string]States
	senders map[string][]string         // the groups that name each dead-letter topic
	totals  map[string]int64            // by topic
	read    map[string]map[string]int64 // by topic and queue; nil for a topic that cannot be read
}

func newLetterCounts(q *Queues, topo topology) *letterCounts {
	c := &letterCounts{
		queues: q, groups: topo.groups, senders: map[string][]string{},
		totals: map[string]int64{}, read: map[string]map[string]int64{},
	}
	for group := range topo.groups {
		for _, topic := range topo.letterTopics(group) {
			c.senders[topic] = append(c.senders[topic], group)
		}
	}
	return c
}

// sum returns the number of a queue's dead letters in some topics, and the topic with most of them.
func (c *letterCounts) sum(ctx context.Context, queue string, topics []string) (fullest string, total int64) {
	most := int64(math.MinInt64)
	for _, topic := range topics {
		n := c.of(ctx, queue, topic)
		total = queueing.AddLag(total, n)
		if n > most {
			fullest, most = topic, n
		}
	}
	return fullest, total
}

const (
	// fewLetters is the number of dead letters up to which a topic is read although only one queue
	// names it. It may hold dead letters of queues that named it earlier.
	fewLetters = 1000
	// maxCountedBytes bounds the reads of one topic, because the console asks every few seconds.
	maxCountedBytes = 64 << 20
)

// of returns the number of a queue's dead letters in a topic, or -1 if it is unknown. It reads the
// topic only if other queues may have dead letters there.
func (c *letterCounts) of(ctx context.Context, queue, topic string) int64 {
	total, known := c.totals[topic]
	if !known {
		total = c.queues.countLetters(ctx, topic, c.groups[topic][topic])
		c.totals[topic] = total
	}
	shared := c.isShared(queue, topic)
	if total <= 0 || !shared && (topic == queue+DeadLetterSuffix || total > fewLetters) {
		return total
	}
	counts, known := c.read[topic]
	if !known && total <= MaxLetters {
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
	for _, group := range c.senders[topic] {
		for read := range c.groups[group] {
			if read != queue && group != queue {
				return true
			}
		}
	}
	return false
}

// byQueue counts the dead letters in a topic. It returns nil after an error, and if they have more
// than maxCountedBytes.
func (c *letterCounts) byQueue(ctx context.Context, name string) map[string]int64 {
	t, err := c.queues.topic(ctx, name)
	if err != nil {
		return nil
	}
	partitions, err := c.queues.undecided(ctx, t, name)
	if err != nil {
		return nil
	}
	counts, homes, size := map[string]int64{}, letterHomes{queues: c.queues}, 0
	count := func(record *kgo.Record) error {
		size += len(record.Key) + len(record.Value)
		for _, h := range record.Headers {
			size += len(h.Key) + len(h.Value)
		}
		if size > maxCountedBytes {
			return errors.New("too much to count")
		}
		l, err := homes.parse(ctx, record)
		counts[cmp.Or(l.Queue, l.Topic)]++
		return err
	}
	for partition, p := range partitions {
		if c.queues.readEach(ctx, t, partition, p, MaxLetters, count) != nil {
			return nil
		}
	}
	return counts
}

// countLetters returns the number of dead letters in a topic, or -1 if it is unknown. A dead-letter
// topic that the broker created has no group before the first redrive. Then all stored records
// count.
func (q *Queues) countLetters(ctx context.Context, topic string, states map[int32]State) int64 {
	if len(states) > 0 {
		letters := countStates(states)
		if letters.Waiting < 0 {
			return -1
		}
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
