package raft

import (
	"cmp"
	"context"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/library"
)

// preVoteService answers a preVoteRequest with a preVoteResponse.
const preVoteService uint8 = 0

// preVoteRequest asks how a replica would vote.
type preVoteRequest struct {
	group         GroupID
	wanted        bool // clients wait for the group
	awaitsOpening bool // see campaign
	handsOver     bool // the caller cannot win, and gives its first rank to the replica
}

// Fields implements wire.Message.
func (q *preVoteRequest) Fields(f *wire.Fields) {
	groupFields(f, &q.group)
	reserved := [...]bool{true, true} // always set, and never read
	f.Bool(&reserved[0])
	f.Bits(&reserved[1], &q.wanted, &q.awaitsOpening, &q.handsOver)
}

// preVoteResponse says how a replica would answer a request for its vote. If it hears a leader, the
// other fields are zero.
type preVoteResponse struct {
	leader NodeID // the leader that it hears, or NoNode
	// abstains is set if the replica has no vote yet, or is busy with another election.
	abstains bool
	term     uint64
	end      logEnd
	// candidacy is set if other voters should leave the election to the replica, see
	// campaign.candidacy.
	candidacy bool
	// unopened is set if the node has no replica yet, but is opening replicas.
	unopened bool
}

// Fields implements wire.Message.
func (s *preVoteResponse) Fields(f *wire.Fields) {
	wire.Fixed32(f, &s.leader)
	f.Bool(&s.abstains)
	termField(f, &s.term)
	wire.Fixed64(f, &s.end.term)
	wire.Fixed64(f, &s.end.index)
	f.Bits(&s.candidacy, &s.unopened)
}

// logEnd is the last entry of a log.
type logEnd struct{ term, index uint64 }

// behind reports whether a log is less up to date than another, as Raft's election defines it.
func (e logEnd) behind(other logEnd) bool {
	return cmp.Or(cmp.Compare(e.term, other.term), cmp.Compare(e.index, other.index)) < 0
}

// logEnd returns the entry that the library compares in an election. It is the last one of the log
// or of the snapshot.
func (g *Group) logEnd() logEnd {
	if g.plog != nil { // see correctLastEntry
		index, epoch := g.plog.LastEntry()
		return logEnd{term: uint64(epoch), index: uint64(index)}
	}
	index, term := library.LastEntry(g.raft)
	return logEnd{term: term, index: index}
}

func (g *Group) preVoteResponse() preVoteResponse {
	if leader := g.heardLeader(); leader != NoNode {
		return preVoteResponse{leader: leader}
	}
	return preVoteResponse{
		leader: NoNode, abstains: g.Joining() || g.ballot.busy(),
		term: g.raft.CurrentTerm(), end: g.logEnd(), candidacy: g.hasCandidacy(),
	}
}

// hasCandidacy reports whether other voters should leave the next election to this replica. The
// candidacy of a node that is stuck lapses.
func (g *Group) hasCandidacy() bool {
	c := g.campaign.Load()
	if c == nil { // a replica that has just opened begins its campaign next
		voters := g.Voters()
		return time.Since(g.opened) < campaignStep && len(voters) > 0 && voters[0] == g.host.node
	}
	return c.candidacy.isSet() && (!c.candidacy.longAgo(stallLimit) || g.host.elections.advancing())
}

// servePreVote implements preVoteService. A node without a replica of the group promises its vote:
// the replica may be about to open, and a request for its vote waits for that.
func (h *Host) servePreVote(ctx context.Context, _ NodeID, payload []byte) ([]byte, error) {
	var q preVoteRequest
	if err := decodeBody(payload, &q); err != nil {
		return nil, err
	}
	s, g := preVoteResponse{leader: NoNode}, h.lookup(q.group)
	if g == nil && q.awaitsOpening && h.elections.opening.Load() > 0 && h.elections.progressing() {
		g, _ = h.awaitGroup(ctx, q.group, campaignStep)
		s.unopened = true
	}
	if g != nil {
		s = g.preVoteResponse()
		if q.wanted {
			g.Hurry()
		}
		if c := g.campaign.Load(); c != nil && q.handsOver {
			c.candidacy.set()
			c.wake()
		}
	}
	return wire.Append(nil, &s), nil
}
