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
}

// canvass asks the other voters whether this replica could win an election. It takes the place of
// Raft's pre-vote, which the library skips for a candidate that is told to stand.
func (c *campaign) canvass() (v verdict) {
	g, patient := c.group, time.Since(c.began) < yieldPatience
	stances, late := c.ask(&question{
		group: g.id, wantsStance: true, wanted: c.wanted.isSet(), end: g.logEnd(),
		awaitsOpening: c.awaitsOpening && patient && !c.wanted.longAgo(wantedPatience),
	})
	own := g.stance() // read last: it may have voted meanwhile
	others := slices.Collect(maps.Values(stances))
	v.term, v.wins = own.couldWin(others, len(c.voters))
	if !patient || slices.ContainsFunc(others, func(s stance) bool { return s.leader != NoNode }) {
		return v
	}
	v.claimed = late // that voter may lead
	for node, other := range stances {
		// Of two replicas that claim the election, the earlier voter keeps it.
		precedes := !own.claims || slices.Index(c.voters, node) < slices.Index(c.voters, g.host.node)
		v.claimed = v.claimed || other.claims && precedes && !other.end.behind(own.end)
		v.unopened = v.unopened || other.unopened
	}
	return v
}

// ask returns the stances of the other voters that answer. late is set if one that is alive did not
// answer in time.
func (c *campaign) ask(q *question) (stances map[NodeID]stance, late bool) {
	h := c.group.host
	ctx, cancel := context.WithTimeout(c.group.trans.ctx, canvassPatience)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards the results
	stances, request := map[NodeID]stance{}, wire.Append([]byte{leaderService}, q)
	for _, v := range c.voters {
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
