package delivery

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"time"

	"balsa/log"
	"balsa/server/queue/share"
)

// This file gives up the records that have expired, and the oldest ones of a full queue. Each
// Engine.update makes one step of bounded size. If that is not enough, the census is behind: the
// timer makes further steps, and the group gets no records meanwhile.

const (
	// maxCensusSteps bounds the steps that a request makes or waits for.
	maxCensusSteps = 256
	// maxReviews bounds the blocks of one step.
	maxReviews = 256
	// maxSparedMs is how long a record outlives its time to live if an idle consumer is about to get it. A busy
	// leader must not turn that into an expiry.
	maxSparedMs = 2000
	// maxEnforceWait is how long a count waits for the commit of such decisions.
	maxEnforceWait = time.Second
)

// updateCensus gives s a census if it needs one. The caller holds e.mu.
func (e *Engine) updateCensus(s *sharePartition) {
	rules, c := &s.config.Queue, s.census
	switch {
	case !rules.Enabled || s.config.Verdict.Dormant || s.ageless && !rules.Limited():
		s.census = nil
	case c != nil && c.index == s.index && c.rules == *rules:
	case rules.TTL >= 0 || rules.Limited() || s.leader.Start() < e.ttls.end():
		s.census = newCensus(s)
	default:
		s.census = nil
	}
}

// enforce makes one step. It does not read the clock, which may have been set since followClock.
// The caller holds e.mu.
func (e *Engine) enforce(s *sharePartition) {
	c := s.census
	if c == nil {
		return
	}
	e.flagTTLs(s)
	now, before := s.now, c.decisions
	more, err := e.readCensus(s, now)
	if err != nil { // a fetch of these records reports it
		c.readAt = now + censusRetryMs
	}
	if c.behind = e.review(s, now) || more; !c.behind && c.rules.Limited() && !c.rules.Rejects() {
		excess := c.excess(e.Log.HighWatermark(), s.usableCredit())
		e.giveUpRanges(s, excess, share.Overflow)
		c.behind = len(excess) >= share.MaxChangeRuns
	}
	e.setTimer(s)
	if (s.awaitsCensus || c.decisions != before) && !c.behind && !s.refused() {
		s.awaitsCensus = false
		e.wakeNextFetch(s)
	}
}

// review gives up the expired records of the blocks that are due, and counts the others. It
// returns true if more blocks may be due. The caller holds e.mu.
func (e *Engine) review(s *sharePartition, now int64) (more bool) {
	c := s.census
	var due []*block
	c.due.Ascend(func(b *block) bool {
		if b.due <= now {
			due = append(due, b)
		}
		return b.due <= now && len(due) < maxReviews
	})
	slices.SortFunc(due, func(a, b *block) int { return cmp.Compare(a.First, b.First) })
	var expired []share.Range
	next := make([]int64, len(due))
	first, end := s.promised()
	for i, b := range due {
		for r := range b.stretches {
			switch spared := max(r.First, first) < min(r.Last+1, end) && now < r.deadline+maxSparedMs; {
			case r.deadline == 0:
			case r.deadline > now:
				next[i] = earliest(next[i], r.deadline)
			case spared:
				next[i] = earliest(next[i], now+graceMs)
				for _, part := range []share.Range{{First: r.First, Last: first - 1}, {First: end, Last: r.Last}} {
					if part.First <= part.Last {
						expired = appendRanges(expired, []share.Range{part}, math.MaxInt)
					}
				}
			default:
				expired = appendRanges(expired, []share.Range{r.Range}, math.MaxInt)
			}
		}
	}
	e.giveUpRanges(s, expired, share.Expired)
	for i, b := range due {
		if c.setDue(b, next[i]); c.rules.Limited() {
			c.recount(b)
		}
	}
	return len(due) == maxReviews
}

// excess returns the oldest waiting records, without which the queue keeps its limits. Records
// from the high watermark on do not count yet, so a waiting fetch can acquire them first. Neither do
// the records within the credit of a standing fetch.
func (c *census) excess(highWatermark log.Offset, credit int64) (oldest []share.Range) {
	left := c.waiting
	over := func() bool { return c.rules.Exceeded(left.records, left.bytes) }
	if !over() {
		return nil
	}
	for b := range c.from(highWatermark) {
		for r := range c.waitingIn(b, highWatermark) {
			left.add(-count(r.Range), r.size)
		}
	}
	left.discount(credit)
	for b := range c.from(c.leader.NextAvailable(c.leader.Start(), false)) {
		for r := range c.waitingIn(b, 0) {
			if !over() || len(oldest) >= share.MaxChangeRuns {
				return oldest
			}
			end := r.First
			for ; end <= r.Last && over(); end++ {
				left.add(-1, r.size)
			}
			oldest = appendRanges(oldest, []share.Range{{First: r.First, Last: end - 1}}, math.MaxInt)
		}
	}
	return oldest
}

// giveUpRanges gives up the available records in ascending ranges. The caller holds e.mu.
func (e *Engine) giveUpRanges(s *sharePartition, ranges []share.Range, why share.Reason) {
	if len(ranges) == 0 {
		return
	}
	end := min(ranges[len(ranges)-1].Last+1, s.index.Fed())
	e.proposePassed(s, s.index.Pass(end)) // unwanted records get no dead letters
	for _, change := range s.leader.GiveUp(ranges, s.policy, why) {
		s.census.last = e.propose(s, change)
		s.census.decisions++
	}
	s.index.Open(e.Now().UnixMilli()) // frees their lanes, although nobody may fetch
}

// catchUp calls update until the census is not behind, at most maxCensusSteps times. The caller
// holds e.mu, which catchUp releases between the steps.
func (e *Engine) catchUp(group string) (*sharePartition, error) {
	for step := 1; ; step++ {
		s, err := e.update(group)
		if err != nil || !s.census.isBehind() || s.refused() || step == maxCensusSteps {
			return s, err
		}
		e.mu.Unlock()
		runtime.Gosched()
		e.mu.Lock()
	}
}

// Enforce applies the time to live and the limits of length to records that were just committed.
// If some have a queueing.TTLHeader, ttlEnd is the offset after them; otherwise it is 0.
func (e *Engine) Enforce(ttlEnd log.Offset) {
	e.ttls.raise(ttlEnd)
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, group := range e.replicated.ids() {
		if s, err := e.update(group); err == nil { // otherwise the next update does it
			e.startDeadLetters(s) // they wait for the commit of their records
		}
	}
}

// awaitEnforced returns when the replicated state lacks the records that have expired or were
// dropped, or when that takes too long.
func (e *Engine) awaitEnforced(group string) {
	e.mu.Lock()
	s, err := e.update(group)
	unread := err == nil && s.config.Queue.Enabled && !s.searched
	if unread {
		s.searched = true
	}
	e.mu.Unlock()
	if unread {
		e.indexPiece(group, indexScope{}, &cpuBudget{left: requestBudget}) // raises e.ttls
	}
	var last Proposal
	e.mu.Lock()
	if s, err := e.catchUp(group); err == nil && s.census != nil {
		last = s.census.last
	}
	e.mu.Unlock()
	if last != nil && !last.Settled() {
		ctx, cancel := context.WithTimeout(e.life, maxEnforceWait)
		defer cancel()
		_ = last.Wait(ctx) // after an error the count is a little old
	}
}
