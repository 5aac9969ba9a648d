package raft

import (
	"context"
	"fmt"
	"slices"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft/internal/link"
)

// ConfirmLeadership returns nil if this replica leads in epoch, and no later epoch had a leader
// when the call began. A leader that is cut off or paused does not notice its successor at once. So
// it confirms its leadership before it answers from its memory, as in Raft's ReadIndex.
//
// It takes one round trip to a majority of the voters, and writes nothing. The error is ctx's or
// wraps ErrNotLeader. The wait ends after Timing.Lease at the latest.
//
// The library's VerifyLeader does not work without the library's heartbeats, see heartbeats.
func (g *Group) ConfirmLeadership(ctx context.Context, epoch log.Epoch) error {
	term := uint64(epoch)
	if !g.leadsIn(epoch) {
		return ErrNotLeader
	}
	voters := g.Voters()
	missing := len(voters)/2 + 1
	if i := slices.Index(voters, g.host.node); i >= 0 {
		voters, missing = slices.Delete(voters, i, i+1), missing-1
	}
	if missing == 0 {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, g.host.timing.Lease)
	defer cancel()
	answers := make(chan bool, len(voters))
	for _, v := range voters {
		go func() { answers <- g.trans.awaitFollowing(within, v, term) }()
	}
	for range voters {
		if <-answers {
			if missing--; missing == 0 {
				return nil
			}
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w: no majority follows it in epoch %d", ErrNotLeader, epoch)
}

// awaitFollowing sends heartbeats to a node until it accepts one. It returns false when ctx or the
// leadership ends.
func (t *groupTransport) awaitFollowing(ctx context.Context, node NodeID, term uint64) bool {
	for t.leadsIn(term) {
		if t.acceptsBeat(ctx, node, term) {
			return true
		}
		if !timers.Sleep(ctx, beatInterval) {
			break
		}
	}
	return false
}

// acceptsBeat sends one heartbeat. It returns true only if the node has not voted in a later term.
// A joiner cannot know that, so its answer does not count.
func (t *groupTransport) acceptsBeat(ctx context.Context, node NodeID, term uint64) bool {
	p := t.host.peer(node)
	if p == nil || t.disk.stalled() { // a leader whose disk hangs is silent, see heartbeats.take
		return false
	}
	var body wire.Encoder
	beatFields(body.Fields(), &t.group, &term)
	answer, err := p.request(ctx, link.ClassControl, link.FrameHeartbeats, body.B)
	if err != nil {
		return false
	}
	defer t.host.pool.Put(answer)
	d := wire.Decoder{B: answer}
	new(nodeStatus).Fields(d.Fields())
	result := nextBeatResult(&d)
	return result == beatAccepted || result == beatAcceptedNeedsAppend
}

// Barrier returns nil when this replica has committed an entry as leader, and applied all before
// it. Its state then has every change that any replica had applied when the call began.
func (g *Group) Barrier(ctx context.Context) error {
	if g.ephemeral != nil {
		return g.ConfirmLeadership(ctx, g.Leadership().Epoch)
	}
	return g.await(ctx, g.raft.Barrier(0))
}
