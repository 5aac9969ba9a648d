package queue

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// deduplicates returns the deduplication of a queue. It asks once for each queue.
func (r *redrive) deduplicates(ctx context.Context, queue string) (deduplicating, error) {
	if d, ok := r.targets[queue]; ok {
		return d, nil
	}
	d, err := r.deduplicationOf(ctx, queue)
	if err == nil {
		r.targets[queue] = d
	}
	return d, err
}

// message returns the message of a dead letter for a queue.
//
// A unique queue gets it with its own id, so that it is not stored beside a twin. A queue with a window
// would take it for the message that died, so there it gets the letter's place as its id. So does a
// message without an id. Either way, a redrive that is repeated after a crash sends the same id again.
func (r *redrive) message(l *DeadLetter, d deduplicating) (record *kgo.Record, renewed bool) {
	if record = l.message(d.ranks); r.Edit != nil {
		r.Edit(record)
	}
	if r.AllGroups {
		isRecipient := func(h kgo.RecordHeader) bool { return h.Key == queueing.RecipientHeader }
		record.Headers = slices.DeleteFunc(record.Headers, isRecipient)
	}
	id, named := headerOf(record.Headers, deduplicationHeader)
	hasID := len(id) > 0 || d.content && !named
	// A message that moves within its queue takes its own place, so it is no twin of itself.
	within := l.Record.Topic == r.target(l)
	if !d.ids || d.unique && hasID && !within {
		return record, false
	}
	old := l.Record
	place := fmt.Sprintf("%s/%d@%d %d", old.Topic, old.Partition, old.Offset, old.Timestamp.UnixMilli())
	others := slices.DeleteFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == deduplicationHeader })
	record.Headers = append(others, DeduplicationID(place))
	return record, true
}

// needsLetter says whether a dead letter must stay, because the queue has refused its message and the
// twin cannot stand in for it. A twin that was stored later reaches the letter's group. But it may be
// the very message that died, which another group still holds: the letter's group is done with that one.
// And no twin has the changes of an edit.
func (r *redrive) needsLetter(l *DeadLetter, twin ID) bool {
	noLater := twin.Queue == l.Topic && int64(twin.Partition) == l.Partition && twin.Offset <= l.Offset
	return noLater || twin == IDOf(l.Record) || r.Edit != nil
}
