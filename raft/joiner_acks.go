package raft

import (
	"context"
	"errors"
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
)

// errJoinerAck replaces an acknowledgement that must not count.
var errJoinerAck = errors.New("the replica lost its memory, so its acknowledgement does not count")

// asJoiner returns an answer of the library with the mark of a joiner, if it is an acknowledgement.
//
// A joiner has forgotten its term, so it follows a leader that it has helped to depose. That leader
// may still list it as a voter, and must not count it.
//
// The mark is NoRetryBackoff together with Success. The library sets and reads that field only in a
// refusal.
func asJoiner(answer any) any {
	switch a := answer.(type) {
	case *hraft.AppendEntriesResponse:
		marked := *a
		marked.NoRetryBackoff = a.NoRetryBackoff || a.Success
		return &marked
	case *hraft.InstallSnapshotResponse:
		return &hraft.AppendEntriesResponse{Term: a.Term, Success: a.Success, NoRetryBackoff: a.Success}
	}
	return answer
}

// fromJoiner reports whether an answer is an acknowledgement with the mark of asJoiner.
func fromJoiner(resp *hraft.AppendEntriesResponse) bool { return resp.Success && resp.NoRetryBackoff }

// isLearner reports whether node is a member without a vote.
func (t *groupTransport) isLearner(node NodeID) bool {
	member, voter := t.isMember(node)
	return member && !voter
}

// hearsJoiner reports whether node has answered as a joiner within Timing.Lease, and has
// acknowledged nothing that counts since.
func (t *groupTransport) hearsJoiner(node NodeID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.followers[node]
	return f != nil && !f.heardJoining.before(f.lastContact()) && !f.heardJoining.longAgo(t.host.timing.Lease)
}

// canRemoveJoiner reports whether one of the voters is a joiner, and the library would accept its
// removal. A leader that hears exactly half of the voters then stays in office. That half is a
// majority after the removal, but could not elect a leader before it.
//
// The library accepts a change only if the present members and an entry of this term are committed.
// Any other leader may be deposed already, and would keep its successor from being elected.
func (g *Group) canRemoveJoiner(voters []NodeID) bool {
	l := g.Leadership()
	return l.Ready && g.changingIn.Load() != uint64(l.Epoch) && slices.ContainsFunc(voters, g.trans.hearsJoiner)
}

// awaitRemoval holds back the acknowledgement of a joiner that is not a learner. It returns nil when
// the joiner's removal is committed: the library then counts it for nothing.
//
// An error at once would be safe too. But the library would repeat the request after ever longer
// pauses, the last time when the replica may have joined again.
func (t *groupTransport) awaitRemoval(node NodeID, term uint64) error {
	began := time.Now()
	t.mu.Lock()
	f := t.follower(node)
	t.mu.Unlock()
	if _, voter := t.isMember(node); !voter {
		return errJoinerAck // the library shows a removal just before it stops counting the node
	}
	if t.hasJoined(node, term) {
		return errJoinerAck // the answer is older than its promotion, which makes the library send again
	}
	for timers.Sleep(t.ctx, beatInterval) && t.leadsIn(term) {
		t.mu.Lock()
		removed, heard := t.followers[node] != f, f.lastContact().After(began) // see forget
		t.mu.Unlock()
		if removed {
			return nil
		}
		if heard {
			break // it has joined, but hasJoined got no answer
		}
	}
	return errJoinerAck
}

// hasJoined asks a node whether it follows this leader as a full member.
func (t *groupTransport) hasJoined(node NodeID, term uint64) bool {
	ctx, cancel := context.WithTimeout(t.ctx, t.host.timing.Lease)
	defer cancel()
	return t.acceptsBeat(ctx, node, term)
}
