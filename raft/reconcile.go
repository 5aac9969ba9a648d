package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
)

// Target is the membership that a group should have.
type Target struct {
	Voters   []NodeID // the first is the preferred leader
	Learners []NodeID // members without a vote
	// Majority allows Reconcile to remove other voters as soon as a majority of Voters is in
	// service. Otherwise all of Voters must be.
	Majority bool
}

func (t Target) has(n NodeID) bool {
	return slices.Contains(t.Voters, n) || slices.Contains(t.Learners, n)
}

// Reconciled is the result of a call of Reconcile.
type Reconciled struct {
	// Done means that the membership is the target, and all members are in service and caught up.
	Done bool
	// Waiting says what the next step is waiting for. It is empty after a step, and when Done.
	Waiting string
	// CatchingUp means that the group waits for a replica that is receiving the entries that it
	// lacks.
	CatchingUp bool
}

// Reconcile takes the next step that brings the membership closer to target, if one is possible.
// Call it on the leader until the result is Done. No state is kept between calls: after a crash,
// with a new leader or with a new target, the next call starts from the present membership.
//
// It removes a voter only after all of target's voters have caught up. The exception is a voter
// that lost its memory: that is removed once a majority of the others is in service. An unreadable
// voter is rebuilt only when all others are in service.
//
// It returns ErrNotLeader, or the reason why a step failed. A failed step may have taken effect.
func (g *Group) Reconcile(ctx context.Context, target Target) (Reconciled, error) {
	l := g.Leadership()
	if l.Leader != g.host.node || !l.Ready {
		return Reconciled{}, ErrNotLeader
	}
	if len(target.Voters) == 0 {
		return Reconciled{}, errors.New("a group needs a voter")
	}
	if g.ephemeral != nil {
		return Reconciled{Done: true}, nil // its members never change
	}
	s := nextStep(g.groupView(ctx, target))
	if s.kind != stepWait && s.kind != stepDone {
		g.logger.Info("membership changes", "step", s.kind.String(), "node", s.node, "epoch", l.Epoch)
	}
	switch s.kind {
	case stepDone:
		return Reconciled{Done: true}, nil
	case stepWait:
		return Reconciled{Waiting: s.why, CatchingUp: s.catchingUp}, nil
	}
	err := g.takeStep(ctx, s)
	if errors.Is(err, errDirectoryJoins) {
		return Reconciled{Waiting: err.Error()}, nil
	}
	return Reconciled{}, err
}

// takeStep carries out a step.
func (g *Group) takeStep(ctx context.Context, s step) error {
	switch s.kind {
	case stepAdd:
		return g.addLearner(ctx, s.node)
	case stepPromote:
		return g.promote(ctx, s.node)
	case stepRemove:
		return g.remove(ctx, s.node)
	case stepAdmit:
		if err := g.admitLearner(ctx, s.node, s.incarnation); err != nil {
			return fmt.Errorf("admit node %d to group %s: %w", s.node, g.id, err)
		}
		return nil
	case stepRebuild:
		return g.rebuild(ctx, s)
	case stepTransfer:
		return g.TransferLeadership(ctx, s.node)
	}
	return fmt.Errorf("no such step: %d", s.kind)
}

// rebuild makes a replica start again with nothing. First it proves that the replica's removal as a
// voter is committed, because its acknowledgements must not count any more.
func (g *Group) rebuild(ctx context.Context, s step) error {
	if _, _, err := g.proven(ctx); err != nil {
		return err
	}
	if _, voter := g.isMember(s.node); voter {
		return fmt.Errorf("rebuild replica %d of group %s: it has a vote", s.node, g.id)
	}
	request := wire.Append(nil, &memberRequest{op: memberRebuild, group: g.id, incarnation: s.incarnation})
	if _, err := g.host.Call(ctx, s.node, memberService, request); err != nil {
		return fmt.Errorf("rebuild replica %d of group %s: %w", s.node, g.id, err)
	}
	return nil
}

// reportTimeout bounds the wait for the reports of other nodes.
const reportTimeout = 2 * time.Second

// groupView gathers the input of nextStep.
func (g *Group) groupView(ctx context.Context, target Target) groupView {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	o := groupView{
		self: g.host.node, target: target, members: g.Members(), replicas: map[NodeID]replicaView{},
		short: map[NodeID]bool{}, compacted: g.state != nil && g.state.machine.Compacted(),
	}
	o.replicas[o.self] = replicaView{report: report{condition: g.fullCondition()}, caughtUp: true}
	nodes := slices.Concat(target.Voters, target.Learners)
	for _, m := range o.members {
		if !slices.Contains(nodes, m.Node) {
			nodes = append(nodes, m.Node)
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range nodes {
		if n == o.self {
			continue
		}
		wg.Go(func() {
			v := replicaView{report: g.ask(ctx, n), caughtUp: g.CaughtUp(n)}
			mu.Lock()
			defer mu.Unlock()
			o.replicas[n] = v
			if p := g.host.peer(n); p != nil {
				o.short[n] = Space(p.beats.space.Load()) > SpaceAmple
			}
		})
	}
	wg.Wait()
	return o
}
