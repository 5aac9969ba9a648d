package raft

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// awaitedGroup is a group that is not open, and for which requests wait.
type awaitedGroup struct {
	opened  chan struct{}
	waiters int // guarded by Host.mu
}

func (h *Host) lookup(id GroupID) *Group {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.groups[id]
}

// openGroups returns all open groups, including that of the metadata. Callers share the slice, and must not
// change it.
func (h *Host) openGroups() []*Group {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.listed == nil {
		h.listed = slices.AppendSeq(make([]*Group, 0, len(h.groups)), maps.Values(h.groups))
	}
	return h.listed
}

// awaitGroup returns a group, and waits up to timeout for it to open.
func (h *Host) awaitGroup(ctx context.Context, id GroupID, timeout time.Duration) (*Group, error) {
	h.mu.Lock()
	if g := h.groups[id]; g != nil {
		h.mu.Unlock()
		return g, nil
	}
	a := h.awaited[id]
	if a == nil {
		a = &awaitedGroup{opened: make(chan struct{})}
		h.awaited[id] = a
	}
	a.waiters++
	h.mu.Unlock()

	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-a.opened:
	case <-timer.C:
	case <-ctx.Done():
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if a.waiters--; a.waiters == 0 && h.awaited[id] == a {
		delete(h.awaited, id)
	}
	if g := h.groups[id]; g != nil {
		return g, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%w: %s", ErrUnknownGroup, id)
}

func (h *Host) register(g *Group) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return ErrClosed
	}
	if h.groups[g.id] != nil {
		return fmt.Errorf("raft group %s is already open", g.id)
	}
	g.opened = time.Now()
	h.groups[g.id], h.listed = g, nil
	h.elections.progress.set()
	if a := h.awaited[g.id]; a != nil {
		close(a.opened)
		delete(h.awaited, g.id)
	}
	return nil
}

func (h *Host) forget(g *Group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.groups[g.id] == g {
		delete(h.groups, g.id)
		h.listed = nil
	}
	h.events.forget(g)
}
