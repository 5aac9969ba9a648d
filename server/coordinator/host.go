package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// Host answers the requests about groups and transactional ids whose shards this node coordinates.
// All methods are safe for concurrent use.
type Host struct {
	config Config
	env    environments
	// regexes has the topics of members' regular expressions, and transactionIDs matches the patterns
	// of ListTransactions. They are throttled separately, because an id can be much longer than a
	// name.
	regexes        *bounds.PatternIndex
	transactionIDs bounds.Matcher

	mu     sync.Mutex
	shards map[int32]*shard
	image  *metadata.Image // at the last call of TopicsDeleted; nil before the first
	closed bool
}

// New returns a host without shards.
func New(c Config) (*Host, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	h := &Host{config: c, env: c.environments(), regexes: bounds.NewPatternIndex(), shards: map[int32]*shard{}}
	h.env.group.Regexes = regexes{h.regexes}
	return h, nil
}

// Machine returns a new state machine for a shard. Open the shard's Raft group with it, and with
// NeedPayload, then call Attach. An earlier machine of the same shard is detached.
func (h *Host) Machine(id int32) raft.StateMachine {
	s := newShard(id, h.config, h.env)
	h.mu.Lock()
	old := h.shards[id]
	h.shards[id] = s
	h.mu.Unlock()
	if old != nil {
		old.close()
	}
	return s
}

// Attach gives a shard the Raft group that was opened with its Machine. From then on the shard
// serves requests whenever this node leads the group.
func (h *Host) Attach(id int32, g *raft.Group) { h.attach(id, raftGroup{g}) }

func (h *Host) attach(id int32, g Group) {
	h.mu.Lock()
	s := h.shards[id]
	closed := h.closed
	h.mu.Unlock()
	if s != nil && !closed {
		s.start(g)
	}
}

// Detach stops a shard and forgets it. Call it before closing the shard's Raft group. Waiting
// requests are answered with NOT_COORDINATOR.
func (h *Host) Detach(id int32) {
	h.mu.Lock()
	s := h.shards[id]
	delete(h.shards, id)
	h.mu.Unlock()
	if s != nil {
		s.close()
	}
}

// TopicsDeleted makes the shards that this node coordinates forget the offsets of deleted topics.
// Call it after each change of the image; it costs little if no topic was deleted. Offsets that it
// misses while leadership moves are found by the next retention check.
func (h *Host) TopicsDeleted() {
	h.mu.Lock()
	before, now := h.image, h.config.Image()
	h.image = now
	h.mu.Unlock()
	if before != nil && !anyDeleted(before, now) {
		return
	}
	queues := deletedQueues(before, now)
	for _, s := range h.allShards() {
		s.withLeader(func(l *group.Leader, now time.Time) {
			l.DeleteOrphans(now)
			for _, queue := range queues {
				l.DeleteQueueGroup(queue)
			}
		})
	}
}

// deletedQueues returns the topics that were deleted together with the configs of their groups.
func deletedQueues(before, now *metadata.Image) (topics []string) {
	if before == nil {
		return nil
	}
	for _, c := range metadata.ChangedTopics(before, now) {
		if c.After == nil && before.GroupConfigs(c.Before.Name)["share.auto.offset.reset"] != "" &&
			len(now.GroupConfigs(c.Before.Name)) == 0 {
			topics = append(topics, c.Before.Name)
		}
	}
	return topics
}

func anyDeleted(before, now *metadata.Image) bool {
	return slices.ContainsFunc(
		metadata.ChangedTopics(before, now), func(c metadata.TopicChange) bool { return c.After == nil },
	)
}

// Close detaches all shards.
func (h *Host) Close() {
	h.mu.Lock()
	h.closed = true
	shards := h.shards
	h.shards = map[int32]*shard{}
	h.mu.Unlock()
	for _, s := range shards {
		s.close()
	}
	h.regexes.Close()
}

// Shard implements handler.Coordinator. It returns -1 before the cluster metadata has arrived,
// because the number of shards is unknown until then.
func (h *Host) Shard(key string) int32 {
	t := h.config.Image().TopicByID(metadata.CoordinatorTopic)
	if t == nil || len(t.Partitions) == 0 {
		return -1
	}
	return hashToShard(key, int32(len(t.Partitions)))
}

// Handle implements handler.Coordinator. It returns when the answer is known or ctx ends. For
// JoinGroup and SyncGroup that may take a whole rebalance. As in Kafka, a client that disconnects
// while it waits stays in its group until its session ends, because it may come back.
func (h *Host) Handle(ctx context.Context, client group.Client, req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.OffsetFetchRequest:
		return h.fetchOffsets(ctx, client, req)
	case *kmsg.ListGroupsRequest:
		return h.listGroups(ctx, client, req)
	case *kmsg.DescribeGroupsRequest:
		return askEach(req, req.Groups, h.groupAsker(ctx, client))
	case *kmsg.DeleteGroupsRequest:
		return h.deleteGroups(ctx, client, req)
	case *kmsg.ConsumerGroupDescribeRequest:
		return askEach(req, req.Groups, h.groupAsker(ctx, client))
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return h.consumerHeartbeat(ctx, client, req)
	case *kmsg.ShareGroupHeartbeatRequest, *kmsg.ShareGroupDescribeRequest, *kmsg.DescribeShareGroupOffsetsRequest,
		*kmsg.AlterShareGroupOffsetsRequest, *kmsg.DeleteShareGroupOffsetsRequest:
		return h.handleShare(ctx, client, req)
	case *kmsg.StreamsGroupHeartbeatRequest, *kmsg.StreamsGroupDescribeRequest:
		return h.handleStreams(ctx, client, req)
	case *kmsg.OffsetCommitRequest:
		return h.askGroup(ctx, client, req.Group, req)
	case *kmsg.OffsetDeleteRequest:
		return h.askGroup(ctx, client, req.Group, req)
	case *kmsg.JoinGroupRequest:
		return h.askGroup(ctx, client, req.Group, req)
	case *kmsg.SyncGroupRequest:
		return h.askGroup(ctx, client, req.Group, req)
	case *kmsg.HeartbeatRequest:
		return h.askGroup(ctx, client, req.Group, req)
	case *kmsg.LeaveGroupRequest:
		return h.askGroup(ctx, client, req.Group, req)
	}
	return h.handleTransactions(ctx, client, req)
}

// askGroup answers a request about one group.
func (h *Host) askGroup(ctx context.Context, client group.Client, id string, req kmsg.Request) kmsg.Response {
	return h.send(client, id, req).wait(ctx, h.config.CommitTimeout)
}

// send passes a request to the shard of a group, and returns before the answer is known.
func (h *Host) send(client group.Client, id string, req kmsg.Request) *call {
	return h.pass(client, id, newCall(req))
}

func (h *Host) pass(client group.Client, id string, c *call) *call {
	if _, s, err := h.shardOf(id); err != nil {
		c.fail(err)
	} else {
		s.handleFor(id, client, c)
	}
	return c
}

// shardOf returns the number and the local replica of the shard that a group or transactional id
// belongs to.
func (h *Host) shardOf(id string) (int32, *shard, *kerr.Error) {
	n := h.Shard(id)
	s := h.shard(n)
	switch {
	case n < 0:
		return n, nil, kerr.CoordinatorNotAvailable
	case s == nil:
		return n, nil, kerr.NotCoordinator
	}
	return n, s, nil
}

func (h *Host) allShards() []*shard {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Values(h.shards))
}
