package leadership

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/cluster"
)

const (
	// balanceInterval is how often a broker checks whether it should hand leaderships over. In
	// Kafka leader.imbalance.check.interval.seconds is 300, but here a transfer takes only
	// milliseconds.
	balanceInterval = 5 * time.Second
	// stableTime is how long the preferred leader must have been connected before it gets its
	// leaderships back.
	stableTime = 3 * time.Second
	// transferConcurrency bounds the transfers under way at once.
	transferConcurrency = 4
	transferTimeout     = 5 * time.Second
	// transferPause is the time after a failed transfer before the next attempt, because each
	// attempt blocks the group's producers.
	transferPause = time.Minute
)

// balancer moves leaderships. While the node runs, it returns them to the preferred leaders, so
// that a restarted node gets its leaderships back. Before the node stops, it hands all of them
// over.
type balancer struct {
	node   raft.NodeID
	host   *raft.Host
	groups func() []*raft.Group
	image  func() *cluster.Image
	logger *slog.Logger

	mu sync.Mutex // guards notBefore; elections that administrators request run beside the balancer
	// notBefore is the time of the next attempt for groups whose last transfer failed.
	notBefore map[raft.GroupID]time.Time
}

// resting reports whether a transfer of the group failed less than transferPause ago.
func (b *balancer) resting(id raft.GroupID, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return now.Before(b.notBefore[id])
}

// run returns leaderships to their preferred leaders until ctx ends.
func (b *balancer) run(ctx context.Context) {
	aliveSince := map[raft.NodeID]time.Time{}
	timers.Every(ctx, balanceInterval, func() {
		now := time.Now()
		stable := map[raft.NodeID]bool{}
		for n := range b.image().Brokers {
			switch {
			case !b.host.Accepts(n):
				delete(aliveSince, n)
			case aliveSince[n].IsZero():
				aliveSince[n] = now
			default:
				stable[n] = now.Sub(aliveSince[n]) >= stableTime
			}
		}
		moved := b.transfer(ctx, func(id raft.GroupID, replicas []raft.NodeID) raft.NodeID {
			if len(replicas) == 0 || replicas[0] == b.node || !stable[replicas[0]] || b.resting(id, now) {
				return raft.NoNode
			}
			return replicas[0]
		})
		if moved > 0 {
			b.logger.Info("returned leaderships to their preferred leaders", "partitions", moved)
		}
	})
}

// handOver moves all leaderships away from this node.
func (b *balancer) handOver(ctx context.Context) {
	moved := b.transfer(ctx, func(id raft.GroupID, replicas []raft.NodeID) raft.NodeID {
		var others []raft.NodeID
		for _, n := range replicas {
			if n != b.node && b.host.Accepts(n) {
				others = append(others, n)
			}
		}
		if len(others) == 0 {
			return raft.NoNode
		}
		return others[int(id.Partition)%len(others)]
	})
	if moved > 0 {
		b.logger.Info("handed over leaderships before stopping", "partitions", moved)
	}
}

// transfer hands over each group that this node leads to the node that target returns, unless that
// is NoNode. It returns the number of groups that moved.
func (b *balancer) transfer(ctx context.Context, target func(raft.GroupID, []raft.NodeID) raft.NodeID) int {
	slots := make(chan struct{}, transferConcurrency)
	image := b.image()
	var wg sync.WaitGroup
	moved := 0
	for _, g := range b.groups() {
		if l := g.Leadership(); l.Leader != b.node || !l.Ready {
			continue
		}
		topic := image.Topics[g.ID().Topic]
		if topic == nil || int(g.ID().Partition) >= len(topic.Partitions) {
			continue
		}
		to := target(g.ID(), topic.Partitions[g.ID().Partition].Replicas)
		// Proposals wait during a transfer, so hopeless ones are not attempted. A replica that is
		// being added has no vote yet.
		if to == raft.NoNode || !slices.Contains(g.Voters(), to) || !g.CaughtUp(to) || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, transferTimeout)
			defer cancel()
			if err := g.TransferLeadership(ctx, to); err != nil {
				b.logger.Debug("cannot transfer leadership", "group", g.ID(), "to", to, "err", err)
				b.mu.Lock()
				defer b.mu.Unlock()
				b.notBefore[g.ID()] = time.Now().Add(transferPause)
				return
			}
			b.mu.Lock()
			defer b.mu.Unlock()
			moved++
			delete(b.notBefore, g.ID())
		})
	}
	wg.Wait()
	return moved
}
