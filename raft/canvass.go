package raft

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
)

// canvassPatience bounds the wait for the stances of the other voters. A busy node may be slow to
// answer that it leads.
const canvassPatience = 2 * time.Second

// verdict is the result of a canvass.
type verdict struct {
	wins     bool   // see couldWin
	term     uint64 // see couldWin
	claimed  bool   // the replica should leave the election to another voter
	unopened bool   // it should wait until another voter has opened
	// successor is the voter whose log is furthest ahead of the replica's, or NoNode.
	successor NodeID
}

// canvass asks the other voters whether this replica could win an election. It takes the place of
// Raft's pre-vote, which the library skips for a candidate that is told to stand.
func (c *campaign) canvass() verdict {
	g, patient := c.group, c.patient()
	q := c.question()
	q.awaitsOpening = c.awaitsOpening && patient && !c.wanted.longAgo(wantedPatience)
	stances, late := c.ask(q, c.voters)
	own := g.stance() // read last: it may have voted meanwhile
	others := slices.Collect(maps.Values(stances))
	v := verdict{successor: NoNode}
	v.term, v.wins = own.couldWin(others, len(c.voters))
	if !c.honoursClaims() || own.leader != NoNode || slices.ContainsFunc(others, func(s stance) bool { return s.leader != NoNode }) {
		return v
	}
	v.claimed = late && patient // that voter may lead
	furthest := own.end
	for _, node := range c.voters {
		other := stances[node]
		// A replica claims before it asks. So of two that claim, at least one yields.
		v.claimed = v.claimed || other.claims && !other.end.behind(own.end)
		v.unopened = v.unopened || other.unopened
		if furthest.behind(other.end) && !other.abstains {
			furthest, v.successor = other.end, node
		}
	}
	return v
}

// handOver gives the first turn to one other voter. If all were told, they would split the vote.
func (c *campaign) handOver(to NodeID) {
	q := c.question()
	q.handsOver = true
	c.ask(q, []NodeID{to})
}

func (c *campaign) question() *question {
	return &question{group: c.group.id, wantsStance: true, wantsClaims: true, wanted: c.wanted.isSet()}
}

// ask returns the stances of the other voters that answer. late is set if one that is alive did not
// answer in time.
func (c *campaign) ask(q *question, voters []NodeID) (stances map[NodeID]stance, late bool) {
	h := c.group.host
	ctx, cancel := context.WithTimeout(c.ctx, canvassPatience)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards the results
	stances, request := map[NodeID]stance{}, wire.Append([]byte{leaderService}, q)
	for _, v := range voters {
		if v == h.node || !h.Alive(v) {
			continue
		}
		wg.Go(func() {
			var s stance
			answer, err := h.peer(v).request(ctx, classControl, frameCall, request)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && wire.Decode(answer, &s) == nil {
				stances[v] = s
			}
			late = late || errors.Is(err, context.DeadlineExceeded) && h.Alive(v)
		})
	}
	wg.Wait()
	return stances, late
}

// couldWin reports whether no replica hears a leader, and a majority of the voters would vote for
// the replica with stance s. A healthy leader is safe, because a majority hears it. term is the
// latest term among the supporters: they may have voted in it already.
func (s stance) couldWin(others []stance, voters int) (term uint64, wins bool) {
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
