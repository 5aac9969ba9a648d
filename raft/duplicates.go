package raft

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"balsa/raft/internal/link"
)

// A copy of a node's disk has that node's id, and the addresses of its cluster. Its votes and
// entries would mix two histories. So while one process of a node answers, no other is let in.

const (
	// duplicateProof is how long two processes must live side by side until one counts as a copy. A
	// process that has ended seems alive for a shorter time.
	duplicateProof = 5 * time.Second
	maxDuplicates  = 16
)

// duplicates has the processes that have called with a peer's id while another one answered. This host
// keeps refusing a copy, so that cannot take the place of an original that stops for a while.
type duplicates struct {
	mu   sync.Mutex // guards seen
	seen []duplicate
}

type duplicate struct {
	incarnation uint64
	since       time.Time
	isCopy      bool
}

// note notes a call of a process beside a living one.
func (d *duplicates) note(incarnation uint64, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.seen, func(e duplicate) bool { return e.incarnation == incarnation })
	if i < 0 {
		d.seen = append(d.seen[max(len(d.seen)+1-maxDuplicates, 0):], duplicate{incarnation: incarnation, since: now})
	} else if now.Sub(d.seen[i].since) >= duplicateProof {
		d.seen[i].isCopy = true
	}
}

func (d *duplicates) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seen = nil
}

func (d *duplicates) isCopy(incarnation uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.seen, func(e duplicate) bool { return e.isCopy && e.incarnation == incarnation })
}

// checkNoCopy returns an error if a process has run beside another one of the peer.
func (p *peer) checkNoCopy(incarnation uint64) error {
	if p.duplicates.isCopy(incarnation) {
		return fmt.Errorf("this process has run beside another node %d, "+
			"so one has a copy of the other's data directory: node %d refuses it until it restarts", p.node, p.host.node)
	}
	return nil
}

// checkSingle returns an error if the caller is not the process of its node that this host is
// connected to.
func (h *Host) checkSingle(caller link.Hello) error {
	p := h.peer(NodeID(caller.From))
	if p == nil || caller.Incarnation == p.incarnation.Load() {
		return nil
	}
	if s := p.current(); s == nil || s.incarnation == caller.Incarnation || !h.Alive(p.node) {
		return p.checkNoCopy(caller.Incarnation)
	}
	if caller.Cluster != "" { // a node without data may wait for the other to end
		p.duplicates.note(caller.Incarnation, time.Now())
	}
	return fmt.Errorf("node %d is connected to another process that is node %d: is this a copy of its data directory?",
		h.node, p.node)
}
