package archiver

import (
	"slices"

	"balsa/raft"
	"balsa/server/archive/lease"
)

// A node that is missing in a round may have been idle, or cut off from the store. A restore tells these
// apart by the confirmed points in the leases, and otherwise goes back to keep transactions whole. So a
// point is reported only when the store alone proves it.

// leases are the states of a cluster's nodes. A node that does not answer has its last one, without Held.
type leases map[raft.NodeID]lease.State

// canProve reports whether a restore can tell that a confirmed point is whole.
func (l leases) canProve(point int64) bool {
	var round int64 // the last one with an object up to the point
	for _, s := range l {
		if n, _ := slices.BinarySearch(s.Written, point+1); n > 0 {
			round = max(round, s.Written[n-1])
		} else if len(s.Written) > 0 { // the earlier ones are unknown
			round = point
		}
	}
	for _, s := range l {
		if !slices.Contains(s.Written, round) || s.Behind >= round {
			return l.hasNoted(func(noted lease.Span) bool { return noted.From <= point && round <= noted.To })
		}
	}
	return true
}

// hasNoted reports whether the last span of some lease matches.
func (l leases) hasNoted(matches func(lease.Span) bool) bool {
	for _, s := range l {
		if matches(s.Noted) {
			return true
		}
	}
	return false
}

// isFirst reports whether a node has the lowest id among the nodes that hold their lease.
func (l leases) isFirst(node raft.NodeID) bool {
	for other, s := range l {
		if other < node && s.Held {
			return false
		}
	}
	return true
}

// advance takes a newly confirmed point, and reports the latest one that the leases prove.
func (p *proof) advance(point int64, l leases) {
	// In a busy cluster the leases may never prove the latest point. So an earlier one is kept until they do.
	if p.waiting != 0 && l.canProve(p.waiting) {
		p.reported, p.waiting = p.waiting, 0
	} else if l.hasNoted(func(noted lease.Span) bool { return noted.From > p.waiting }) { // it was skipped
		p.waiting = 0
	}
	if p.point = max(p.point, point); p.point <= p.reported {
		return
	}
	if l.canProve(p.point) {
		p.reported, p.waiting = p.point, 0
	} else if p.waiting == 0 {
		p.waiting = p.point
	}
}
