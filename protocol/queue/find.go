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

	"balsa/protocol/kafkaerr"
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
	noGroup, err := q.lacksOwnGroup(ctx, queue, s)
	if err != nil {
		return nil, err
	}
	statuses := map[*kgo.Record]Status{}
	err = q.findEach(ctx, queue, s, limit, func(r *kgo.Record, status Status) { statuses[detach(r)] = status })
	if err != nil {
		return nil, err
	}
	records := slices.Collect(maps.Keys(statuses))
	sortByAge(records)
	found := make([]Found, min(limit, len(records)))
	for i := range found {
		found[i] = Found{records[i], statuses[records[i]]}
		if noGroup {
			found[i].State, found[i].Deliveries = UnknownState, -1
		}
	}
	return found, nil
}

// lacksOwnGroup says whether a search is for the group with the queue's name, while the queue has
// only other groups. The stored messages then have no one state, so a search by state fails.
func (q *Queues) lacksOwnGroup(ctx context.Context, queue string, s Search) (bool, error) {
	if s.Group != queue {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
	defer cancel()
	err := q.Reads(ctx, queue, queue)
	if missing, ok := errors.AsType[*GroupError](err); ok && (s.State == "" || len(missing.Groups) == 0) {
		return len(missing.Groups) > 0, nil
	}
	return false, err
}

// FindIDs returns the ids of all messages in a queue that a search chooses, for Cancel. subscribed
// are the matches in topics that the queue subscribes to, which cannot be cancelled for it alone.
// Without a Group it searches for each group that the client may describe. Errors are those of Find.
func (q *Queues) FindIDs(ctx context.Context, queue string, s Search) (ids, subscribed []ID, _ error) {
	groups, err := q.groupsOf(ctx, queue, s.Group)
	keep := func(r *kgo.Record, _ Status) {
		if r.Topic == queue {
			ids = append(ids, IDOf(r))
		} else {
			subscribed = append(subscribed, IDOf(r))
		}
	}
	for i := 0; err == nil && i < len(groups); i++ {
		s.Group = groups[i]
		err = q.findEach(ctx, queue, s, math.MaxInt, keep)
	}
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(ids, func(a, b ID) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return slices.Compact(ids), subscribed, nil
}

// findEach calls findIn for all topics of a queue. It skips subscribed topics that are deleted, or
// that the client may not read.
func (q *Queues) findEach(ctx context.Context, queue string, s Search, limit int, keep keeper) error {
	topics, err := q.topicsFor(ctx, queue, s.Group)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		err := q.findIn(ctx, topic, s, limit, keep)
		_, deleted := errors.AsType[*NotFoundError](err)
		switch subscribed := topic != queue; {
		case subscribed && deleted:
		case subscribed && kafkaerr.IsDenied(err):
			if s.OnDenied != nil {
				s.OnDenied(topic)
			}
		case err != nil:
			return err
		}
	}
	return nil
}

// keeper takes a match of a search.
type keeper func(*kgo.Record, Status)

// topicsFor returns the topics in which a group has messages of a queue, the queue's own first.
func (q *Queues) topicsFor(ctx context.Context, queue, group string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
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
func (q *Queues) findIn(ctx context.Context, topic string, s Search, limit int, keep keeper) error {
	step, cancel := context.WithTimeout(ctx, q.timeout())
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
func (in *Inspector) scan(ctx context.Context, p Stored, limit int, keep keeper) error {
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
