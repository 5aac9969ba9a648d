package raft

import "time"

// heldUp notices that a loop of this node was held up: the process was paused, or had no processor.
// Answers of other nodes may wait unread then, so their silence means nothing. If the node gave up
// its peers and leaderships now, it would add elections to the load that has held it up.
type heldUp struct {
	last  time.Time // the last tick
	until time.Time // the end of the excuse
}

// tick is called once in each interval. It reports whether the silence of others may be judged.
// After a late tick it may not, until they could answer a heartbeat of each group. Such an excuse is
// not renewed at once, so that a node that is always late still notices a dead peer.
func (h *heldUp) tick(interval time.Duration, t Timing) bool {
	now, excuse := time.Now(), beatParts*t.frameEvery()
	if !h.last.IsZero() && now.Sub(h.last) > interval+t.frameEvery() && now.Sub(h.until) > excuse {
		h.until = now.Add(excuse)
	}
	h.last = now
	return now.After(h.until)
}
