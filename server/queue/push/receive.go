package push

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/log"
	"balsa/protocol/rules/acquired"
	"balsa/raft"
)

// serveParcel gives pushed records to their consumer.
func (s *Service) serveParcel(_ context.Context, _ raft.NodeID, p parcel) (receipt, error) {
	s.mu.Lock()
	session := s.sessions[p.member]
	s.mu.Unlock()
	if session == nil {
		return receipt{stale: true}, nil
	}
	ranges := make([]acquired.Range, len(p.acquired))
	for i, a := range p.acquired {
		ranges[i] = acquired.Range{
			FirstOffset: int64(a.First), LastOffset: int64(a.Last), DeliveryCount: a.DeliveryCount,
		}
	}
	messages, answer := session.unpack(ranges, p.batches, p.maxPriority)

	session.Mutex.Lock()
	defer session.Mutex.Unlock()
	if p.epoch != session.epoch || session.ended {
		return receipt{stale: true}, nil
	}
	if !s.Lasted(session.epochAt, session.epochFrom) { // some leader may have given the records to others
		session.detach()
		return receipt{stale: true}, nil
	}
	session.deliver(messages, p.asked, &answer)
	answer.grant = session.grant(session.demand())
	return answer, nil
}

// unpack returns the messages in some ranges, the most urgent first. The receipt names the offsets that
// have none. unpack needs no lock.
func (s *Session) unpack(ranges []acquired.Range, batches []byte, maxPriority uint8) (messages []Message, r receipt) {
	if len(ranges) == 0 {
		return nil, r
	}
	s.service.decoding <- struct{}{}
	records, err := acquired.Decode(s.Topic.Name, s.Partition, batches)
	<-s.service.decoding
	messages = make([]Message, 0, min(len(records), maxParcelRecords))
	r.gaps = acquired.Match(ranges, records, true, func(record *kgo.Record, in *acquired.Range) {
		messages = append(messages, Message{record, Lock{
			Offset: log.Offset(record.Offset), DeliveryCount: in.DeliveryCount,
		}})
	})
	if err != nil { // only the offsets before the last readable record are known to be gaps
		known := 0
		if len(records) > 0 {
			known, _ = slices.BinarySearch(r.gaps, records[len(records)-1].Offset)
		}
		r.gaps, r.unreadable = r.gaps[:known], r.gaps[known:]
	}
	acquired.SortUrgentFirst(messages, func(m Message) int { return acquired.Urgency(m.Record, maxPriority) })
	return messages, r
}

// deliver gives messages to the consumer, and notes the result in their receipt.
func (s *Session) deliver(messages []Message, asked bool, r *receipt) {
	if asked {
		s.asking = false
	}
	taken := 0
	if !s.closing && (asked || len(messages) > 0) {
		taken = s.Consumer.Deliver(s, messages)
	}
	if s.held == nil && taken > 0 {
		s.held = map[Lock]struct{}{}
	}
	for _, m := range messages[:taken] {
		s.held[m.Lock] = struct{}{}
	}
	for _, m := range messages[taken:] {
		r.refused = append(r.refused, m.Offset)
	}
	slices.Sort(r.refused)
	r.taken = int64(taken)
	s.taken += r.taken
	if s.demand().Once {
		s.Refresh()
	}
}
