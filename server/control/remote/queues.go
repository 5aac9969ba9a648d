package remote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

const (
	// queueInterval is how often acknowledged records are deleted.
	queueInterval = time.Second
	// floorsTimeout is how long the offsets may be unavailable before a warning is logged.
	floorsTimeout = time.Minute
)

// Queues deletes records from queues (cleanup.policy=ack) when no group needs them any more. It
// does so for the queues that this node leads.
type Queues struct {
	Config
	partitions *partition.Manager
	committed  func([]metadata.TopicID) ([]int32, []coordinator.CommittedFloor) // coordinator.Host.Committed
	warning    throttle.LogLine                                                 // only Run uses it
}

// Run deletes records until ctx ends. It sends requests only if this node leads queues with records
// that may be deleted.
func (q *Queues) Run(ctx context.Context) {
	timers.Every(ctx, queueInterval, func() { q.look(ctx) })
}

func (q *Queues) look(ctx context.Context) {
	due := map[*partition.Partition]partition.Reclaimable{}
	topics := map[metadata.TopicID]struct{}{}
	for _, p := range q.partitions.Queues() {
		p.Delivery().PassUnwanted()
		p.ExpireQueue()
		if r, ok := p.Reclaimable(); ok {
			due[p] = r
			topics[p.ID.Topic] = struct{}{}
		}
	}
	if len(due) == 0 {
		return
	}
	floors, err := q.floors(ctx, topics) // must follow the call of Reclaimable
	if err != nil {
		q.complain(time.Now(), err)
	} else {
		q.warning = throttle.LogLine{}
	}
	for p, r := range due {
		p.ReclaimQueue(r, floors.of(p.TopicPartition()))
	}
}

// complain logs at intervals that queues are not cleaned up, because disks may fill up then.
func (q *Queues) complain(now time.Time, err error) {
	if q.warning.Lasts(now, floorsTimeout) {
		q.Logger.Warn("acknowledged records cannot be deleted from queues", "err", err)
	}
}

// errShards means that some coordinator shard has no leader that answers.
var errShards = errors.New("some group coordinators do not answer")

// floors has the lowest offset that any consumer group still needs, for each partition that groups
// use. nil means that they are unknown.
type floors map[metadata.TopicPartition]log.Offset

// of returns the offset from which the records of a partition must stay.
func (f floors) of(p metadata.TopicPartition) log.Offset {
	if f == nil {
		return 0 // an unknown consumer group may need all records
	}
	if floor, ok := f[p]; ok {
		return floor
	}
	return partition.NothingNeeded
}

// floors asks all coordinators. It returns nil and an error unless each shard has answered.
func (q *Queues) floors(ctx context.Context, topics map[metadata.TopicID]struct{}) (floors, error) {
	image := q.Image()
	request := floorsRequest{version: image.Version, topics: slices.Collect(maps.Keys(topics))}
	asked := map[int32]bool{}
	lowest := floors{}
	add := func(_ raft.NodeID, answer floorsResponse, _ error) { // after an error, its shards are missing in asked
		for _, s := range answer.shards {
			asked[s] = true
		}
		for _, f := range answer.floors {
			p := metadata.TopicPartition{Topic: f.Topic, Partition: f.Partition}
			if known, ok := lowest[p]; !ok || log.Offset(f.Offset) < known {
				lowest[p] = log.Offset(f.Offset)
			}
		}
	}
	own, err := q.serve(ctx, q.Peers.Node(), request)
	add(q.Peers.Node(), own, err)
	peer.CallEach(ctx, q.Peers, q.brokers(), floorsService, request, add)
	shards := image.TopicByID(metadata.CoordinatorTopic)
	if shards == nil || len(asked) < len(shards.Partitions) {
		return nil, fmt.Errorf("%w: only %d shards answered", errShards, len(asked))
	}
	return lowest, nil
}

// serve returns the floors of the shards that this node leads.
func (q *Queues) serve(_ context.Context, _ raft.NodeID, request floorsRequest) (answer floorsResponse, err error) {
	answer.shards, answer.floors = q.committed(request.topics)
	return answer, nil
}

const floorsService peer.Service[floorsRequest, floorsResponse] = peer.Floors

// floorsRequest asks for the lowest committed offsets in topics. A broker with older metadata must
// not answer: it may not know a topic or its new partitions, nor the groups that use them.
type floorsRequest struct {
	version uint64 // of the metadata
	topics  []metadata.TopicID
}

// Fields implements wire.Message.
func (q *floorsRequest) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Uint(f, &q.version)
	wire.List(f, &q.topics, 16, func(id *metadata.TopicID) { wire.ID(f, id) })
}

var _ peer.Versioned = (*floorsRequest)(nil)

// RequiredMetadata names the version to package peer, also for a caller that sends no basis.
func (q *floorsRequest) RequiredMetadata(uint64) uint64 { return q.version }

// floorsResponse has the shards that a broker leads, and the lowest offsets that they know.
type floorsResponse struct {
	shards []int32
	floors []coordinator.CommittedFloor
}

// Fields implements wire.Message.
func (a *floorsResponse) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, &a.shards, 1, func(s *int32) { wire.Int(f, s) })
	wire.List(f, &a.floors, 16+2, func(c *coordinator.CommittedFloor) {
		wire.ID(f, &c.Topic)
		wire.Int(f, &c.Partition)
		wire.Int(f, &c.Offset)
	})
}
