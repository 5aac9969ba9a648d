package partition

import (
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/delivery"
)

const (
	// reclaimPause is how long the log start must lag behind finished records before they are reclaimed.
	// It is also the time between two raises of the limit.
	reclaimPause = 5 * time.Second
	// reclaimParts divides the size of a segment into the least bytes that are worth an entry.
	reclaimParts = 16
	// restateCost bounds the cost of writing the groups' state, in the log or in a checkpoint: one byte
	// of it for so many bytes that are freed.
	restateCost = 4
	// changesPerRecord is more than the bytes of changes with which one group finishes a record at the
	// first attempt.
	changesPerRecord = 1 << 10
)

// reclaimDecider has what a queue's leader remembers between two decisions.
type reclaimDecider struct {
	mu sync.Mutex // guards the fields below
	// reach is delivery.Windows.Reach at the time since. The groups have not passed it yet.
	reach     log.Offset
	since     time.Time
	start     log.Offset // the log start offset, since the time moved
	moved     time.Time
	raised    time.Time
	passed    time.Time // of the last call of PassStalled
	proposal  *raft.Proposal
	restating chan struct{} // is closed when the goroutine of startRestating ends; nil: none runs
	restated  log.Index     // for the next entry
	churn     churn
}

// churn counts the bytes of changes that bring the groups no further, as when workers give each record
// back. The log start does not free those.
type churn struct {
	bytes   int64
	changes int64      // delivery.Windows.ChangeBytes at the last look
	start   log.Offset // the log start offset then
}

func (c *churn) look(w *delivery.Windows, start log.Offset) {
	explained := int64(start-c.start) * int64(w.Groups) * changesPerRecord
	c.bytes = max(0, c.bytes+w.ChangeBytes-c.changes-explained) // a restatement resets ChangeBytes
	c.changes, c.start = w.ChangeBytes, start
}

// reclaimLimit returns the offset below which finished records may go, unless a consumer group needs
// them. ok is false if the leader has nothing to decide.
func (p *Partition) reclaimLimit(g *raft.Group) (limit log.Offset, ok bool) {
	held := p.plog.Size() >= p.leastReclaim() && p.isHeld()
	if !held && !p.mayReclaim() {
		return 0, false
	}
	return p.withoutKept(p.compactionLimit(g)), true
}

// leastReclaim returns the bytes of records or of changes that are worth an entry.
func (p *Partition) leastReclaim() int64 {
	return logConfig(*p.config.Load(), p.queueSegment).SegmentBytes / reclaimParts
}

// leastRestate returns the bytes of changes for which the groups are restated.
func (p *Partition) leastRestate(w *delivery.Windows) int64 {
	return max(p.leastReclaim(), restateCost*w.StateBytes)
}

// isHeld says whether unfinished records keep garbage in the log: churn, or finished records that have
// lain behind them or in the same segment for reclaimPause. Neither happens in a queue that is drained
// steadily and in order, so such a queue rewrites nothing.
func (p *Partition) isHeld() bool {
	d, now := &p.reclaimer, p.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	if hasLasted(d.passed, now) {
		d.passed = now
		p.delivery.PassStalled()
	}
	w := p.delivery.Windows()
	if w.Start >= d.reach || w.Reach == 0 {
		d.reach, d.since = w.Reach, now
	}
	start := p.logStartOffset()
	if start != d.start || start == p.highWatermark() {
		d.start, d.moved = start, now
	}
	d.churn.look(&w, start)
	return d.reach > w.Start && hasLasted(d.since, now) ||
		d.churn.bytes >= p.leastRestate(&w) || d.restated > p.reclaimState().Restated ||
		hasLasted(d.moved, now) && p.bytesBetween(0, start) >= p.leastReclaim()
}

// hasLasted says whether reclaimPause has passed since a time, or the clock was set back by that much.
func hasLasted(since, now time.Time) bool { return now.Sub(since).Abs() >= reclaimPause }

// decideReclaim proposes a new limit if the last one is too high, or if raising it frees enough.
func (p *Partition) decideReclaim(g *raft.Group, epoch log.Epoch, limit log.Offset) {
	held := p.isHeld()
	d, now := &p.reclaimer, p.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.proposal != nil && !d.proposal.Settled() {
		return
	}
	last, start, w := p.reclaimState(), p.logStartOffset(), p.delivery.Windows()
	next := reclaimEntry{To: limit, Restated: max(d.restated, last.Restated), Dormant: w.Dormant}
	var freed log.Offset // the replicas are already freeing the records below it
	if last.applies(start) {
		freed = last.To
	}
	switch {
	case last.To > start && (limit < last.To || !slices.Equal(w.Dormant, last.Dormant)):
		next.To = min(limit, last.To)
	case !held || limit < start || !hasLasted(d.raised, now) || p.startRestating(g, &w, next.Restated):
		return
	case next.Restated == last.Restated && p.bytesBetween(freed, limit) < p.leastReclaim():
		return
	default:
		d.raised = now
	}
	d.proposal = g.ProposeIn(epoch, batch.KindReclaim, wire.Append(nil, &next))
}

// bytesBetween returns the size of the log between two offsets; 0 if it cannot be read.
func (p *Partition) bytesBetween(from, to log.Offset) int64 {
	all, err := p.plog.SizeFrom(from)
	behind, again := p.plog.SizeFrom(to)
	if err != nil || again != nil {
		return 0
	}
	return all - behind
}

// startRestating restates the share groups in the background, if their changes after the entry last
// are much larger than their states. The caller holds p.reclaimer.mu.
func (p *Partition) startRestating(g *raft.Group, w *delivery.Windows, last log.Index) (started bool) {
	d := &p.reclaimer
	if d.restating != nil || last > p.reclaimState().Restated || p.life.Err() != nil {
		return false
	}
	upTo := g.Cut()
	if kept, ok := g.Kept(); ok {
		upTo = min(upTo, kept-1) // the backup needs the later entries
	}
	// ChangeBytes lacks the entries from before this process.
	entries := int64(upTo) - int64(max(last, p.plog.FirstIndex()))
	if entries <= 0 || max(w.ChangeBytes, entries*batch.HeaderLen) < p.leastRestate(w) {
		return false
	}
	done := make(chan struct{})
	d.restating = done
	go func() {
		defer close(done)
		err := p.delivery.Restate(p.life)
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.restating = nil; err == nil { // after an error a later decision starts again
			d.restated = upTo
		}
	}()
	return true
}

// awaitRestating waits for the goroutine of startRestating. The partition's life has ended.
func (p *Partition) awaitRestating() {
	d := &p.reclaimer
	d.mu.Lock()
	running := d.restating
	d.mu.Unlock()
	if running != nil {
		<-running
	}
}

// tendReclaim wakes the cleaner, because records may have been finished since it last looked. If the
// topic is no queue any more, its leader takes back the limit.
func (p *Partition) tendReclaim() {
	state := p.reclaimState()
	if !state.applies(p.logStartOffset()) {
		return
	}
	if p.IsQueue() {
		p.wakeReclaim()
	} else if g, l, err := p.leader(-1); err == nil && state.To > 0 {
		g.ProposeIn(l.Epoch, batch.KindReclaim, wire.Append(nil, &reclaimEntry{}))
	}
}
