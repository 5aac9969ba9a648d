package health

import (
	"time"

	"balsa/internal/rules/nodestate"
	"balsa/raft"
	"balsa/server/peer"
)

const (
	// A disk is slow if all its recent probes took slowLimit, and slowFactor times as long as the
	// slowest recent probe of most other nodes.
	slowLimit  = 100 * time.Millisecond
	slowFactor = 10
	// quickLimit is the longest recent probe of a node to which a broken one sends its clients. So no
	// node withdraws if all share one struggling storage system.
	quickLimit = hangLimit / 2
)

// report is a node's health as it tells it to the others.
type report struct {
	Condition nodestate.Condition `json:"condition,omitempty"`
	Slowest   time.Duration       `json:"slowest_ns,omitempty"` // of the recent probes
	Fastest   time.Duration       `json:"fastest_ns,omitempty"`
}

// Fields implements peer.Message.
func (r *report) Fields(f *peer.Fields) { f.JSON(r) }

// isSlow compares this node's fastest recent probe with the reports of the others. A disk that was slow stays
// so until the difference has halved, whatever outliers the others have. So leaders do not move to and fro.
func isSlow(fastest time.Duration, was bool, others map[raft.NodeID]report) bool {
	if was {
		fastest *= 2
	}
	compared, faster := 0, 0
	for _, r := range others {
		theirs := r.Slowest
		if was {
			theirs = r.Fastest
		}
		if r.Condition.Broken() || r.Slowest == 0 {
			continue
		}
		if compared++; theirs*slowFactor <= fastest {
			faster++
		}
	}
	return fastest >= slowLimit && 2*faster > compared
}

// shouldWithdraw decides whether a node leaves its groups and sends its clients away. That helps only if
// a majority of the metadata's voters works. A node that was withdrawn takes a silent voter for working,
// because its own disk may keep it from connecting. A node that has lost files must acknowledge nothing.
func shouldWithdraw(self raft.NodeID, was bool, voters []raft.NodeID, all map[raft.NodeID]report) bool {
	working := 0
	for _, v := range voters {
		if r, heard := all[v]; !r.Condition.Broken() && (was || heard && r.Slowest < quickLimit) {
			working++
		}
	}
	own := all[self].Condition
	return own == nodestate.Lost || own.Broken() && 2*working > len(voters)
}
