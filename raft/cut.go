package raft

import (
	"sync/atomic"
	"time"

	"balsa/log"
)

// PlanCut makes every replica of this node note how far it has applied its log at a time to come.
// It replaces the last plan. See Group.Cut.
//
// An entry is applied before a client hears of it. So if the clocks of the nodes agree, the cuts of
// all groups at one time contain no entry without the entries that led to it. Reading the positions
// when a timer fires would not do, because timers are late on a busy node.
func (h *Host) PlanCut(at time.Time) { h.cutTime.Store(at.UnixNano()) }

// Cut returns the last entry that this replica had applied at the time of Host.PlanCut. Before that
// time, and without a plan, it returns the last applied entry.
func (g *Group) Cut() log.Index {
	f := g.state
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := f.cut.planned.Load(); at != 0 && at == f.cut.at {
		return f.cut.index
	}
	return log.Index(f.store.applied.Load())
}

// cut is a replica's position at a planned time. It is guarded by replicaState.mu.
type cut struct {
	planned *atomic.Int64 // Host.cutTime
	at      int64         // the time to which index belongs, in ns since 1970
	index   log.Index
}

// beforeApply notes the position if this is the first application since the planned time.
func (c *cut) beforeApply(applied log.Index) {
	if c.planned == nil {
		return
	}
	if at := c.planned.Load(); at != c.at && time.Now().UnixNano() >= at {
		c.at, c.index = at, applied
	}
}

// State returns a snapshot of the state machine, and the last entry that it covers.
func (g *Group) State() (log.Index, []byte) {
	p := g.state.capture()
	return p.machineIndex, p.machine
}
