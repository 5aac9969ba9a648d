package raft

import "time"

// Alive reports whether node answered recently, see Timing.Heartbeat, and has not withdrawn. This node
// is always alive.
func (h *Host) Alive(node NodeID) bool {
	if node == h.node {
		return true
	}
	p := h.peer(node)
	return p != nil && p.beats.alive()
}

// Refuses reports whether the host of a node has refused the last connection. Then no process runs
// there, unless a firewall has answered.
func (h *Host) Refuses(node NodeID) bool {
	p := h.peer(node)
	return p != nil && p.refuses.Load()
}

// hears is like Alive, but also counts a response that may be old. Elections use it, so that a
// pause of this node deposes no leader.
func (h *Host) hears(node NodeID) bool {
	if node == h.node {
		return true
	}
	p := h.peer(node)
	return p != nil && p.beats.hasRecentSign()
}

// noteSign notes that a response of the peer has been read.
func (h *heartbeats) noteSign() {
	now := time.Now()
	if h.lastSign.longAgo(h.peer.host.timing.silence()) {
		h.resumed.at.Store(&now)
	}
	h.lastSign.at.Store(&now)
}

func (h *heartbeats) hasRecentSign() bool {
	return h.lastSign.isSet() && !h.lastSign.longAgo(h.peer.host.timing.silence()) && !h.withdrawn.Load()
}

// alive implements Host.Alive. The response that ends a long silence may have waited unread while
// this process was paused. So the peer must also answer a frame that was not old at that time.
func (h *heartbeats) alive() bool {
	if !h.hasRecentSign() {
		return false
	}
	resumed := h.resumed.at.Load()
	return resumed == nil || !h.answered.before(resumed.Add(-h.peer.host.timing.silence()))
}
