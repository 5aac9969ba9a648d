package delivery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// AcknowledgeArgs are the arguments of Engine.Acknowledge.
type AcknowledgeArgs struct {
	Group, Member string
	Acks          []share.Ack
	Lock          time.Duration // the new lock of renewed records; 0: the group's share.record.lock.duration.ms
	Delay         time.Duration // the delay before released records are available again; 0: none
	// Keep allows the Engine to keep the decision for a few milliseconds and to propose it together
	// with others (deferChange). Set it if no client waits for the result yet.
	Keep bool
	// Unawaited is Keep for a member that does not wait at all, and repeats its acknowledgements if
	// Decision.Outcome reports a failure. The decision is kept for up to maxUnawaited.
	Unawaited bool
	// Cancel makes this a call of Engine.Cancel for the first offset in Acks.
	Cancel bool
	// Purge discards all waiting records in place of Acks: see Decision.Purged.
	Purge bool
	// Error says why the member releases or rejects the records; empty: it does not say.
	Error string
	// Running lets Cancel take a record in flight, which then gets no further delivery.
	Running bool
	// Promote ends the delay of the first offset in Acks.
	Promote bool
	// KeepReceipt is that of share.AcknowledgeArgs.
	KeepReceipt bool
}

// Acknowledge applies a member's acknowledgements of records that it acquired: all of them, or none
// and it returns an error.
//
// Errors: INVALID_RECORD_STATE if the member does not hold one of the records, or no longer does;
// INVALID_REQUEST for malformed acknowledgements; NOT_LEADER_OR_FOLLOWER, GROUP_ID_NOT_FOUND,
// KAFKA_STORAGE_ERROR.
func (e *Engine) Acknowledge(a AcknowledgeArgs) (*Decision, error) {
	if a.Purge {
		return e.purge(a.Group)
	}
	if (a.Cancel || a.Promote) && len(a.Acks) > 0 {
		return e.changeRecord(&a, a.Acks[0].First)
	}
	if slices.ContainsFunc(a.Acks, returns) {
		e.indexNow(a.Group, indexScope{inFlight: true}, newRequestBudget()) // a refund needs their keys
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(a.Group)
	if err != nil {
		return nil, err
	}
	change, err := s.acknowledge(share.AcknowledgeArgs{
		Member: a.Member, Now: e.Now().UnixMilli(), Policy: s.policy, Acks: a.Acks,
		LockMs: clampLock(a.Lock), DelayMs: clampLock(a.Delay), KeepReceipt: a.KeepReceipt,
	})
	switch {
	case errors.Is(err, queueing.ErrSpent):
		return nil, kafkaerr.ReceiptSpent.Mark(fmt.Errorf("%w: %w", kerr.InvalidRecordState, err))
	case errors.Is(err, share.ErrInvalidRecordState):
		return nil, fmt.Errorf("%w: %w", kerr.InvalidRecordState, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", kerr.InvalidRequest, err)
	}
	delete(s.inherited, a.Member)
	e.activity.noteRequest(a.Member)
	if change.Empty() {
		// The member repeats its acknowledgements. The first ones may still be in flight, and fail.
		return s.decisionsInFlight(), nil
	}
	if a.Error != "" {
		e.keepError(s, change.Runs, a.Error)
	}
	d := &Decision{}
	switch {
	case a.Unawaited:
		d.deferred = e.deferChange(s, change, maxUnawaited)
		e.followUp(s)
	case a.Keep:
		d.deferred = e.deferChange(s, change, maxDefer)
		e.followUp(s)
	default:
		d.proposals = []Proposal{e.propose(s, change)}
	}
	e.wakeNextFetch(s) // for released records, and for those that waited for a key or a lock
	return d, nil
}

func returns(ack share.Ack) bool { return slices.Contains(ack.Types, share.Return) }

// acknowledge is share.Leader.Acknowledge. A delivery that is returned costs its key neither rate
// nor turn. The caller holds Engine.mu.
func (s *sharePartition) acknowledge(args share.AcknowledgeArgs) (share.Change, error) {
	unseen := s.leader.Returned(args.Acks)
	change, err := s.leader.Acknowledge(args)
	if err == nil && len(unseen) > 0 {
		change, _ = change.Then(s.index.Refund(unseen, args.Now))
	}
	return change, err
}

// Release releases all records that a member holds, because its session has ended. A member whose
// id begins with queueing.DetachedPrefix keeps them until their locks end. Release does not wait: if
// the proposal fails, the records are released when their locks end.
func (e *Engine) Release(group, member string) {
	if share.Detached(member) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil {
		return
	}
	e.releaseMember(s, member)
}

// releaseMember releases all records of a member. The caller holds e.mu.
func (e *Engine) releaseMember(s *sharePartition, member string) {
	e.proposeAll(s, func() share.Change { return s.leader.ReleaseMember(member, s.policy) })
	e.wakeNextFetch(s)
}

// Return makes the records of a delivery available again, as if they had not been delivered: their
// client is gone. Records that the member has acquired again since, in another session, stay with
// it. Return does not wait.
func (e *Engine) Return(group, member string, d *Delivery) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil {
		return // the locks end by themselves
	}
	var acks []share.Ack
	for _, r := range d.records.Acquired {
		if s.leader.Delivered(r) {
			acks = append(acks, share.Ack{First: r.First, Last: r.Last, Types: []share.AckType{share.Return}})
		}
	}
	if len(acks) == 0 {
		return
	}
	change, err := s.acknowledge(share.AcknowledgeArgs{Member: member, Now: e.Now().UnixMilli(), Policy: s.policy, Acks: acks})
	if err == nil {
		e.propose(s, change)
		e.wakeNextFetch(s)
	}
}

// maxLock is the longest lock, and the longest delay of a released record.
const maxLock = 12 * time.Hour

// clampLock returns a lock or delay that a client asked for, in ms, between 0 and maxLock.
func clampLock(d time.Duration) int64 { return min(max(d, 0), maxLock).Milliseconds() }
