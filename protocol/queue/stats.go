package queue

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

// Stats are the numbers of a queue for one of its groups. Those of the group with the queue's name
// include the queue's subscriptions. An unknown number is -1.
type Stats struct {
	Queue           string           `json:"queue"`
	Group           string           `json:"group"`
	Waiting         int64            `json:"waiting"`
	InFlight        int64            `json:"in_flight"` // received and not acknowledged
	Delayed         int64            `json:"delayed"`
	DeadLetters     int64            `json:"dead_letters"` // of all groups of the queue, in DeadLetterTopic
	DeadLetterTopic string           `json:"dead_letter_topic,omitempty"`
	OldestSeconds   float64          `json:"oldest_seconds"` // how long the oldest message that is not done has been due; -1: there is none
	Partitions      []PartitionStats `json:"partitions"`
	// DeadLettering counts messages that were given up, and whose dead letters are not written yet.
	DeadLettering int64 `json:"dead_lettering,omitzero"`
	// InFlightLimit is the group's ConfigMaxInFlight, if a partition has reached it. Otherwise it is 0.
	InFlightLimit int64 `json:"in_flight_limit,omitzero"`
	// High and Low count the waiting messages with these priorities.
	High int64 `json:"high,omitzero"`
	Low  int64 `json:"low,omitzero"`
	// Held is nil unless waiting messages are held back by their keys.
	Held *Held `json:"held,omitzero"`
	// Paused means that the group gets no messages until Resume.
	Paused bool `json:"paused,omitzero"`
	// Reserved means that waiting messages go only to an exclusive or single active consumer of AMQP.
	Reserved bool `json:"reserved,omitzero"`
	// Misplaced is nil unless producers have lately sent messages to the wrong partitions.
	Misplaced *protocol.Misplaced `json:"misplaced,omitzero"`
	// Full is the queue's overflow mode, such as reject-publish, if a partition is at the limit of length.
	Full string `json:"full,omitempty"`
	// HoldsDeadLetters means that this is the dead-letter queue of another.
	HoldsDeadLetters bool `json:"holds_dead_letters,omitzero"`
}

// PartitionStats are the numbers of one partition.
type PartitionStats struct {
	Topic         string `json:"topic,omitempty"` // of a subscription; empty: that of the queue
	Partition     int32  `json:"partition"`
	Start         int64  `json:"start_offset"`
	Lag           int64  `json:"lag"`
	InFlight      int64  `json:"in_flight"`
	Delayed       int64  `json:"delayed"`
	DeadLettering int64  `json:"dead_lettering"`
}

// Stats returns the numbers of these queues, or of all if none is named, in the order of their names
// and those of their groups. If the client may see no group of a queue, the numbers are unknown.
func (q *Queues) Stats(ctx context.Context, queues ...string) ([]Stats, error) {
	named, everything := queues, len(queues) == 0
	if everything {
		var err error
		if queues, err = q.Names(ctx); err != nil {
			return nil, err
		}
	}
	topo, err := q.topology(ctx, named...)
	if err != nil {
		return nil, err
	}
	topics, err := q.topics(ctx, queues...)
	if _, deleted := errors.AsType[*NotFoundError](err); err != nil && !(everything && deleted) {
		return nil, err
	}
	stats := []Stats{}
	letters := newLetterCounts(q, topo)
	for _, queue := range queues {
		t, ok := topics[queue]
		if !ok { // deleted meanwhile
			continue
		}
		readers := topo.groups.of(queue)
		if len(readers) == 0 {
			if _, err := q.describe(ctx, false, []string{queue}); kafkaerr.IsDenied(err) {
				stats = append(stats, unknownStats(queue))
			}
		}
		for _, group := range readers {
			s := countStates(q.withNew(ctx, t, topo.groups[group][queue]))
			s.Queue, s.Group, s.DeadLetters, s.OldestSeconds = queue, group, -1, -1
			s.Paused, s.HoldsDeadLetters = topo.groups[group].paused(queue), len(letters.senders[queue]) > 0
			if topics := topo.letterTopics(group); len(topics) > 0 {
				s.DeadLetterTopic, s.DeadLetters = letters.sum(ctx, queue, topics)
			}
			if oldest, ok := q.oldest(ctx, t, s.Partitions); ok {
				s.OldestSeconds = time.Since(oldest).Seconds()
			}
			if group == queue {
				q.addSubscriptions(ctx, &s, topo.subscribed[queue], topo.groups[group])
			}
			q.addHoldUps(ctx, &s)
			q.addReports(ctx, &s)
			stats = append(stats, s)
		}
	}
	return stats, nil
}

// addHoldUps adds the numbers that explain why messages are held up.
func (q *Queues) addHoldUps(ctx context.Context, s *Stats) {
	most := int64(0) // in flight, of the partitions with waiting messages
	for _, p := range s.Partitions {
		s.DeadLettering += max(p.DeadLettering, 0)
		if p.Lag > p.InFlight+p.Delayed {
			most = max(most, p.InFlight)
		}
	}
	if most == 0 {
		return
	}
	// After an error there are no resources. The client may lack the right to see them.
	resources, _ := q.describeConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, []string{s.Group}, []string{ConfigMaxInFlight})
	for _, r := range resources {
		for _, c := range r.Configs {
			// Brokers show the default of queues only for a group with the name of one.
			if c.Name != ConfigMaxInFlight || c.Value == nil || c.Source == kmsg.ConfigSourceDefaultConfig && s.Group != s.Queue {
				continue
			}
			if limit, err := strconv.ParseInt(*c.Value, 10, 64); err == nil && most >= limit {
				s.InFlightLimit = limit
			}
		}
	}
}

// unknownStats returns the numbers of a queue for a client that may not describe its group.
func unknownStats(queue string) Stats {
	return Stats{
		Queue: queue, Group: queue, Waiting: -1, InFlight: -1, Delayed: -1, DeadLetters: -1, OldestSeconds: -1, Partitions: []PartitionStats{},
	}
}

// addSubscriptions adds the numbers of the topics that a queue subscribes to.
func (q *Queues) addSubscriptions(ctx context.Context, s *Stats, topics []string, states States) {
	found, _ := q.visibleTopics(ctx, topics...)
	for _, name := range topics {
		t, ok := found[name]
		if !ok {
			continue
		}
		more := countStates(states[name])
		if oldest, ok := q.oldest(ctx, t, more.Partitions); ok {
			s.OldestSeconds = max(s.OldestSeconds, time.Since(oldest).Seconds())
		}
		s.Waiting = queueing.AddLag(s.Waiting, more.Waiting)
		s.InFlight = queueing.AddLag(s.InFlight, more.InFlight)
		s.Delayed = queueing.AddLag(s.Delayed, more.Delayed)
		for _, p := range more.Partitions {
			p.Topic = name
			s.Partitions = append(s.Partitions, p)
		}
	}
}

// withNew adds partitions that the group does not read yet, because no member was there since they
// were added. The next member gets all of their messages.
func (q *Queues) withNew(ctx context.Context, t topic, states map[int32]State) map[int32]State {
	if len(states) >= len(t.partitions) {
		return states
	}
	all := maps.Clone(states)
	for i := range t.partitions {
		if _, ok := all[t.partitions[i].Partition]; !ok {
			all[t.partitions[i].Partition] = State{Start: -1, Lag: -1} // unknown, unless its leader answers
		}
	}
	stored, _ := q.stored(ctx, t)
	for _, p := range stored {
		if _, ok := states[p.Partition]; !ok {
			all[p.Partition] = State{Start: p.Start, Lag: p.Messages}
		}
	}
	return all
}

// countStates adds up the partitions of a group. If a number is unknown for one partition, the sum
// is unknown.
func countStates(states map[int32]State) Stats {
	s := Stats{Partitions: []PartitionStats{}}
	lag := int64(0)
	for _, partition := range slices.Sorted(maps.Keys(states)) {
		state := states[partition]
		s.Partitions = append(s.Partitions, PartitionStats{
			Partition: partition, Start: state.Start, Lag: state.Lag, InFlight: state.InFlight, Delayed: state.Delayed, DeadLettering: state.DeadLettering,
		})
		lag = queueing.AddLag(lag, state.Lag)
		s.InFlight = queueing.AddLag(s.InFlight, state.InFlight)
		s.Delayed = queueing.AddLag(s.Delayed, state.Delayed)
	}
	if s.Waiting = lag; lag >= 0 {
		s.Waiting = max(0, lag-max(0, s.InFlight)-max(0, s.Delayed))
	}
	return s
}

// oldest returns when the broker stored the oldest message that is not done for a group.
func (q *Queues) oldest(ctx context.Context, t topic, partitions []PartitionStats) (at time.Time, found bool) {
	for _, p := range partitions {
		if p.Lag <= 0 {
			continue
		}
		if sent, ok := q.storedAt(ctx, t, p.Partition, p.Start); ok && (!found || sent.Before(at)) {
			at, found = sent, true
		}
	}
	return at, found
}

// storedAt returns when the broker stored the first record at or after an offset. In a queue that is
// the batch's largest timestamp: the broker writes it, so it does not depend on the sender's clock.
// storedAt returns false after an error, because the time is only for display.
func (q *Queues) storedAt(ctx context.Context, t topic, partition int32, offset int64) (time.Time, bool) {
	p, err := q.fetch(ctx, t, partition, offset, 1) // one batch
	if err != nil {
		return time.Time{}, false
	}
	h, err := batch.ParseHeader(p.RecordBatches)
	if err != nil || h.MaxTimestamp < 0 {
		return time.Time{}, false
	}
	return time.UnixMilli(h.MaxTimestamp), true
}

// fetch reads records of a partition with an ordinary fetch, which locks nothing. The response has
// at least one batch, if there is one, and up to maxBytes.
func (q *Queues) fetch(ctx context.Context, t topic, partition int32, offset int64, maxBytes int32) (*kmsg.FetchResponseTopicPartition, error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MaxBytes, req.SessionEpoch = -1, maxBytes, -1 // no session
	from := kmsg.NewFetchRequestTopic()
	from.Topic, from.TopicID = t.name, t.id
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, maxBytes
	from.Partitions = append(from.Partitions, p)
	req.Topics = append(req.Topics, from)
	leader := t.leader(partition)
	if leader < 0 {
		return nil, &LeaderError{t.name, partition}
	}
	resp, err := request[*kmsg.FetchResponse](ctx, q.broker(leader), req)
	switch {
	case err != nil:
		return nil, err
	case resp.ErrorCode != 0:
		return nil, kafkaerr.FromCode(resp.ErrorCode, nil)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return nil, &LeaderError{t.name, partition}
	}
	answer := &resp.Topics[0].Partitions[0]
	return answer, kafkaerr.FromCode(answer.ErrorCode, nil)
}
