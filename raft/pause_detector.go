package raft

import "time"

// pauseDetector notices that a loop of this node was held up: the process was paused, or had no
// processor. Answers of other nodes may wait unread then, so their silence means nothing. If the
// node gave up its peers and leaderships now, it would add elections to the load that has held it
// up.
type pauseDetector struct {
	last    time.Time // the last call
	excused bool      // the last call did not judge
	until   time.Time // the end of the excuse
}

// observe is called once in each interval. It reports whether the silence of others may be judged.
// After a late call it may not, until they could answer a heartbeat of each group. One call judges
// between two excuses, so that a node that is always late still notices a dead peer.
func (h *pauseDetector) observe(interval time.Duration, t Timing) bool {
	now := time.Now()
	if !h.last.IsZero() && now.Sub(h.last) > interval+t.frameEvery() && !h.excused {
		h.until = now.Add(beatParts * t.frameEvery())
	}
	h.last, h.excused = now, !now.After(h.until)
	return !h.excused
}
