package raft

import (
	"cmp"
	"context"
	"strconv"
	"sync"
	"time"

	"balsa/internal/wire"
)

// leaderService tells a voter that wants to stand for election about another replica. The request
// is a group id, and the answer a stance.
//
// Earlier releases accept only an answer of 4 bytes, the leader. So the other fields are sent only
// if wantsStance follows the group id. Earlier releases ignore that byte.
const (
	leaderService uint8 = 0
	wantsStance   byte  = 1
)

// canvassPatience bounds the wait for the stances of the other voters.
const canvassPatience = 500 * time.Millisecond

// stance says how a replica would answer a request for its vote. If it hears a leader, the other
// fields are zero. They are also zero in the answer of an earlier release, which therefore counts
// as a vote for any candidate.
type stance struct {
	leader NodeID // the leader that it hears, or NoNode
	// abstains is set if the replica has no vote yet, or is busy with another election.
	abstains bool
	term     uint64
	end      logEnd
}

// leaderLen is the length of a stance's first field.
const leaderLen = 4

// Fields implements wire.Message.
func (s *stance) Fields(f *wire.Fields) {
	wire.Fixed32(f, &s.leader)
	if f.Reading() && !f.More() {
		return
	}
	f.Bool(&s.abstains)
	termField(f, &s.term)
	wire.Fixed64(f, &s.end.term)
	wire.Fixed64(f, &s.end.index)
}

// logEnd is the last entry of a log.
type logEnd struct{ term, index uint64 }

// behind reports whether a log is less up to date than another, as Raft's election defines it.
func (e logEnd) behind(other logEnd) bool {
	return cmp.Or(cmp.Compare(e.term, other.term), cmp.Compare(e.index, other.index)) < 0
}

// logEnd returns the entry that the library compares in an election. It is the last one of the log
// or of the snapshot. Only Stats has its term.
func (g *Group) logEnd() logEnd {
	stats := g.raft.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // the library has formatted it
		return n
	}
	entry := logEnd{term: number("last_log_term"), index: number("last_log_index")}
	if index := number("last_snapshot_index"); index > entry.index {
		return logEnd{term: number("last_snapshot_term"), index: index}
	}
	return entry
}

func (g *Group) stance() stance {
	if leader := g.heardLeader(); leader != NoNode {
		return stance{leader: leader}
	}
	return stance{leader: NoNode, abstains: g.Joining() || g.ballot.busy(), term: g.raft.CurrentTerm(), end: g.logEnd()}
}

// serveLeader implements leaderService. A node without a replica of the group promises its vote:
// the replica may be about to open, and a request for its vote waits for that.
func (h *Host) serveLeader(_ context.Context, _ NodeID, payload []byte) ([]byte, error) {
	if len(payload) < groupIDLen {
		return nil, frameErr(wire.ErrTruncated)
	}
	s := stance{leader: NoNode}
	if g := h.lookup(parseGroupID(payload)); g != nil {
		s = g.stance()
	}
	answer := wire.Append(nil, &s)
	if len(payload) == groupIDLen {
		return answer[:leaderLen], nil
	}
	return answer, nil
}

// canvass asks the other voters whether this replica could win an election. It takes the place of
// Raft's pre-vote, which the library skips for a candidate that is told to stand.
func (g *Group) canvass(ctx context.Context, voters []NodeID) (term uint64, wins bool) {
	ctx, cancel := context.WithTimeout(ctx, canvassPatience)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards others
	var others []stance
	for _, v := range voters {
		if v == g.host.node || !g.host.Alive(v) {
			continue
		}
		wg.Go(func() {
			var s stance
			answer, err := g.host.Call(ctx, v, leaderService, append(g.id.appendTo(nil), wantsStance))
			if err != nil || wire.Decode(answer, &s) != nil {
				return // without an answer there is probably no vote either
			}
			mu.Lock()
			defer mu.Unlock()
			others = append(others, s)
		})
	}
	wg.Wait()
	return g.stance().couldWin(others, len(voters)) // read last: it may have voted meanwhile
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
