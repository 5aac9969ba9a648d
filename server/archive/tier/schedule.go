package tier

import (
	"context"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/partition/replica"
)

// schedule has the Tier look at a partition when that has changed, or when its next step is due.
// It belongs to the goroutine of Run.
type schedule struct {
	*Tier
	watch  replica.Watch
	terms  map[raft.GroupID]*term
	due    map[raft.GroupID]bool
	timers timers.Heap
	last   conditions
}

// conditions are the facts of the node on which the steps of all partitions depend.
type conditions struct {
	idle, clockAgreed bool
	freezes           int
}

// Run works until ctx ends.
func (t *Tier) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, concurrency)
	s := &schedule{
		Tier: t, watch: replica.Watch{Source: t.Led}, terms: map[raft.GroupID]*term{}, due: map[raft.GroupID]bool{},
	}
	defer s.watch.Close()
	timers.Every(ctx, interval, func() {
		for id := range s.takeDue() {
			if p := s.follow(id); p != nil && s.visit(p) {
				p.busy.Store(true)
				running.Go(func() { t.work(ctx, p, slots) })
			}
		}
	})
}

// takeDue returns the partitions to look at now.
func (s *schedule) takeDue() map[raft.GroupID]bool {
	led, others := s.watch.Take()
	for _, l := range led {
		s.due[l.ID] = true
	}
	for _, id := range others {
		s.due[id] = true
	}
	now := conditions{s.Idle(), s.ClockAgreed.Holds(time.Now()), len(s.Freezes())}
	if s.last.idle && !now.idle {
		s.hastenSweeps()
	}
	if now.clockAgreed != s.last.clockAgreed || now.freezes != s.last.freezes {
		for id := range s.terms {
			s.due[id] = true
		}
	}
	s.last = now
	s.timers.Expire(time.Now())
	due := s.due
	s.due = map[raft.GroupID]bool{}
	return due
}

// hastenSweeps returns to the pace of a busy cluster.
func (s *schedule) hastenSweeps() {
	due := time.Now().Add(s.sweepInterval())
	for id, p := range s.terms {
		if !p.busy.Load() && p.sweepAt.After(due) {
			p.sweepAt, s.due[id] = due, true
		}
	}
}

// follow returns the present term of a partition; nil if the node does not lead it, or if the work of
// an earlier term has not ended.
func (s *schedule) follow(id raft.GroupID) *term {
	l, leads := s.Led.One(id)
	p := s.terms[id]
	if p != nil && (!leads || p.Epoch != l.Epoch) {
		if p.busy.Load() {
			s.due[id] = true
			return nil
		}
		s.timers.Cancel(&p.timer)
		s.count(p, 0, 0)
		delete(s.terms, id)
		p = nil
	}
	if !leads {
		s.lacking.Delete(id)
	} else if p == nil && l.View != nil {
		p = &term{Leader: l, began: time.Now(), unswept: l.View().Tiered} // it sweeps at once
		p.timer.Fire = func(time.Time) { s.due[id] = true }
		s.terms[id] = p
	}
	return p
}

// count updates a partition's part of the node's sums.
func (s *schedule) count(p *term, pending, pages int64) {
	s.pending.Add(pending - p.pending)
	s.pages.Add(pages - p.pages)
	p.pending, p.pages = pending, pages
}

// visit reports whether a step is due, and plans the next look.
func (s *schedule) visit(p *term) (due bool) {
	s.count(p, s.pendingBytes(p), listingPages(p.View()))
	due, again := s.poll(p)
	if s.timers.Cancel(&p.timer); !again.IsZero() {
		s.timers.Schedule(&p.timer, again)
	}
	return due
}

// poll reports whether a step is due. again is the time at which one can be due without a change of
// the partition; zero if there is no such time.
func (t *Tier) poll(p *term) (due bool, again time.Time) {
	now := time.Now()
	if p.busy.Load() {
		return false, now
	}
	if now.Before(p.retryAt) {
		return false, p.retryAt
	}
	v := p.View()
	if due = t.next(p) != nil; due || v.Unsettled {
		return due, now
	}
	if !t.ClockAgreed.Holds(now) {
		return false, now.Add(longestPause)
	}
	within := func(d time.Duration) {
		if at := now.Add(d); again.IsZero() || at.Before(again) {
			again = at
		}
	}
	c := v.Catalog
	if v.Tiered && !v.CopyDisabled && v.LocalAge >= 0 && c.End() > max(c.LocalStart, v.LogStart) {
		within(min(v.LocalAge/4, longestIdle))
	}
	if !p.inDoubt && (p.unswept || listingPages(v) > 0) {
		within(p.sweepAt.Sub(now))
	}
	if len(c.Released) > 0 && !t.isFrozen(c.Released[0].Time) {
		unread := time.UnixMilli(c.Released[0].Time).Add(v.DeleteDelay)
		within(min(max(unread.Sub(now), p.deleteAt.Sub(now)), longestIdle))
	}
	return false, again
}
