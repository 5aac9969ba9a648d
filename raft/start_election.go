package raft

import hraft "github.com/hashicorp/raft"

// campaignNow makes this replica start an election at once. It does nothing if the replica leads
// already, has no vote yet, or could not append entries as the leader. There is no pre-vote, so a
// healthy leader would be deposed: call it only if the group has none.
func (g *Group) campaignNow() { g.campaignAfter(0) }

// campaignAfter is campaignNow for an election in a later term than the given one. It reports whether
// the election starts.
func (g *Group) campaignAfter(term uint64) bool {
	if g.ephemeral != nil || g.raft.State() == hraft.Leader || g.Joining() || !g.Votes() || g.disk.stalled() {
		return false
	}
	if g.disk.refusedWithin(refusalRest) && len(g.Voters()) > 1 {
		return false // another voter should lead
	}
	g.trans.campaign(g.raft, term)
	return true
}

// campaign makes the library start an election at once, as a leadership transfer does. The
// election has a later term than after. A candidate would ignore the request and go on waiting for
// votes, so it is made a follower first.
func (t *groupTransport) campaign(r *hraft.Raft, after uint64) {
	if term := r.CurrentTerm(); r.State() == hraft.Candidate || term < after {
		t.followNobodyIn(max(term+1, after))
	}
	t.tell(&hraft.TimeoutNowRequest{RPCHeader: hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax}})
}

// followNobodyIn makes the library a follower that knows no leader, by an append that names none. A
// candidate obeys only if the term is later than its own.
func (t *groupTransport) followNobodyIn(term uint64) {
	t.tell(&hraft.AppendEntriesRequest{RPCHeader: hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax}, Term: term})
}

// tell passes a request to the library and ignores the answer. The request is dropped if the
// library's queue is full.
func (t *groupTransport) tell(request any) {
	select {
	case t.requests <- hraft.RPC{Command: request, RespChan: make(chan hraft.RPCResponse, 1)}:
	default:
	}
}
