package raft

import hraft "github.com/hashicorp/raft"

// Campaign makes this replica stand for election at once. It does nothing if the replica leads
// already, has no vote yet, or could not append entries as the leader. There is no pre-vote, so a
// healthy leader would be deposed: call it only if the group has none.
func (g *Group) Campaign() { g.campaignAfter(0) }

// campaignAfter is Campaign for an election in a later term than the given one. It reports whether
// the replica stands.
func (g *Group) campaignAfter(term uint64) bool {
	if g.raft.State() == hraft.Leader || g.Joining() || !g.Votes() || g.disk.stalled() {
		return false
	}
	if g.disk.refusedWithin(refusalRest) && len(g.Voters()) > 1 {
		return false // another voter should lead
	}
	g.trans.campaign(g.raft, term)
	return true
}

// campaign makes the library stand for election at once, as a leadership transfer does. The
// election has a later term than after.
//
// A candidate would ignore that and go on waiting for votes, up to an election timeout. So it is
// made a follower first, by an append of a later term that names no leader.
func (t *groupTransport) campaign(r *hraft.Raft, after uint64) {
	header := hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax}
	if term := r.CurrentTerm(); r.State() == hraft.Candidate || term < after {
		t.tell(&hraft.AppendEntriesRequest{RPCHeader: header, Term: max(term+1, after)})
	}
	t.tell(&hraft.TimeoutNowRequest{RPCHeader: header})
}

// tell passes a request to the library and ignores the answer. The request is dropped if the
// library's queue is full.
func (t *groupTransport) tell(request any) {
	select {
	case t.requests <- hraft.RPC{Command: request, RespChan: make(chan hraft.RPCResponse, 1)}:
	default:
	}
}
