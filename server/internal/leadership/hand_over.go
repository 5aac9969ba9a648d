package leadership

import (
	"context"
	"slices"
	"time"

	"balsa/internal/rules/nodestate"
	"balsa/raft"
)

// yieldConcurrency replaces transferConcurrency on a node with a slow disk, where each transfer takes
// several fsyncs.
const yieldConcurrency = 256

// fitness says how well a node is suited to lead.
type fitness int

const (
	absent   fitness = iota // it is down or stops
	impaired                // its disk is full or broken
	slow
	demoted
	flapping
	fit
)

func (b *balancer) fitness(node raft.NodeID) fitness {
	switch disk := b.disk(node); {
	case !b.host.Accepts(node):
		return absent
	case disk == nodestate.Slow:
		return slow
	case disk.AffectsNode():
		return impaired
	case b.isDemoted(node):
		return demoted
	case b.records.of(node).flaps(time.Now()):
		return flapping
	}
	return fit
}

func (b *balancer) isDemoted(node raft.NodeID) bool { return b.image().Demoted(node) }

// well reports whether a node runs, and has a healthy disk.
func (b *balancer) well(node raft.NodeID) bool { return b.fitness(node) >= demoted }

// successor returns one of the fittest voters that have caught up and are fitter than own, or NoNode.
func (b *balancer) successor(g *raft.Group, candidates []raft.NodeID, own fitness) raft.NodeID {
	var fittest []raft.NodeID
	best, voters := own+1, g.Voters()
	for _, n := range candidates {
		switch f := b.fitness(n); {
		case n == b.node || f < best || !slices.Contains(voters, n) || !g.CaughtUp(n) || g.ReadsLess(n):
		case (own == impaired || own == slow) && !b.records.of(n).stable(time.Now()): // its disk may be as bad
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
	if moved := v.handOver(ctx, absent); moved > 0 {
		v.balancer.logger.Info("handed over leaderships before stopping", "partitions", moved)
	}
}

// yield moves leaderships to fitter nodes while this one is demoted, or its disk is unhealthy. So they
// stay if all nodes are alike. A withdrawn node cannot hand over: the others elect its successors.
func (v *View) yield(ctx context.Context) {
	b := v.balancer
	own := b.fitness(v.node)
	if v.host.DeclineLeaderships(own <= demoted); own > absent && own <= demoted && !v.health.Withdrawn() {
		if moved := v.handOver(ctx, own); moved > 0 {
			b.logger.Info("handed over leaderships to fitter nodes",
				"partitions", moved, "disk", b.disk(v.node).Predicate(), "demoted", b.isDemoted(v.node))
		}
	}
}

// handOver moves leaderships to nodes that are fitter than own, and returns their number. It also
// moves that of the metadata: otherwise clients would be told for a moment that there is no controller.
func (v *View) handOver(ctx context.Context, own fitness) int {
	b, concurrency := v.balancer, transferConcurrency
	if b.disk(v.node) == nodestate.Slow {
		concurrency = yieldConcurrency
	}
	moved := b.transfer(ctx, concurrency, func(g *raft.Group, replicas []raft.NodeID) raft.NodeID {
		if own != absent && b.failedWithin(g.ID(), yieldPause) {
			return raft.NoNode
		}
		return b.successor(g, replicas, own)
	})
	if own != absent && b.failedWithin(raft.MetadataGroup, yieldPause) {
		return moved
	}
	for candidates := v.Brokers(); v.Controller() == v.node && ctx.Err() == nil; {
		to := b.successor(v.metadata.Group, candidates, own)
		if to == raft.NoNode || b.move(ctx, v.metadata.Group, to) {
			break
		}
		candidates = slices.DeleteFunc(candidates, func(n raft.NodeID) bool { return n == to })
	}
	return moved
}
