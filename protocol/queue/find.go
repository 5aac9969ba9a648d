package queue

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/denial"
)

// Found is a message that Find returns.
type Found struct {
	*kgo.Record
	Status
}

// Find returns up to limit messages that a search chooses, from the oldest on. It locks nothing.
// The group with the queue's name also has the messages of the queue's subscriptions.
//
// A search by key or id reads the queue until it has enough messages. Patience limits each step,
// and only ctx the whole search. Errors: *NotFoundError, *GroupError, *LeaderError, ErrNoStates.
func (q *Queues) Find(ctx context.Context, queue string, s Search, limit int) ([]Found, error) {
	s.Group = cmp.Or(s.Group, queue)
	topics, err := q.topicsFor(ctx, queue, s.Group)
	if err != nil {
		return nil, err
	}
	statuses := map[*kgo.Record]Status{}
	for _, topic := range topics {
		err := q.findIn(ctx, topic, s, limit, func(r *kgo.Record, status Status) { statuses[detach(r)] = status })
		_, missing := errors.AsType[*NotFoundError](err)
		if err != nil && (topic == queue || !missing && !denial.Is(err)) {
			return nil, err
		}
	}
	records := slices.Collect(maps.Keys(statuses))
	sortByAge(records)
	found := make([]Found, min(limit, len(records)))
	for i := range found {
		found[i] = Found{records[i], statuses[records[i]]}
	}
	return found, nil
}

// FindIDs returns the ids of all messages in a queue's own topic that a search chooses, for Cancel.
// Without a Group it searches for each group that the client may describe. Errors are those of Find.
func (q *Queues) FindIDs(ctx context.Context, queue string, s Search) (ids []ID, _ error) {
	groups, err := q.groupsOf(ctx, queue, s.Group)
	if err != nil {
		return nil, err
	}
	for _, s.Group = range groups {
		err := q.findIn(ctx, queue, s, math.MaxInt, func(r *kgo.Record, _ Status) { ids = append(ids, IDOf(r)) })
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(ids, func(a, b ID) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return slices.Compact(ids), nil
}

// topicsFor returns the topics in which a group has messages of a queue, the queue's own first.
func (q *Queues) topicsFor(ctx context.Context, queue, group string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, q.patience())
	defer cancel()
	topics := []string{queue}
	if group != queue { // the group with the queue's name need not exist: then no message is done
		return topics, q.Reads(ctx, group, queue)
	}
	subscriptions, err := q.Subscriptions(ctx, queue)
	for _, s := range subscriptions {
		topics = append(topics, s.Topic)
	}
	return topics, err
}

// findIn calls keep for the first limit matches in each partition of a topic.
func (q *Queues) findIn(ctx context.Context, topic string, s Search, limit int, keep func(*kgo.Record, Status)) error {
	step, cancel := context.WithTimeout(ctx, q.patience())
	defer cancel()
	in, err := q.Inspect(step, topic, s)
	if err != nil {
		return err
	}
	partitions, err := q.stored(step, in.topic)
	for i := 0; err == nil && i < len(partitions); i++ {
		err = in.scan(ctx, partitions[i], limit, keep)
	}
	return err
}

// scan calls keep for the first limit matches in a partition.
func (in *Inspector) scan(ctx context.Context, p Stored, limit int, keep func(*kgo.Record, Status)) error {
	for at := p.Start; limit > 0; {
		next, err := in.Skip(ctx, p.Partition, at)
		if err != nil || next >= p.End {
			return err
		}
		if next > at {
			at = next
			continue
		}
		var records []*kgo.Record
		if err := in.queues.followLeader(ctx, &in.topic, func(ctx context.Context) (err error) {
			records, next, err = in.queues.readFrom(ctx, in.topic, p.Partition, at)
			return err
		}); err != nil {
			return fmt.Errorf("read %s/%d: %w", in.topic.name, p.Partition, err)
		}
		for i := 0; i < len(records) && limit > 0; i++ {
			status, ok, err := in.Match(ctx, records[i])
			if err != nil {
				return err
			}
			if ok {
				keep(records[i], status)
				limit--
			}
		}
		if next <= at { // the last offsets have no records
			break
		}
		at = next
	}
	return nil
}

// detach returns a copy of a record that does not keep the rest of its fetch in memory.
func detach(r *kgo.Record) *kgo.Record {
	c := *r
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range c.Headers {
		c.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &c
}
