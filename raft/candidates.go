package raft

import (
	"errors"

	hraft "github.com/hashicorp/raft"
)

// errNoVoter refuses to start an election. The library would start it, and could then lead a group
// in which it has no vote.
var errNoVoter = errors.New("this replica is not a voter, as far as it knows")

// prepareElection adapts a request of an election to the library, or refuses it.
func (g *Group) prepareElection(request any) error {
	switch r := request.(type) {
	case *hraft.RequestVoteRequest:
		g.vouchFor(&r.RPCHeader, logEnd{term: r.LastLogTerm, index: r.LastLogIndex})
	case *hraft.TimeoutNowRequest:
		if !g.Votes() {
			return errNoVoter
		}
		// The loser of an election stays a candidate for that term, and would ignore the request.
		if g.raft.State() == hraft.Candidate && g.Leadership().Leader != NoNode {
			g.trans.followNobodyIn(g.raft.CurrentTerm() + 1)
		}
	}
	return nil
}

// vouchFor lets a candidate pass the library's check of the membership, if its promotion may be
// among the entries that this replica lacks. Raft votes without regard to the membership (Ongaro's
// thesis, 4.1): otherwise a replica that lags could never help to elect a new voter.
//
// The check stays for other candidates, and while a leader is heard. It keeps a removed replica
// from raising the term.
//
// The library checks the header's ID, and records the vote for its Addr. So the ID becomes that of
// any voter.
func (g *Group) vouchFor(candidate *hraft.RPCHeader, end logEnd) {
	if _, voter := g.isMember(parseNode(string(candidate.ID))); voter || g.hearsLeader() {
		return
	}
	if voters := g.Voters(); len(voters) > 0 && g.logEnd().behind(end) {
		candidate.ID = rpcHeader(voters[0]).ID
	}
}
