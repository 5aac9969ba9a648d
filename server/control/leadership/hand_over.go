package leadership

import (
	"context"
	"slices"
	"time"

	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/nodes"
)

// yieldConcurrency replaces transferConcurrency on a node with a slow disk, where each transfer takes
// several fsyncs.
const yieldConcurrency = 256

// successor returns one of the fittest voters that have caught up and are fitter than own, or NoNode.
func (b *balancer) successor(g *raft.Group, candidates []raft.NodeID, own nodes.Fitness) raft.NodeID {
	var fittest []raft.NodeID
	best, voters, now := own+1, g.Voters(), time.Now()
	for _, n := range candidates {
		switch f := b.nodes.Fitness(n, now); {
		case n == b.node || f < best || !slices.Contains(voters, n) || !g.CaughtUp(n) || g.ReadsLess(n):
		case (own == nodes.Impaired || own == nodes.Slow) && !b.nodes.Stable(n, now): // its disk may be as bad
		case f > best:
			best, fittest = f, []raft.NodeID{n}
		default:
			fittest = append(fittest, n)
		}
	}
	if len(fittest) == 0 {
		return raft.NoNode
	}
	return fittest[int(g.ID().Partition)%len(fittest)]
}

// HandOver moves all leaderships away from this broker, which is about to stop.
func (v *View) HandOver(ctx context.Context) {
	if moved := v.handOver(ctx, nodes.Absent); moved > 0 {
		v.balancer.logger.Info("handed over leaderships before stopping", "partitions", moved)
	}
}

// yield moves leaderships to fitter nodes while this one is demoted, or its disk or clock is bad. So
// they stay if all nodes are alike. A withdrawn node cannot hand over: the others elect its successors.
func (v *View) yield(ctx context.Context) {
	own := v.nodes.Fitness(v.node, time.Now())
	if own == nodes.Absent || own > nodes.Demoted || v.nodes.Withdrawn() {
		return
	}
	if moved := v.handOver(ctx, own); moved > 0 {
		state := v.nodes.State(v.node, time.Now())
		v.balancer.logger.Info("handed over leaderships to fitter nodes",
			"partitions", moved, "disk", state.Disk.Predicate(), "demoted", state.Demoted,
			"wrong clock", own == nodes.WrongClock)
	}
}

// handOver moves leaderships to nodes that are fitter than own, and returns their number. It also
// moves that of the metadata: otherwise clients would be told for a moment that there is no controller.
func (v *View) handOver(ctx context.Context, own nodes.Fitness) int {
	b, concurrency := v.balancer, transferConcurrency
	if v.nodes.Disk(v.node, time.Now()) == nodestate.Slow {
		concurrency = yieldConcurrency
	}
	moved := b.transfer(ctx, concurrency, func(g *raft.Group, replicas []raft.NodeID) raft.NodeID {
		if own != nodes.Absent && b.failedWithin(g.ID(), yieldPause) {
			return raft.NoNode
		}
		return b.successor(g, replicas, own)
	})
	if own != nodes.Absent && b.failedWithin(raft.MetadataGroup, yieldPause) {
		return moved
	}
	for candidates := v.nodes.Brokers(); v.Controller() == v.node && ctx.Err() == nil; {
		to := b.successor(v.metadata.Group, candidates, own)
		if to == raft.NoNode || b.move(ctx, v.metadata.Group, to) {
			break
		}
		candidates = slices.DeleteFunc(candidates, func(n raft.NodeID) bool { return n == to })
	}
	return moved
}
