package raft

import "time"

// heldUp notices that a loop of this node was held up: the process was paused, or had no processor.
// Answers of other nodes may wait unread then, so their silence means nothing. If the node gave up
// its peers and leaderships now, it would add elections to the load that has held it up.
type heldUp struct {
	last    time.Time // the last tick
	excused bool      // the last tick did not judge
	until   time.Time // the end of the excuse
}

// tick is called once in each interval. It reports whether the silence of others may be judged.
// After a late tick it may not, until they could answer a heartbeat of each group. One tick judges
// between two excuses, so that a node that is always late still notices a dead peer.
func (h *heldUp) tick(interval time.Duration, t Timing) bool {
	now := time.Now()
	if !h.last.IsZero() && now.Sub(h.last) > interval+t.frameEvery() && !h.excused {
		h.until = now.Add(beatParts * t.frameEvery())
	}
	h.last, h.excused = now, !now.After(h.until)
	return !h.excused
}
