package raft

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
)

const (
	// The log may grow by this many bytes after a checkpoint...
	checkpointBytes = 8 << 20
	// ...or for this long, before the next one. That bounds how much a restart reads again.
	checkpointAge = 5 * time.Second
	// A position is saved less often if little is read again without it: if the log has grown by
	// less than checkpointLittle, or by less than this multiple of the state's size. Each save
	// costs two fsyncs, and a node may have thousands of partitions with a few records a second.
	checkpointLittle = 1 << 20
	checkpointRatio  = 4
	// A replica that opens with more entries than this after its checkpoint saves its position once
	// it has applied them. Otherwise a node that is killed again and again reads more at each
	// start.
	checkpointBacklog = 1000
	// A log that has never had a record needs no checkpoint for this many entries, such as those of its
	// election and of its first share group. Reading them again costs less than saving the position.
	checkpointFew = 16
)

// checkpointer tracks when a group's position was last saved.
type checkpointer struct {
	mu        sync.Mutex // serializes saves, and guards the fields below
	index     log.Index
	size      int64 // of the log when saved
	stateSize int64
	at        time.Time
	backlog   log.Index // the last entry of a long backlog at the start, or 0

	// trimTo is the offset given to SetLogStart. It is not guarded by mu: the state machine changes
	// it while a save waits for the state machine.
	trimTo atomic.Int64
	keep   atomic.Pointer[kept] // see KeepFrom
	// untrimmed says that the last trim may be incomplete, because of keep, a crash, or a log start
	// that moved during the save.
	untrimmed bool
}

// kept are entries that must not be deleted yet.
type kept struct {
	from  log.Index
	until time.Time
}

// KeepFrom keeps the entries from an index on for some time, even if the log start passes them. It
// replaces the last call. A backup needs each entry, also of a queue that is drained at once.
func (g *Group) KeepFrom(i log.Index, d time.Duration) {
	g.checkpoint.keep.Store(&kept{i, time.Now().Add(d)})
}

// Kept returns the index of the last call of KeepFrom. ok is false if there was none, or its time
// has passed.
func (g *Group) Kept() (from log.Index, ok bool) {
	k := g.checkpoint.keep.Load()
	if k == nil || !time.Now().Before(k.until) {
		return 0, false
	}
	return k.from, true
}

// opened sets the state of a replica that starts from the checkpoint with the given index.
func (c *checkpointer) opened(index log.Index, plog *log.Log) {
	c.index, c.size, c.at, c.untrimmed = index, plog.Size(), time.Now(), true
	if last := plog.LastIndex(); last > index+checkpointBacklog {
		c.backlog = last
	}
}

// SetLogStart allows the deletion of segments that are completely below an offset. They are deleted
// when a saved position covers them. It may be called from StateMachine.Apply.
func (g *Group) SetLogStart(o log.Offset) {
	trimTo := &g.checkpoint.trimTo
	for old := trimTo.Load(); int64(o) > old && !trimTo.CompareAndSwap(old, int64(o)); {
		old = trimTo.Load()
	}
}

// checkpointDue reports whether the position should be saved again.
func (g *Group) checkpointDue(now time.Time) bool {
	c := &g.checkpoint
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.plog.Trimmable(log.Offset(c.trimTo.Load())) && now.Sub(c.at) > g.trimAge() &&
		(c.untrimmed || g.state.movedFrom(c.index)) {
		return true
	}
	applied := log.Index(g.state.store.applied.Load())
	if applied == c.index || applied <= c.index+checkpointFew && g.plog.NextOffset() == 0 {
		return false
	}
	if c.index < c.backlog && c.backlog <= applied {
		return true
	}
	grown := g.plog.Size() - c.size
	if grown < max(checkpointLittle, checkpointRatio*c.stateSize) {
		return now.Sub(c.at) > g.littleAge()
	}
	return grown > checkpointBytes || now.Sub(c.at) > checkpointAge
}

// littleAge is the time between two checkpoints of a log that grows little. It differs between
// groups, so that they do not all save their positions at once.
func (g *Group) littleAge() time.Duration {
	return time.Minute + time.Duration(g.id.hash()%64)*time.Second
}

// trimAge is the minimum time between two checkpoints if the next one would free disk space. It is
// shorter when space is low.
func (g *Group) trimAge() time.Duration {
	if g.host.space() > SpaceAmple {
		return checkpointAge / 5
	}
	return checkpointAge
}

// Checkpoint saves the position, and then deletes the segments below the log start that it covers.
func (g *Group) Checkpoint() error {
	c := &g.checkpoint
	c.mu.Lock()
	defer c.mu.Unlock()
	// The log start is read before the state, so the saved state has it too. A later one would delete
	// segments that the replica expects after a crash, until it has applied the entry again.
	trimTo := log.Offset(c.trimTo.Load())
	p, machine := g.state.captureStream()
	if p.index < c.index {
		return nil // resetTo has saved a later position, which the state machine has yet to get
	}
	if p.index > g.plog.DurableIndex() {
		// An entry can be committed without being durable here: it is on a majority of other disks,
		// or the topic leaves flushing to the operating system.
		if err := g.plog.Sync(); err != nil {
			return fmt.Errorf("checkpoint of %s: %w", g.id, err)
		}
	}
	if err := g.locate(&p); err != nil {
		return fmt.Errorf("checkpoint of %s: %w", g.id, err)
	}
	// The machine's state is the last field of a position.
	stateSize, err := g.plog.StreamCheckpoint(log.Checkpoint{Index: p.index, State: p.encode()}, machine)
	if err != nil {
		return fmt.Errorf("checkpoint of %s: %w", g.id, err)
	}
	c.index, c.size, c.stateSize, c.at = p.index, g.plog.Size(), int64(stateSize), time.Now()
	if g.disposable {
		g.SetLogStart(p.baseOffset)
		trimTo = max(trimTo, p.baseOffset)
	}
	last := p.index
	if from, ok := g.Kept(); ok {
		last = min(last, from-1)
	}
	c.untrimmed = last < p.index || trimTo < log.Offset(c.trimTo.Load())
	if trimTo > g.plog.FirstOffset() {
		if _, err := g.plog.TrimPrefix(trimTo, last); err != nil {
			return fmt.Errorf("trim %s: %w", g.id, err)
		}
		c.size = g.plog.Size()
	}
	return nil
}

// locate sets the position's term and base offset from its index.
func (g *Group) locate(p *position) error {
	switch {
	case p.index == 0:
		return nil
	case p.index+1 == g.plog.FirstIndex():
		p.term = g.plog.PrevEpoch()
	default:
		info, err := g.plog.Info(p.index)
		if err != nil {
			return err
		}
		p.term = info.Header.Epoch
	}
	o, err := g.plog.OffsetOf(p.index + 1)
	p.baseOffset = o
	return err
}

// holds reports whether this log has everything up to an entry that is committed on another node.
func (g *Group) holds(index, term uint64) bool {
	if g.plog == nil {
		return false
	}
	if index <= g.state.store.applied.Load() {
		return true
	}
	info, err := g.plog.Info(log.Index(index))
	return err == nil && uint64(info.Header.Epoch) == term
}

// skipTrimmed removes from a leader's request the entries that this replica has trimmed. They were
// committed, so they match. The library would not find them in the log, and the leader would go
// back to its own log start again and again.
func (g *Group) skipTrimmed(req *hraft.AppendEntriesRequest) {
	if g.plog == nil {
		return
	}
	before, epoch := uint64(g.plog.FirstIndex())-1, g.plog.PrevEpoch()
	if req.PrevLogEntry >= before {
		return
	}
	if n := len(req.Entries); n == 0 || req.Entries[n-1].Index <= before {
		req.Entries, req.PrevLogEntry, req.PrevLogTerm, req.LeaderCommitIndex = nil, 0, 0, 0 // only the term is left
		return
	}
	req.Entries = req.Entries[before-req.PrevLogEntry:]
	req.PrevLogEntry, req.PrevLogTerm = before, uint64(epoch)
}

// errHeld refuses a position that arrived late: the log has caught up by ordinary entries.
var errHeld = errors.New("this replica has everything up to that position")

// resetTo empties the log, durably, so that it continues after a position that the leader sent.
func (g *Group) resetTo(p position) error {
	if g.holds(uint64(p.index), uint64(p.term)) {
		return errHeld
	}
	c := &g.checkpoint
	c.mu.Lock()
	defer c.mu.Unlock()
	// Earlier committed entries may still be on their way to the state machine. ApplyBatch reads
	// the log for each of them, so it must not run during the reset.
	g.state.mu.Lock()
	defer g.state.mu.Unlock()
	g.logger.Info("resetting the log to the leader's log start", "index", p.index+1, "offset", p.baseOffset)
	g.state.store.gap.Store(nil)
	g.state.store.parallel.truncated(uint64(p.index))
	if err := g.plog.Reset(p.index+1, p.baseOffset, p.term, p.encode()); err != nil {
		return err
	}
	g.correctLastEntry()
	c.index, c.size = p.index, 0
	return nil
}
