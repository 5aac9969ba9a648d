package coordinator

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol/parts"
	"balsa/server/coordinator/group"
)

// The groups in one request may belong to different shards. So the request is split by group, and
// the answers are joined.

// fetchGroups is the first version of OffsetFetch with several groups.
const fetchGroups = 8

func (h *Host) fetchOffsets(ctx context.Context, client group.Client, req *kmsg.OffsetFetchRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	if req.Version < fetchGroups {
		one := fetchOne(req, oldFetchGroup(req))
		answer := h.askGroup(ctx, client, req.Group, one).(*kmsg.OffsetFetchResponse)
		return oldFetchResponse(req, answer.Groups[0])
	}
	size := answerSize{limit: maxAnswer}
	for part := range slices.Chunk(mergeGroups(req.Groups), fetchGroupsAtOnce) {
		calls := make([]*call, len(part))
		for i, g := range part {
			one := fetchOne(req, g)
			if size.full() {
				calls[i] = newCall(one)
				calls[i].fail(kerr.MessageTooLarge)
				continue
			}
			calls[i] = h.send(client, g.Group, one)
		}
		for _, c := range calls {
			answer := c.wait(ctx, h.config.CommitTimeout).(*kmsg.OffsetFetchResponse)
			if len(req.Groups) > 1 {
				size.add(answer)
			}
			resp.Groups = append(resp.Groups, answer.Groups...)
		}
	}
	return resp
}

// fetchGroupsAtOnce bounds the groups of one request whose offsets are fetched at the same time.
const fetchGroupsAtOnce = 64

// mergeGroups merges repeated groups of a request: each remains once, with all topics that were
// asked for.
func mergeGroups(groups []kmsg.OffsetFetchRequestGroup) []kmsg.OffsetFetchRequestGroup {
	at := make(map[string]int, len(groups))
	once := make([]kmsg.OffsetFetchRequestGroup, 0, len(groups))
	for _, g := range groups {
		i, again := at[g.Group]
		switch {
		case !again:
			at[g.Group] = len(once)
			once = append(once, g)
		case once[i].Topics == nil || g.Topics == nil:
			once[i].Topics = nil // all topics
		default:
			once[i].Topics = append(once[i].Topics, g.Topics...)
		}
	}
	return once
}

// fetchOne returns a request about a single group.
func fetchOne(req *kmsg.OffsetFetchRequest, g kmsg.OffsetFetchRequestGroup) *kmsg.OffsetFetchRequest {
	one := kmsg.NewPtrOffsetFetchRequest()
	one.Version = req.Version
	one.RequireStable = req.RequireStable
	one.Groups = []kmsg.OffsetFetchRequestGroup{g}
	return one
}

// oldFetchGroup converts a request before version 8 to the form of version 8.
func oldFetchGroup(req *kmsg.OffsetFetchRequest) kmsg.OffsetFetchRequestGroup {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = req.Group
	if req.Topics == nil {
		return g
	}
	g.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
	for i, t := range req.Topics {
		g.Topics[i] = kmsg.NewOffsetFetchRequestGroupTopic()
		g.Topics[i].Topic, g.Topics[i].Partitions = t.Topic, t.Partitions
	}
	return g
}

// oldFetchResponse converts a group's answer to the response of a version before 8.
func oldFetchResponse(req *kmsg.OffsetFetchRequest, g kmsg.OffsetFetchResponseGroup) kmsg.Response {
	if g.ErrorCode != 0 {
		return parts.Refuse(req, kerr.TypedErrorForCode(g.ErrorCode))
	}
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	for _, gt := range g.Topics {
		t := kmsg.NewOffsetFetchResponseTopic()
		t.Topic = gt.Topic
		for _, gp := range gt.Partitions {
			p := kmsg.NewOffsetFetchResponseTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch = gp.Partition, gp.Offset, gp.LeaderEpoch
			p.Metadata, p.ErrorCode = gp.Metadata, gp.ErrorCode
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// maxShardFilters is the longest filter of types that each shard reads. With it, a list of consumer groups
// does not sort the groups of all queues.
const maxShardFilters = 4

// listGroups lists the groups of all shards that this node coordinates. Clients join the lists of
// all brokers. While a shard is still loading, the list would be incomplete, so the client gets an
// error and retries.
func (h *Host) listGroups(ctx context.Context, client group.Client, req *kmsg.ListGroupsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
	filter := group.NewFilter(req) // built once, because a request may have many filters
	everything := *req
	everything.StatesFilter = nil
	if len(req.TypesFilter) > maxShardFilters {
		everything.TypesFilter = nil
	}
	for _, s := range h.allShards() {
		c := newCall(&everything)
		s.handle(client, c)
		part := c.wait(ctx, h.config.CommitTimeout).(*kmsg.ListGroupsResponse)
		switch part.ErrorCode {
		case 0:
			for i := range part.Groups {
				if filter.Passes(&part.Groups[i]) {
					resp.Groups = append(resp.Groups, part.Groups[i])
				}
			}
		case kerr.NotCoordinator.Code:
		default:
			return part
		}
	}
	return resp
}

// groupAsker returns askGroup for one request that describes groups. A deposed leader would deny the
// groups that began since. So the first request to each shard confirms its leadership.
func (h *Host) groupAsker(ctx context.Context, client group.Client) func(id string, req kmsg.Request) kmsg.Response {
	confirmed := map[int32]*atomic.Bool{}
	return func(id string, req kmsg.Request) kmsg.Response {
		c, shard := newCall(req), h.Shard(id)
		if confirmed[shard] == nil {
			confirmed[shard] = new(atomic.Bool)
		}
		c.confirmed = confirmed[shard]
		return h.pass(client, id, c).wait(ctx, h.config.CommitTimeout)
	}
}

func (h *Host) deleteGroups(ctx context.Context, client group.Client, req *kmsg.DeleteGroupsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DeleteGroupsResponse)
	calls := make([]*call, 0, len(req.Groups))
	for _, id := range distinct.Of(req.Groups) {
		one := *req
		one.Groups = []string{id}
		calls = append(calls, h.send(client, id, &one))
	}
	deadline := time.Now().Add(h.config.CommitTimeout)
	for _, c := range calls {
		resp.Groups = append(resp.Groups, c.wait(ctx, time.Until(deadline)).(*kmsg.DeleteGroupsResponse).Groups...)
	}
	return resp
}
