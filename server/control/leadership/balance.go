package leadership

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
)

const (
	// balanceInterval is how often a broker checks whether it should hand leaderships over. In
	// Kafka leader.imbalance.check.interval.seconds is 300, but here a transfer takes only
	// milliseconds.
	balanceInterval = 5 * time.Second
	// transferConcurrency bounds the transfers under way at once.
	transferConcurrency = 4
	transferTimeout     = 5 * time.Second
	// transferPause is the time after a failed transfer before the next attempt, because each
	// attempt blocks the group's producers.
	transferPause = time.Minute
	// yieldPause replaces transferPause on a node that should not lead.
	yieldPause = 5 * time.Second
)

// balancer moves leaderships. It returns them to their preferred leaders, so that a restarted node gets
// its share back. hand_over.go has the moves away from this node.
type balancer struct {
	node   raft.NodeID
	nodes  *nodes.Table
	groups func() []*raft.Group
	image  func() *metadata.Image
	logger *slog.Logger

	mu     sync.Mutex                 // guards failed; elections that administrators request run beside the balancer
	failed map[raft.GroupID]time.Time // the time of each group's last transfer, if that failed
}

// failedWithin reports whether a transfer of the group failed less than d ago.
func (b *balancer) failedWithin(id raft.GroupID, d time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.failed[id]) < d
}

// run returns leaderships to their preferred leaders until ctx ends.
func (b *balancer) run(ctx context.Context) {
	timers.Every(ctx, balanceInterval, func() {
		moved := b.toPreferred(ctx, func(_ raft.GroupID, preferred raft.NodeID) bool {
			return b.nodes.Stable(preferred, time.Now())
		})
		if moved > 0 {
			b.logger.Info("returned leaderships to their preferred leaders", "partitions", moved)
		}
	})
}

// toPreferred hands the wanted groups to their preferred leaders, unless those are demoted or unhealthy.
func (b *balancer) toPreferred(ctx context.Context, wanted func(raft.GroupID, raft.NodeID) bool) int {
	return b.transfer(ctx, transferConcurrency, func(g *raft.Group, replicas []raft.NodeID) raft.NodeID {
		to := replicas[0]
		if to == b.node || !wanted(g.ID(), to) || b.nodes.Fitness(to, time.Now()) <= nodes.Demoted ||
			g.ReadsLess(to) || b.failedWithin(g.ID(), transferPause) {
			return raft.NoNode
		}
		return to
	})
}

// transfer hands over each group that this node leads to the node that target returns, unless that
// is NoNode. It returns the number of groups that moved.
func (b *balancer) transfer(
	ctx context.Context, concurrency int, target func(*raft.Group, []raft.NodeID) raft.NodeID,
) int {
	slots := make(chan struct{}, concurrency)
	image := b.image()
	var wg sync.WaitGroup
	var moved atomic.Int64
	for _, g := range b.groups() {
		if l := g.Leadership(); l.Leader != b.node || !l.Ready {
			continue
		}
		topic := image.TopicByID(g.ID().Topic)
		if topic == nil || int(g.ID().Partition) >= len(topic.Partitions) {
			continue
		}
		to := target(g, topic.Partitions[g.ID().Partition].Replicas)
		// Proposals wait during a transfer, so hopeless ones are not attempted. A replica that is
		// being added has no vote yet.
		if to == raft.NoNode || !slices.Contains(g.Voters(), to) || !g.CaughtUp(to) || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if b.move(ctx, g, to) {
				moved.Add(1)
			}
		})
	}
	wg.Wait()
	return int(moved.Load())
}

// move hands one group over, and reports whether that has succeeded.
func (b *balancer) move(ctx context.Context, g *raft.Group, to raft.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	err := g.TransferLeadership(ctx, to)
	b.mu.Lock()
	defer b.mu.Unlock()
	if delete(b.failed, g.ID()); err != nil {
		b.logger.Debug("cannot transfer leadership", "group", g.ID(), "to", to, "err", err)
		b.failed[g.ID()] = time.Now()
	}
	return err == nil
}
