package raft

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// preVoteTimeout bounds the wait for the responses of the other voters. A busy node may be slow to
// answer that it leads.
const preVoteTimeout = 2 * time.Second

// preVoteResult is the result of a pre-vote.
type preVoteResult struct {
	wins     bool   // see couldWin
	term     uint64 // see couldWin
	defers   bool   // the replica should leave the election to another voter
	unopened bool   // it should wait until another voter has opened
	// successor is the voter whose log is furthest ahead of the replica's, or NoNode.
	successor NodeID
}

// preVote asks the other voters whether this replica could win an election. The library's own
// pre-vote is off: it would skip that anyway, because TimeoutNow starts each election.
func (c *campaign) preVote() preVoteResult {
	g, yields := c.group, c.stillYields()
	q := c.preVoteRequest()
	q.awaitsOpening = c.awaitsOpening && yields && !c.wanted.longAgo(wantedTimeout)
	responses, late := c.ask(q, c.voters)
	own := g.preVoteResponse() // read last: it may have voted meanwhile
	others := slices.Collect(maps.Values(responses))
	v := preVoteResult{successor: NoNode}
	v.term, v.wins = own.couldWin(others, len(c.voters))
	hearsLeader := func(s preVoteResponse) bool { return s.leader != NoNode }
	if !c.honoursCandidacies() || hearsLeader(own) || slices.ContainsFunc(others, hearsLeader) {
		return v
	}
	v.defers = late && yields // that voter may lead
	furthest := own.end
	for _, node := range c.voters {
		other := responses[node]
		// A replica sets its candidacy before it asks. So of two candidates, at least one yields.
		v.defers = v.defers || other.candidacy && !other.end.behind(own.end)
		v.unopened = v.unopened || other.unopened
		if furthest.behind(other.end) && !other.abstains {
			furthest, v.successor = other.end, node
		}
	}
	return v
}

// handOver gives the first rank to one other voter. If all were told, they would split the vote.
func (c *campaign) handOver(to NodeID) {
	q := c.preVoteRequest()
	q.handsOver = true
	c.ask(q, []NodeID{to})
}

func (c *campaign) preVoteRequest() *preVoteRequest {
	return &preVoteRequest{group: c.group.id, wanted: c.wanted.isSet()}
}

// ask returns the responses of the other voters that answer. late is set if one that is alive did
// not answer in time.
func (c *campaign) ask(q *preVoteRequest, voters []NodeID) (responses map[NodeID]preVoteResponse, late bool) {
	h := c.group.host
	ctx, cancel := context.WithTimeout(c.ctx, preVoteTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards the results
	responses, request := map[NodeID]preVoteResponse{}, wire.Append([]byte{preVoteService}, q)
	for _, v := range voters {
		if v == h.node || !h.hears(v) {
			continue
		}
		wg.Go(func() {
			var s preVoteResponse
			answer, err := h.peer(v).request(ctx, link.ClassControl, link.FrameCall, request)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && wire.Decode(answer, &s) == nil {
				responses[v] = s
			}
			late = late || errors.Is(err, context.DeadlineExceeded) && h.hears(v)
		})
	}
	wg.Wait()
	return responses, late
}

// couldWin reports whether no replica hears a leader, and a majority of the voters would vote for
// the replica whose own response is s. A healthy leader is safe, because a majority hears it. term
// is the latest term among the supporters: they may have voted in it already.
func (s preVoteResponse) couldWin(others []preVoteResponse, voters int) (term uint64, wins bool) {
	if s.leader != NoNode || s.abstains {
		return 0, false
	}
	votes := 1
	for _, other := range others {
		if other.leader != NoNode {
			return 0, false
		}
		if !other.abstains && !s.end.behind(other.end) {
			votes++
			term = max(term, other.term)
		}
	}
	return term, 2*votes > voters
}
