package raft

import (
	"fmt"
	"sync"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
)

// ephemeral stands in for the library in a group whose log ends with the process
// (log.OpenEphemeral). Such a group has one member for good, so it needs no election, no stored term
// and no goroutine. Other nodes cannot reach it, and the Host does no periodic work on it.
type ephemeral struct {
	mu     sync.Mutex // held from an append to its application; guards the fields below
	closed bool
	// These hold the arguments of one call, to save allocations.
	batches [1]batch.Batch
	epochs  [1]log.Epoch
	entries [1]Entry
}

// succeeded is each successful proposal of an ephemeral group.
var succeeded = failedProposal(nil)

// openEphemeral returns a group that this node leads at once.
func (h *Host) openEphemeral(c GroupConfig) (*Group, error) {
	g := h.newGroup(c.ID, c.Machine)
	c.Voters = []NodeID{h.node}
	store, err := g.prepare(c)
	if err != nil {
		return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
	}
	store.appended = c.Appended
	g.ephemeral, g.trans = &ephemeral{}, newGroupTransport(h, g.id, g.plog, store, &g.disk)
	g.leadership.Store(&Leadership{Leader: h.node, Epoch: 1, Ready: true})
	return g, nil
}

// commit appends an entry to an ephemeral group and applies it, on the caller's goroutine. The entry
// must meet the conditions in extensions, see blankStale.
func (g *Group) commit(payload, extensions []byte) *Proposal {
	e := g.ephemeral
	e.mu.Lock()
	defer e.mu.Unlock()
	l := g.Leadership()
	if e.closed || !l.Ready || !meetsConditions(extensions, uint64(l.Epoch), g.plog.NextOffset()) {
		return failedProposal(ErrNotLeader)
	}
	b := batch.Batch(payload)
	if len(extensions) > 0 && batch.Kind(extensions[0]) != batch.KindData {
		b = batch.Internal(batch.Kind(extensions[0]), payload)
	}
	e.batches[0], e.epochs[0] = b, l.Epoch
	err := g.plog.Append(e.batches[:], e.epochs[:], log.FlushAsConfigured)
	if e.batches[0] = nil; err != nil {
		g.pause(l.Epoch, err)
		return failedProposal(fmt.Errorf("%w: %w", ErrNotLeader, err))
	}
	f, h := g.state, b.Header()
	if !h.IsInternal() && f.store.appended != nil {
		f.store.appended(int64(len(b)))
	}
	if !h.IsInternal() && !h.IsControl() && !f.needPayload {
		payload = nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied++
	e.entries[0] = Entry{Index: f.applied, Epoch: h.Epoch, Kind: h.Kind, Header: h, Payload: payload}
	f.machine.Apply(e.entries[:])
	f.store.applied.Store(uint64(f.applied))
	e.entries[0].Payload = nil
	return succeeded
}

// pause ends an epoch after a failed append, because later decisions may build on the lost entry. The
// next epoch begins after appendRetry, unless the log has failed for good. The replica is not taken out
// then: it would open empty, and hide the loss from its clients.
func (g *Group) pause(epoch log.Epoch, cause error) {
	g.logger.Error("appending to the log failed; nothing was written", "err", cause)
	g.leadership.Store(&Leadership{Leader: NoNode, Epoch: epoch})
	g.host.running.Go(func() { // the proposer may hold locks of the state machine
		g.publish(g.Leadership())
		if timers.Sleep(g.trans.ctx, appendRetry) && g.plog.Failed() == nil {
			g.publish(Leadership{Leader: g.host.node, Epoch: epoch + 1, Ready: true})
		}
	})
}

// close waits for the proposal under way, and refuses all later ones.
func (e *ephemeral) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
}
