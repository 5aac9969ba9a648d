package delivery

import (
	"context"
	"slices"
	"time"

	"balsa/server/queue/share"
)

// Decision is a decision about records that may not be committed yet.
type Decision struct {
	proposals []Proposal
	deferred  *deferredDecisions // a part that was not proposed yet; nil: none
	purged    int64
}

// Purged returns the number of records that AcknowledgeArgs.Purge has discarded.
func (d *Decision) Purged() int64 { return d.purged }

// Wait returns nil when the decision is committed. Errors: NOT_LEADER_OR_FOLLOWER,
// KAFKA_STORAGE_ERROR, or REQUEST_TIMED_OUT if ctx ends first.
func (d *Decision) Wait(ctx context.Context) error {
	proposals := d.proposals
	if d.deferred != nil {
		proposals = append(proposals, d.deferred.propose())
	}
	for _, p := range proposals {
		if err := p.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Outcome says whether the decision has settled, and whether it has failed. Unlike Wait, it does not
// hasten the proposal.
func (d *Decision) Outcome() (settled, failed bool) {
	proposals := d.proposals
	if d.deferred != nil {
		d.deferred.engine.mu.Lock()
		p := d.deferred.proposal
		d.deferred.engine.mu.Unlock()
		if p == nil {
			return false, false
		}
		proposals = append(slices.Clip(proposals), p)
	}
	settled = !slices.ContainsFunc(proposals, func(p Proposal) bool { return !p.Settled() })
	return settled, slices.ContainsFunc(proposals, Proposal.Failed)
}

// Proposed returns the decisions about a group that are on their way into the log, without the deferred ones.
func (e *Engine) Proposed(group string) *Decision {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.partitions[group]; s != nil {
		return &Decision{proposals: slices.Clone(s.inFlight)}
	}
	return &Decision{}
}

// decisionsInFlight returns the decisions of s that may not be committed yet. The caller holds
// e.mu.
func (s *sharePartition) decisionsInFlight() *Decision {
	return &Decision{proposals: slices.Clone(s.inFlight), deferred: s.deferred}
}

// proposeEntry proposes an entry about s. The caller has held e.mu since it decided.
func (e *Engine) proposeEntry(s *sharePartition, decided *entry) Proposal {
	p := e.Log.Propose(e.term.Epoch, decided.encode())
	s.inFlight = append(s.inFlight, p)
	return p
}

// propose proposes a change that s.leader has made, and calls followUp. It returns nil if the
// change is empty. The caller has held e.mu since the change.
func (e *Engine) propose(s *sharePartition, c share.Change) Proposal {
	var p Proposal
	if !c.Empty() {
		e.follow(s, c)
		p = e.proposeWithDeferred(s, c)
	}
	e.followUp(s)
	return p
}

// follow applies a change to the index, the census and the workers' errors. The caller holds e.mu.
func (e *Engine) follow(s *sharePartition, c share.Change) {
	s.index.Follow(c, e.Now().UnixMilli())
	s.census.follow(c)
	s.errors.follow(c, s.leader.Start())
}

// followUp sets the timer and starts to write dead letters, after a change of s.leader. The caller
// holds e.mu.
func (e *Engine) followUp(s *sharePartition) {
	e.setTimer(s)
	e.startDeadLetters(s)
}

// proposeAll calls decide and proposes the change, until the change is empty. One change has a
// limited size, so it may take several. proposeAll returns false if there was none. The caller
// holds e.mu.
func (e *Engine) proposeAll(s *sharePartition, decide func() share.Change) bool {
	found := false
	for {
		c := decide()
		e.propose(s, c)
		if c.Empty() {
			return found
		}
		found = true
	}
}

// deferredDecisions are decisions that no client waits for yet. They are proposed in one entry with
// the next decision, but only a short time later. So the acknowledgements in a fetch share an entry
// with the records that the fetch acquires.
type deferredDecisions struct {
	engine   *Engine
	of       *sharePartition
	change   share.Change
	timer    *time.Timer
	delay    time.Duration // of the timer
	proposal Proposal      // nil until they are proposed; guarded by Engine.mu
}

const (
	// maxDefer is the longest time for which an acknowledgement is deferred.
	maxDefer = 5 * time.Millisecond
	// maxUnawaited replaces it if nobody waits for the commit. The acknowledgement is in effect meanwhile.
	maxUnawaited = 100 * time.Millisecond
	// maxDeferredRuns bounds the runs of records in deferredDecisions.
	maxDeferredRuns = 1000
)

// deferChange adds a change that s.leader has made to the deferred decisions. They are proposed after
// the delay at the latest. The caller has held e.mu since the change.
func (e *Engine) deferChange(s *sharePartition, c share.Change, delay time.Duration) *deferredDecisions {
	e.follow(s, c)
	if d := s.deferred; d != nil {
		if both, ok := d.change.Then(c); ok && len(both.Runs) <= maxDeferredRuns {
			if d.change = both; delay < d.delay {
				d.delay = delay
				d.timer.Reset(delay)
			}
			return d
		}
		e.proposeDeferred(s)
	}
	d := &deferredDecisions{engine: e, of: s, change: c, delay: delay}
	d.timer = time.AfterFunc(delay, func() { d.propose() })
	s.deferred = d
	return d
}

// propose proposes the decisions if that was not done yet, and returns their proposal.
func (d *deferredDecisions) propose() Proposal {
	d.engine.mu.Lock()
	defer d.engine.mu.Unlock()
	if d.proposal == nil {
		d.engine.proposeDeferred(d.of)
	}
	return d.proposal
}

// proposeDeferred proposes the deferred decisions of s, if there are any. The caller holds e.mu.
func (e *Engine) proposeDeferred(s *sharePartition) {
	if d := s.deferred; d != nil {
		s.deferred = nil
		d.timer.Stop()
		d.proposal = e.proposeEntry(s, &entry{op: opChange, group: s.group, change: d.change})
	}
}

// proposeWithDeferred proposes a change and the deferred decisions, in one entry if possible. The
// caller has held e.mu since the change.
func (e *Engine) proposeWithDeferred(s *sharePartition, c share.Change) Proposal {
	if d := s.deferred; d != nil {
		if both, ok := d.change.Then(c); ok {
			d.change = both
			e.proposeDeferred(s)
			return d.proposal
		}
		e.proposeDeferred(s)
	}
	return e.proposeEntry(s, &entry{op: opChange, group: s.group, change: c})
}
