package push

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/kafkaerr"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/raft"
)

// Release 0.4 neither pushes nor knows leases. While such a node leads the partition, as in a rolling
// upgrade, the session polls it and renews short locks.
const (
	// PolledLock is the lock that release 0.4 takes for a delivery.
	PolledLock = 15 * time.Second
	pollRound  = 3 * time.Second
)

// pollOldLeader renews the session's locks, and then polls for one round. It holds s.Mutex, except while
// it waits.
func (s *Session) pollOldLeader(leader raft.NodeID) error {
	s.seen, s.asking, s.granted = nil, false, grant{} // the locks of s.seen end by themselves
	if !s.closeBy.IsZero() {
		s.finish()
		return nil
	}
	s.signalAttached()
	ctx, cancel := context.WithTimeout(s.service.life, pollRound)
	defer cancel()
	receipts := make([]queue.Receipt, 0, len(s.held))
	for l := range s.held {
		receipts = append(receipts, s.Receipt(l))
	}
	s.unlocked(func() { s.Queues.Settle(ctx, queue.Renew, PolledLock, receipts...) }) // a lost lock fails its ack
	for closing := s.closing; ctx.Err() == nil && s.closing == closing && (!closing || len(s.held) > 0); {
		if d := s.demand(); d.Messages > 0 {
			if err := s.poll(ctx, leader, d); err != nil {
				return err
			}
			continue
		}
		s.signalAttached()
		s.unlocked(func() {
			select {
			case <-s.kicked:
			case <-ctx.Done():
			}
		})
	}
	return nil
}

// poll fetches once, and waits for records until the end of the round at most.
func (s *Session) poll(round context.Context, leader raft.NodeID, d Demand) (err error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareAcquireMode = &s.Group, &s.member, 1
	req.MinBytes, req.MaxBytes, req.MaxRecords = 1, maxParcelBytes, int32(min(d.Messages, maxParcelRecords))
	if end, _ := round.Deadline(); !d.Once {
		req.MaxWaitMillis = timers.WaitMillis(max(time.Until(end), 0))
	}
	protocol.SetMillisTag(&req.UnknownTags, protocol.TagVisibility, PolledLock)
	req.Topics = []kmsg.ShareFetchRequestTopic{{
		TopicID: s.Topic.ID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: s.Partition}},
	}}
	ctx, cancel := context.WithTimeout(s.service.life, 2*pollRound)
	defer cancel()
	s.interrupt = cancel
	var messages []Message
	var r receipt
	s.unlocked(func() { messages, r, err = s.fetch(ctx, leader, req) })
	if s.interrupt = nil; err != nil {
		return err
	}
	if len(messages) > 0 || d.Once {
		s.deliver(messages, d.Once, &r)
	}
	s.unlocked(func() {
		for kind, offsets := range map[queue.Kind][]int64{queue.Return: r.refused, queue.Gap: r.gaps} {
			receipts := make([]queue.Receipt, len(offsets))
			for i, offset := range offsets {
				receipts[i] = s.Receipt(Lock{Offset: log.Offset(offset)})
			}
			s.Queues.Settle(s.service.life, kind, 0, receipts...) // after an error their locks end
		}
	})
	return nil
}

func (s *Session) fetch(ctx context.Context, leader raft.NodeID, req kmsg.Request) ([]Message, receipt, error) {
	answer, err := s.Broker(leader).Request(ctx, req)
	if err != nil {
		return nil, receipt{}, err
	}
	resp := answer.(*kmsg.ShareFetchResponse)
	if err := kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage); err != nil || len(resp.Topics) == 0 {
		return nil, receipt{}, err
	}
	if len(resp.Topics[0].Partitions) != 1 {
		return nil, receipt{}, fmt.Errorf("node %d answers for other partitions than it was asked for", leader)
	}
	p := &resp.Topics[0].Partitions[0]
	if err = kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage); errors.Is(err, kerr.UnknownTopicOrPartition) {
		err = kerr.GroupIDNotFound // Kafka's word for a group without a state on the partition
	}
	maxPriority, _ := protocol.CountTag(&p.UnknownTags, protocol.TagMaxPriority)
	messages, r := s.unpack(p.AcquiredRecords, p.Records, uint8(maxPriority))
	return messages, r, err
}
