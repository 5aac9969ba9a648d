package raft

import (
	"time"

	"balsa/raft/internal/link"
)

const (
	// An append waits for the window for liveWait at most. It may wait for catchUpWait if its follower
	// is catching up, and no commit needs that follower.
	liveWait    = 25 * time.Millisecond
	catchUpWait = 500 * time.Millisecond
)

// enterWindow gives a large chunk a slot in the window of its node, and reports whether it had to wait.
func (t *groupTransport) enterWindow(s *session, node NodeID, c *chunk) (waited bool) {
	if timeout := t.windowTimeout(node, c.header.term, c.records.Bytes); timeout > 0 {
		c.leave, waited = s.window.Acquire(timeout)
	}
	return waited
}

// windowTimeout returns how long an append to node may wait for the window. 0 means that the append
// bypasses the window.
func (t *groupTransport) windowTimeout(node NodeID, term uint64, bytes int64) time.Duration {
	if bytes < link.SmallFrame {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	keepsUp := func(_ NodeID, f *followerState) bool {
		return f.prevIndex >= t.lastIndex() || time.Since(f.ackedAt) < catchUpWait
	}
	switch {
	case !t.followers[node].follows(term) && t.hasMajority(term, keepsUp):
		return catchUpWait
	case t.host.quiet.recent():
		return liveWait
	default:
		return 0
	}
}
