package leadership

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// electionTimeout bounds a request to elect the preferred leaders of any number of partitions.
const electionTimeout = time.Minute

// Elections serves administrators who request the election of preferred leaders. It asks the
// current leaders to hand over.
type Elections struct {
	peers    *peer.Peers
	image    func() *metadata.Image
	leader   func(raft.GroupID) raft.Leadership
	balancer *balancer
}

// ElectPreferred implements handler.Elections.
func (e *Elections) ElectPreferred(ctx context.Context, partitions []metadata.TopicPartition) []error {
	ctx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	byLeader := map[raft.NodeID][]raft.GroupID{}
	for _, p := range partitions {
		leader := e.leader(p.Group()).Leader
		byLeader[leader] = append(byLeader[leader], p.Group())
	}
	var mu sync.Mutex
	outcomes := map[raft.GroupID]error{}
	var wg sync.WaitGroup
	for leader, groups := range byLeader {
		wg.Go(func() {
			failed := e.handOver(ctx, leader, groups)
			mu.Lock()
			defer mu.Unlock()
			for _, id := range groups {
				outcomes[id] = failed[id]
			}
		})
	}
	wg.Wait()
	results := make([]error, len(partitions))
	for i, p := range partitions {
		results[i] = outcomes[p.Group()]
	}
	e.awaitElected(ctx, outcomes)
	return results
}

// handOver asks one leader to hand groups over. It returns an error for each group that stayed.
func (e *Elections) handOver(ctx context.Context, leader raft.NodeID, groups []raft.GroupID) map[raft.GroupID]error {
	if leader == raft.NoNode {
		return each(groups, kerr.PreferredLeaderNotAvailable)
	}
	request := election{left: uint32(electionTimeout.Milliseconds()), groups: make(map[raft.GroupID]log.Epoch, len(groups))}
	if deadline, ok := ctx.Deadline(); ok {
		request.left = uint32(max(0, time.Until(deadline).Milliseconds()))
	}
	for _, id := range groups {
		request.groups[id] = 0
	}
	stayed, err := peer.Call(ctx, e.peers, leader, electionsService, request)
	if err != nil {
		return each(groups, fmt.Errorf("%w: %w", kerr.RequestTimedOut, err))
	}
	failed := make(map[raft.GroupID]error, len(stayed))
	for id := range stayed {
		failed[id] = kerr.PreferredLeaderNotAvailable
	}
	return failed
}

func each(groups []raft.GroupID, err error) map[raft.GroupID]error {
	failed := make(map[raft.GroupID]error, len(groups))
	for _, id := range groups {
		failed[id] = err
	}
	return failed
}

// awaitElected waits until this broker knows the new leaders, or ctx ends. So the administrator
// sees them in the next metadata response. It empties outcomes meanwhile.
func (e *Elections) awaitElected(ctx context.Context, outcomes map[raft.GroupID]error) {
	image := e.image()
	poll(ctx, electionWait, func() bool {
		maps.DeleteFunc(outcomes, func(id raft.GroupID, err error) bool {
			p, ok := image.Partition(id.Topic, id.Partition)
			return err != nil || !ok || e.leader(id).Leader == p.Replicas[0]
		})
		return len(outcomes) == 0
	})
}

const electionsService peer.Service[election, leaderships] = peer.Elections

// election asks a leader to hand groups over to their preferred leaders. The answer has the groups
// that stayed. The epochs of both mean nothing.
type election struct {
	left   uint32 // how long the sender will wait, in milliseconds
	groups map[raft.GroupID]log.Epoch
}

// Fields implements wire.Message.
func (e *election) Fields(f *wire.Fields) {
	wire.Fixed32(f, &e.left)
	groupFields(f, &e.groups)
}

// serve hands over the groups that another broker names.
func (e *Elections) serve(ctx context.Context, _ raft.NodeID, request election) (leaderships, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(request.left)*time.Millisecond)
	defer cancel()
	stayed := leaderships{}
	for _, id := range e.balancer.elect(ctx, slices.Collect(maps.Keys(request.groups))) {
		stayed[id] = 0
	}
	return stayed, nil
}

const (
	// catchUpTimeout is how long preferred leaders may take to catch up. One that has just
	// restarted needs a moment, and the leader of an idle group notices it only when it next tries
	// to reach it.
	catchUpTimeout = 6 * time.Second
)

// elect hands over the groups that this node leads to their preferred leaders, even if a transfer
// failed recently. It returns the groups that stayed.
func (b *balancer) elect(ctx context.Context, groups []raft.GroupID) (stayed []raft.GroupID) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	b.mu.Lock()
	for _, id := range groups {
		delete(b.failed, id) // an administrator's request overrides the pause
	}
	b.mu.Unlock()
	timers.FollowLeader(ctx, catchUpTimeout, func() bool {
		stayed = b.electOnce(ctx, groups)
		return len(stayed) > 0
	})
	return stayed
}

func (b *balancer) electOnce(ctx context.Context, groups []raft.GroupID) []raft.GroupID {
	wanted := make(map[raft.GroupID]bool, len(groups))
	for _, id := range groups {
		wanted[id] = true
	}
	b.toPreferred(ctx, func(id raft.GroupID, _ raft.NodeID) bool { return wanted[id] })
	image := b.image()
	var stayed []raft.GroupID
	for _, g := range b.groups() {
		id := g.ID()
		p, ok := image.Partition(id.Topic, id.Partition)
		if wanted[id] && g.Leadership().Leader == b.node && ok && p.Replicas[0] != b.node {
			stayed = append(stayed, id)
		}
	}
	return stayed
}
