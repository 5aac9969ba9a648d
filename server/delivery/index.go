package delivery

import (
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/internal/lanes"
	"balsa/server/share"
)

// Each share partition has an index of the records that wait (package lanes). This file reads the
// records that the index needs. A fetch does that before it is served, up to a limit. The background
// reads the rest, and the records that arrive while nobody fetches.

const (
	// maxIndexBytes bounds the bytes that one call reads for the index.
	maxIndexBytes = 64 << 20
	// maxUrgentBytes bounds them for a fetch that looks for records with high priority.
	maxUrgentBytes = 256 << 20
	// highFromStep is the least by which share.Leader.HighFrom is moved forwards. A new leader reads
	// so many records in a few milliseconds.
	highFromStep = 4096
)

// indexBounds returns the limits of an index.
func indexBounds(rules lanes.Rules) lanes.Bounds {
	b := lanes.Bounds{Lanes: 500_000, Bytes: 256 << 20, Runs: maxWindowRuns, Charges: 1_000_000, Late: 2_000_000}
	if !rules.Fair {
		b.Lanes *= 2 // such an index fills up only if all its keys are held, and then the group stands still
	}
	return b
}

// updateIndex gives s an index that fits its settings. changed says that they may have changed. It
// returns true if the index has got new limits. The caller holds e.mu.
func (e *Engine) updateIndex(s *sharePartition, changed bool, now time.Time) (limited bool) {
	if !changed && s.index != nil && !s.index.Scattered() {
		return false
	}
	c := &s.config
	rules := lanes.Rules{
		Fair: c.Fair, Ordered: c.Policy.Ordered, Limited: c.Limits != nil, Priorities: e.IsQueue() && !c.Policy.Ordered, Filtered: s.filter != nil,
	}
	if s.index == nil || s.index.Rules() != rules || s.index.Scattered() {
		s.index = lanes.New(s.leader, rules, e.bounds(rules))
	}
	return c.Limits != nil && s.index.SetLimits(c.Limits, now.UnixMilli())
}

// goal says how far to index. The zero value means as far as the index needs.
type goal struct {
	below       log.Offset // all records below this offset
	firstWanted bool       // up to the first record that the group's filter wants
	inFlight    bool       // only the keys of the records in flight, if keys have limits
	// index, unless it is nil, ends the work when the group has another one. A failed proposal replaces
	// the index, and each fails while the leadership is handed over.
	index *lanes.Index
}

// lesson is a read for an index.
type lesson struct {
	index *lanes.Index // nil: there is nothing to read
	term  raft.Leadership
	need  lanes.Need
	span  readSpan
}

// nextLesson returns what the index of s has to learn of the records below end. The caller holds
// e.mu.
func (e *Engine) nextLesson(s *sharePartition, g goal, end log.Offset) lesson {
	e.countIndex(s, countStep)
	now := e.Now().UnixMilli()
	var need lanes.Need
	switch {
	case g.index != nil && g.index != s.index:
	case g.inFlight:
		if s.config.Limits != nil {
			need = s.index.NeedInFlight()
		}
	case g.below > 0:
		need = s.index.NeedBelow(g.below, end, now)
	case !g.firstWanted || s.leader.Counts().Acquired == 0 && s.index.Empty(now):
		need = s.index.Need(end, now)
	}
	if need.Kind == lanes.Nothing {
		return lesson{}
	}
	rules := s.index.Rules()
	span := readSpan{from: need.From, to: need.To, committed: s.config.ReadCommitted, keys: rules.Keyed(), priorities: rules.Priorities}
	if need.Kind == lanes.InFlight {
		span.committed = false // the group may have had another isolation level then
	} else {
		span.filter, span.unread, span.marks = s.filter, s.leader.End(), true
	}
	if need.Kind == lanes.Unread || need.Kind == lanes.Scouted {
		span = e.findDelays(span)
	}
	return lesson{s.index, e.term, need, span}
}

// readLesson reads the first piece of a lesson.
func (e *Engine) readLesson(l *lesson, maxBytes int, x *effort) (scanned, error) {
	span := l.span
	if span.filter != nil {
		span.effort = x
	}
	slice, aborted, err := e.Log.Read(span.from, span.to, maxBytes, span.committed)
	if err != nil {
		return scanned{}, err
	}
	defer slice.Release()
	if slice.Bytes > pooledFrom {
		span.buffer = e.Turns.buffers.Get(int(slice.Bytes))[:0]
	}
	return e.scan(slice, aborted, span)
}

// pooledFrom is the size above which the memory of a lesson is reused. Otherwise the heap would grow
// while a backlog is indexed.
const pooledFrom = 2 * firstReadBytes

// recycle returns the memory of a lesson to the pool. The caller must not use it afterwards.
func (e *Engine) recycle(found *scanned) {
	if len(found.data) > pooledFrom {
		e.Turns.buffers.Put(found.data)
	}
}

// teach gives the index the records of a lesson. It returns false if it has learnt nothing. The caller
// holds e.mu, and s is up to date.
func (e *Engine) teach(s *sharePartition, l *lesson, found *scanned) bool {
	if s.index != l.index || e.term != l.term || len(found.batches) == 0 {
		return false
	}
	e.proposePassed(s, s.index.Feed(l.need, found.batches, e.Now().UnixMilli()))
	e.noteUrgent(s)
	return true
}

// PassUnwanted lets the groups look at the records that have arrived, although nobody may fetch. A
// group with a filter passes the records that it does not want, up to the first one that it wants.
// Otherwise a queue would keep them until a member fetches. The other groups index them in the
// background, so that a fetch need not. Call it now and then on the leader of a queue.
func (e *Engine) PassUnwanted() {
	x := &effort{left: choreEffort}
	for _, group := range e.replicated.ids() {
		e.mu.Lock()
		s, err := e.update(group)
		filtered := err == nil && s.filter != nil
		if err == nil && !filtered {
			e.noteUrgent(s)
			e.proposeHighFrom(s)
			e.indexLater(s, goal{})
		}
		e.mu.Unlock()
		if filtered {
			e.indexNow(group, goal{firstWanted: true}, x)
		}
	}
}

// proposeHighFrom replicates from where on a new leader has to look for records with high priority.
// The caller holds e.mu.
func (e *Engine) proposeHighFrom(s *sharePartition) {
	if rules := s.index.Rules(); !rules.Priorities || rules.Filtered || !e.jobsLevel() {
		return
	}
	// An uncommitted record may be replaced by one with high priority.
	from := max(min(s.index.HighFrom(), e.Log.HighWatermark()), s.leader.Start(), 1)
	if stored := s.leader.HighFrom(); from < stored || from >= stored+highFromStep {
		e.propose(s, s.leader.SetHighFrom(from))
	}
}

// tendIndex frees the memory of s that no decision frees. The caller holds e.mu.
func (e *Engine) tendIndex(s *sharePartition) {
	now := e.Now().UnixMilli()
	e.proposeAll(s, func() share.Change { return s.leader.ForgetCharges(now) })
	s.index.Tidy(now)
}

// indexNow indexes records of a group up to a goal. It does nothing while a fetch of the group or the
// background reads. When x is spent, the work continues in the background.
func (e *Engine) indexNow(group string, g goal, x *effort) {
	s, l := e.choreLesson(group, g)
	if l.index == nil || e.isIndexing(s) {
		return
	}
	g.index = l.index
	for bytes, more := 0, x.renew(); more && !x.spent && bytes < maxIndexBytes; {
		var n int
		n, more = e.indexPiece(group, g, x)
		bytes += n
	}
	if !x.spent && x.left > 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if s, err := e.update(group); err == nil {
		e.indexLater(s, g)
	}
}

// indexBelow is indexNow for the records below an offset. Unless always is set, it reads only for a
// group with a filter, which has to tell them from unwanted ones.
func (e *Engine) indexBelow(group string, below log.Offset, always bool, x *effort) {
	e.mu.Lock()
	s, err := e.update(group)
	filtered := err == nil && s.filter != nil
	e.mu.Unlock()
	if filtered || always {
		e.indexNow(group, goal{below: below}, x)
	}
}

func (e *Engine) isIndexing(s *sharePartition) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return s.indexing
}

// choreLesson is nextLesson for work that no fetch waits for.
func (e *Engine) choreLesson(group string, g goal) (*sharePartition, lesson) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil || s.config.Verdict.Dormant {
		return nil, lesson{}
	}
	return s, e.nextLesson(s, g, e.Log.ReadableEnd(s.config.ReadCommitted))
}

// indexPiece reads one piece for the index of a group. It returns its size, and false if there is
// nothing more to do.
func (e *Engine) indexPiece(group string, g goal, x *effort) (bytes int, more bool) {
	s, l := e.choreLesson(group, g)
	if l.index == nil {
		return 0, false
	}
	if x.done != nil {
		s.acquiring.Lock() // the fetch that reads may rely on this work in the background
	} else if !s.acquiring.TryLock() {
		return 0, false
	}
	defer s.acquiring.Unlock()
	again, l := e.choreLesson(group, g) // a fetch may have read these records meanwhile
	if again != s || l.index == nil {
		return 0, false
	}
	found, err := e.readLesson(&l, maxReadBytes, x)
	defer e.recycle(&found)
	if err != nil || e.life.Err() != nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if again, err := e.update(group); err != nil || again != s || !e.teach(s, &l, &found) {
		return 0, false
	}
	if !s.refused() && s.index.Open(e.Now().UnixMilli()) > 0 {
		e.wakeNextFetch(s) // it need not wait for the further pieces
	}
	return len(found.data), true
}

// indexLater is indexNow in the background, unless that runs for the group already or there is nothing
// to read. The goroutine ends at the goal, or with the replica. The caller holds e.mu.
func (e *Engine) indexLater(s *sharePartition, g goal) {
	if s.indexing || e.life.Err() != nil || e.nextLesson(s, g, e.Log.ReadableEnd(s.config.ReadCommitted)).index == nil {
		return
	}
	s.indexing, g.index = true, s.index
	filtered := s.filter != nil
	e.background.Go(func() {
		learnt := e.indexInTurns(s.group, g, filtered)
		e.mu.Lock()
		defer e.mu.Unlock()
		if s.indexing, s.behind = false, false; !learnt {
			return
		}
		if now, err := e.update(s.group); err == nil && now == s && s.index == g.index {
			e.proposeHighFrom(s)
			e.wakeNextFetch(s)
		}
	})
}

// indexInTurns calls indexPiece once in each turn, until nothing is left or the replica closes. It
// returns false if the index has learnt nothing.
func (e *Engine) indexInTurns(group string, g goal, filtered bool) (learnt bool) {
	var x effort
	step := func(long bool) (more bool) {
		x = effort{left: turnEffort, done: e.life.Done(), long: long}
		_, more = e.indexPiece(group, g, &x)
		learnt = learnt || more
		return more
	}
	lane := &e.Turns.unfiltered
	if filtered {
		lane = &e.Turns.usual
	}
	for more := true; more; {
		if err := lane.Run(e.life, 0, func() bool { return step(false) }); err != nil || !x.spent || x.compared {
			break
		}
		if err := e.Turns.long.Run(e.life, 0, func() bool { more = step(true); return false }); err != nil {
			break
		}
	}
	return learnt
}
