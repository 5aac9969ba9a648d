package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/coordinator/offsets"
)

const (
	// maxInFlight bounds the entries that are proposed and not yet committed. Writes that wait for
	// a place share the next entry, which costs the disk less than many small ones.
	maxInFlight = 8
	// maxEntryBytes bounds an entry of several writes. A larger write gets an entry of its own.
	maxEntryBytes = 1 << 20
	// retryTerm is the pause before a new term after a refused proposal, if the node still leads
	// the Raft group.
	retryTerm = 100 * time.Millisecond
)

// proposedEntry is an entry whose outcome is not known yet, with the writes in it.
type proposedEntry struct {
	proposal Proposal
	entry    batch.Batch // nil for barriers alone
	epoch    log.Epoch   // in which its records were decided
	writes   []queuedWrite
}

// run proposes queued writes, reports their outcomes in order, and fires the leaders' timers. No
// other goroutine proposes records, so they are stored in the order of the queue.
func (s *shard) run() {
	defer close(s.done)
	timer := time.NewTimer(0)
	defer timer.Stop()
	var pending []proposedEntry
	for {
		pending = s.propose(pending)
		timer.Reset(s.untilWake())
		var finished <-chan struct{}
		if len(pending) > 0 {
			finished = pending[0].proposal.Done()
		}
		select {
		case <-finished:
			s.finish(pending[0])
			pending = pending[1:]
			s.setPendingEntries(len(pending))
		case <-s.wake:
		case <-timer.C:
		case <-s.stop:
			s.abandon(pending)
			return
		}
		s.fireTimers()
	}
}

// propose moves writes from the queue into new entries, until maxInFlight entries are pending.
func (s *shard) propose(pending []proposedEntry) []proposedEntry {
	for {
		s.mu.Lock()
		if len(s.queue) == 0 {
			s.mu.Unlock()
			return pending
		}
		writes, values := s.take(len(pending) >= maxInFlight)
		reserve := offsets.Reserve(values, s.state.group)
		g, epoch := s.group, log.Epoch(s.epoch)
		s.mu.Unlock()
		switch {
		case len(writes) == 0:
			return pending
		case len(values) > 0:
			entry := buildEntry(epoch, values, time.Now(), reserve)
			pending = append(pending, proposedEntry{g.Propose(batch.KindData, entry), entry, epoch, writes})
			s.setPendingEntries(len(pending))
		case len(pending) > 0:
			// Only barriers are left. They are done when the entry before them is.
			last := &pending[len(pending)-1]
			last.writes = append(last.writes, writes...)
		default:
			s.finish(proposedEntry{proposal: finishedProposal{}, writes: writes})
		}
	}
}

// take removes the writes of the next entry from the queue. If no further entry may be proposed, it
// takes only barriers, which need none.
func (s *shard) take(full bool) (writes []queuedWrite, values [][]byte) {
	n, size := 0, 0
	for ; n < len(s.queue); n++ {
		w := &s.queue[n]
		if full && len(w.Records) > 0 {
			break
		}
		bytes := 0
		for _, r := range w.Records {
			bytes += len(r)
		}
		if size > 0 && size+bytes > maxEntryBytes {
			break
		}
		size += bytes
		values = append(values, w.Records...)
	}
	writes = append(writes, s.queue[:n]...)
	rest := s.queue[n:]
	if len(rest) == 0 {
		rest = nil
	}
	s.queue = rest
	return writes, values
}

// finish reports an entry's outcome to its writes.
func (s *shard) finish(e proposedEntry) {
	err := e.outcome()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	lost := false
	for _, w := range e.writes {
		w.Done(now, errorCode(err))
		lost = lost || err != nil && !w.OffsetsOnly && w.leader == s.leader
	}
	if s.leader == nil {
		return
	}
	if !lost {
		s.collectWork()
		return
	}
	// The group.Leader's memory is ahead of the stored state, so it is replaced by a new one. That
	// can happen in this epoch if the entry was certainly not written, else only in a later one.
	s.logger.Warn("coordinator shard could not write", "epoch", s.epoch, "err", err)
	if errors.Is(err, raft.ErrLeadershipLost) || errors.Is(err, raft.ErrClosed) {
		s.abandonedEpoch = s.epoch
	}
	s.retryAt = now.Add(retryTerm) // a new term may write at once, and fail again
	s.stepDown()
}

// outcome waits for the proposal. It returns nil if the entry was committed and counts.
func (e *proposedEntry) outcome() error {
	if err := e.proposal.Wait(context.Background()); err != nil {
		return err
	}
	if e.entry != nil && e.entry.Header().Epoch != e.epoch {
		return errVoid
	}
	return nil
}

// fireTimers fires the leaders' timers, or begins the term that had to wait.
func (s *shard) fireTimers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		// A refused proposal may leave the leadership as it was. Then LeadershipChanged is not
		// called.
		if s.mayBeginAgain() && !time.Now().Before(s.retryAt) {
			s.leadership = s.group.Leadership()
			s.followLeadership(time.Now())
		}
		return
	}
	s.leader.Expire(time.Now())
	s.txn.Expire(time.Now())
	s.collectWork()
}

// mayBeginAgain reports whether a term ended because of a refused proposal, while this node still
// leads the Raft group.
func (s *shard) mayBeginAgain() bool {
	return s.leader == nil && s.leads() && s.pendingEntries == 0 && int64(s.leadership.Epoch) != s.abandonedEpoch
}

func (s *shard) setPendingEntries(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pendingEntries = n
}

// untilWake returns how long the run loop may sleep, and sets wakeAt accordingly.
func (s *shard) untilWake() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	switch {
	case s.leader != nil:
		s.wakeAt = s.nextDeadline()
	case s.mayBeginAgain():
		s.wakeAt = s.retryAt
	default:
		s.wakeAt = now.Add(time.Hour)
	}
	return max(s.wakeAt.Sub(now), 0)
}

// abandon answers the writes of pending entries when the shard is closed.
func (s *shard) abandon(pending []proposedEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range pending {
		for _, w := range e.writes {
			w.Done(time.Now(), kerr.NotCoordinator)
		}
	}
}

// finishedProposal stands for the entry of barriers with no entry before them.
type finishedProposal struct{}

func (finishedProposal) Done() <-chan struct{}      { return nil }
func (finishedProposal) Wait(context.Context) error { return nil }

// errorCode returns the code for a failed proposal: the client has to look for the coordinator
// again.
func errorCode(err error) *kerr.Error {
	if err == nil {
		return nil
	}
	return kerr.NotCoordinator
}
