package queue

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// ID names a message. Unlike a Receipt it exists as soon as the message is sent.
type ID struct {
	Queue string
	Place
}

// IDOf returns the id of a message that Send has stored, or that Peek or Receive has returned.
func IDOf(r *kgo.Record) ID { return ID{r.Topic, Place{r.Partition, r.Offset}} }

// String returns QUEUE/PARTITION@OFFSET.
func (id ID) String() string { return fmt.Sprintf("%s/%d@%d", id.Queue, id.Partition, id.Offset) }

// ParseID reads the text of an ID.
func ParseID(text string) (ID, error) {
	queue, place, _ := strings.Cut(text, "/")
	partition, offset, _ := strings.Cut(place, "@")
	p, noPartition := strconv.ParseUint(partition, 10, 31)
	o, noOffset := strconv.ParseUint(offset, 10, 63)
	if queue == "" || noPartition != nil || noOffset != nil {
		return ID{}, fmt.Errorf("%.80q is no id of a message: want QUEUE/PARTITION@OFFSET, such as jobs/0@17", text)
	}
	return ID{queue, Place{int32(p), int64(o)}}, nil
}

// FindMessageIDs returns the ids of the messages that have these MessageIds of SQS. It leaves out
// messages that the queue lacks. A MessageId is a hash of the message's place, so FindMessageIDs
// tries all places of the queue, some millions in a second. It reads no message, and so does not find
// a dead letter, which keeps the MessageId of its first place.
func (q *Queues) FindMessageIDs(ctx context.Context, queue string, messageIDs ...string) (map[string]ID, error) {
	wanted := map[[16]byte][]string{} // the spellings of each
	for _, text := range messageIDs {
		id, ok := queueing.ParseMessageID(text)
		if !ok {
			return nil, fmt.Errorf("%.80q is no MessageId: want a UUID", text)
		}
		wanted[id] = append(wanted[id], text)
	}
	t, err := q.queue(ctx, queue)
	if err != nil {
		return nil, err
	}
	partitions, err := q.stored(ctx, t)
	if err != nil {
		return nil, err
	}
	found := map[string]ID{}
	for _, p := range partitions {
		for offset := p.End - 1; offset >= p.Start && len(wanted) > 0; offset-- {
			id := queueing.MessageID(t.id, p.Partition, offset)
			for _, text := range wanted[id] {
				found[text] = ID{queue, Place{p.Partition, offset}}
			}
			if delete(wanted, id); offset%(1<<16) == 0 && ctx.Err() != nil {
				return nil, ctx.Err()
			}
		}
	}
	return found, nil
}
