package raft

import (
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
)

// removalPoll is how often holdBackRemoval reads the commit index.
const removalPoll = 10 * time.Millisecond

// holdBackRemoval waits until the removal of node is committed, if a request would tell node of it.
// It returns ErrNotLeader if the leadership ends first.
//
// If the leader died, the removed replica could otherwise be the only one with that entry. It would
// not start an election, and would refuse the others, whose logs are shorter. They still count it
// as a voter, and may need its vote.
func (t *groupTransport) holdBackRemoval(node NodeID, req *hraft.AppendEntriesRequest) error {
	isNode := func(s hraft.Server) bool { return parseNode(string(s.ID)) == node }
	for _, l := range req.Entries {
		// A change of an earlier term may precede the addition of node, which the commit may need.
		if !changesMembers(l) || l.Term != req.Term || l.Index <= req.LeaderCommitIndex ||
			slices.ContainsFunc(hraft.DecodeConfiguration(l.Data).Servers, isNode) {
			continue
		}
		for {
			if !t.leadsIn(req.Term) {
				return ErrNotLeader
			}
			if t.started.Load().CommitIndex() >= l.Index {
				break
			}
			timers.Sleep(t.ctx, removalPoll)
		}
	}
	return nil
}
