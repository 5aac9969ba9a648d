package raft

import (
	"slices"

	"balsa/raft/internal/link"
)

// Withdraw takes this node out of all its groups because its disk is broken, or lets it return. Meanwhile
// its replicas neither lead, vote nor acknowledge. Its peers treat it as dead, but Call still works.
func (h *Host) Withdraw(withdrawn bool) {
	h.sick.Store(withdrawn)
	h.updateWithdrawn()
}

// Release ends HostConfig.Held.
func (h *Host) Release() {
	h.held.Store(false)
	h.updateWithdrawn()
}

// updateWithdrawn is called after each change of a reason to withdraw.
func (h *Host) updateWithdrawn() {
	h.withdrawing.Lock()
	defer h.withdrawing.Unlock()
	h.withdrawn.Store(h.Refusal() != nil || h.sick.Load() || h.held.Load())
}

// Stalled reports whether a write of any replica has been under way for more than five seconds.
func (h *Host) Stalled() bool {
	return slices.ContainsFunc(h.openGroups(), func(g *Group) bool { return g.disk.hangs() })
}

// setWithdrawn records whether the peer has withdrawn. That ends the session once, because its
// requests may wait for the peer's disk.
func (h *heartbeats) setWithdrawn(s *session, withdrawn bool) {
	if was := h.withdrawn.Swap(withdrawn); withdrawn && !was {
		s.conns[link.ClassControl].Close()
		h.peer.host.peerDied(h.peer.node, "its disk is broken")
	}
}
