package delivery

import (
	"slices"
	"time"

	"balsa/log"
	"balsa/server/queue/share"
)

// The members in this file hold their records under a lease, which the caller keeps. The end of a
// lock only matters if no leader knows of that lease.

// Lock names one delivery of a record.
type Lock struct {
	Offset        log.Offset
	DeliveryCount int16
}

// Holding is the view that a member has of its records.
type Holding struct {
	Held []Lock // it will acknowledge these
	Seen []Lock // a client has had these, but their acknowledgement has failed
}

// Reconcile makes the locks of a member match its own view. It releases the records in Seen.
// Records in neither list go back to the queue as if they were never delivered. lost are the records in Held
// that are no longer the member's, and may be delivered again. Errors are those of Acknowledge.
func (e *Engine) Reconcile(group, member string, h Holding) (lost []Lock, _ *Decision, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err == nil && s.config.Limits != nil { // a refund needs the keys of the returned records
		e.mu.Unlock()
		e.indexNow(group, indexScope{inFlight: true}, newRequestBudget())
		e.mu.Lock()
		s, err = e.update(group)
	}
	if err != nil {
		return nil, nil, err
	}
	known := make(map[Lock]share.AckType, len(h.Held)+len(h.Seen))
	for _, l := range h.Seen {
		known[l] = share.Release
	}
	for _, l := range h.Held {
		known[l] = share.Renew
		r := s.leader.At(l.Offset)
		another := r.Member != member || r.DeliveryCount != l.DeliveryCount
		if r.State == share.Available || r.State == share.Acquired && another {
			lost = append(lost, l)
		}
	}
	var acks []share.Ack
	for r := range s.leader.HeldBy(member) {
		for offset := r.First; offset <= r.Last; offset++ {
			kind, ok := known[Lock{offset, r.DeliveryCount}]
			if !ok {
				kind = share.Return
			}
			if kind != share.Renew {
				acks = share.AppendAck(acks, offset, kind)
			}
		}
	}
	d, err := e.acknowledgeAll(s, member, acks, 0)
	if err == nil && len(h.Seen) > 0 {
		// The failed acknowledgements may still be in flight. If they are lost, the member must name their
		// records again, or the next leader would take them for undelivered.
		d = s.decisionsInFlight()
	}
	e.wakeNextFetch(s)
	return lost, d, err
}

// acknowledgeAll proposes acknowledgements in as many entries as they need. The caller holds e.mu.
func (e *Engine) acknowledgeAll(
	s *sharePartition, member string, all []share.Ack, lock time.Duration,
) (*Decision, error) {
	d, policy := &Decision{}, s.policy
	policy.Renew = true // the setting is about clients
	for acks := range slices.Chunk(all, share.MaxChangeRuns) {
		change, err := s.acknowledge(share.AcknowledgeArgs{
			Member: member, Now: e.Now().UnixMilli(), Policy: policy, Acks: acks, LockMs: clampLock(lock),
		})
		if err != nil {
			return nil, err
		}
		if p := e.propose(s, change); p != nil {
			d.proposals = append(d.proposals, p)
		}
	}
	return d, nil
}

// Extend gives the records of some members a new lock, if a quarter of their lock has passed. It
// does not wait.
func (e *Engine) Extend(group string, members []string, lock time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.partitions[group]; s == nil || s.leader != nil && s.leader.Counts().Acquired == 0 {
		return
	}
	s, err := e.update(group)
	if err != nil {
		return
	}
	due, renew := e.Now().Add(lock*3/4).UnixMilli(), []share.AckType{share.Renew}
	for _, member := range members {
		var acks []share.Ack
		for r := range s.leader.HeldBy(member) {
			if r.Until < due {
				acks = append(acks, share.Ack{First: r.First, Last: r.Last, Types: renew})
			}
		}
		_, _ = e.acknowledgeAll(s, member, acks, lock) // the next call tries again
	}
}

// Holds says whether a member holds some record, by the leader's decisions so far.
func (e *Engine) Holds(group, member string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.partitions[group]; s != nil && s.leader != nil {
		for range s.leader.HeldBy(member) {
			return true
		}
	}
	return false
}

// ReleaseHolders releases the records of each member for which ended returns true, in all groups. ended
// must not call the Engine. ReleaseHolders does not wait, and does nothing unless this replica leads.
func (e *Engine) ReleaseHolders(ended func(group, member string) bool) {
	for _, group := range e.replicated.withLocks() {
		e.releaseHoldersOf(group, ended)
	}
}

func (e *Engine) releaseHoldersOf(group string, ended func(group, member string) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil {
		return
	}
	for _, member := range s.leader.Holders() {
		if ended(group, member) {
			e.releaseMember(s, member)
		}
	}
}

// withLocks returns the groups that have acquired records, sorted.
func (r *replicatedState) withLocks() (groups []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for group, s := range r.groups {
		if s.Counts().Acquired > 0 {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}
