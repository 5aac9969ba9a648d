package coordinator

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/internal/invariant"
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/tagged"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// maxDescribedGroups bounds the groups of one request whose offsets are looked up at the same time.
const maxDescribedGroups = 16

// describeShareOffsets answers DescribeShareGroupOffsets. The group's coordinator knows which
// partitions the group has, and the leaders of those partitions know the offsets.
func (h *Host) describeShareOffsets(ctx context.Context, client group.Client, req *kmsg.DescribeShareGroupOffsetsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
	groups := dropDuplicates(req.Groups)
	resp.Groups = make([]kmsg.DescribeShareGroupOffsetsResponseGroup, len(groups))
	slots := make(chan struct{}, maxDescribedGroups)
	var wg sync.WaitGroup
	for i, asked := range groups {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			one := *req
			one.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{asked}
			answer := h.groupAsker(ctx, client)(asked.GroupID, &one).(*kmsg.DescribeShareGroupOffsetsResponse)
			resp.Groups[i] = answer.Groups[0]
			h.fillShareOffsets(ctx, &resp.Groups[i], &asked.UnknownTags)
		})
	}
	wg.Wait()
	return resp
}

// dropDuplicates removes repeated partitions from a request, and repeated groups without a list of
// topics.
func dropDuplicates(groups []kmsg.DescribeShareGroupOffsetsRequestGroup) []kmsg.DescribeShareGroupOffsetsRequestGroup {
	type named struct {
		group     string
		decided   bool
		topic     string // empty: all topics of the group
		partition int32
	}
	seen := distinct.Set[named]{}
	return slices.DeleteFunc(groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
		key := named{group: g.GroupID, decided: protocol.HasTag(&g.UnknownTags, tagged.WantDecided)}
		if g.Topics == nil {
			return !seen.Add(key)
		}
		for i := range g.Topics {
			t := &g.Topics[i]
			key.topic = t.Topic
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p int32) bool {
				key.partition = p
				return !seen.Add(key)
			})
		}
		return false
	})
}

// fillShareOffsets asks the leaders of the partitions for the offsets. asked are the tagged fields of the
// group in the request.
func (h *Host) fillShareOffsets(ctx context.Context, g *kmsg.DescribeShareGroupOffsetsResponseGroup, asked *kmsg.Tags) {
	var partitions []metadata.TopicPartition
	var results []*kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
	configs := h.config.Image().GroupConfigs(g.GroupID)
	for i := range g.Topics {
		t := &g.Topics[i]
		if _, filtered := configs[metadata.ShareFilterPrefix+t.Topic]; filtered {
			t.UnknownTags.Set(tagged.Filtered, nil)
		}
		if keylimit.Paused(configs, t.Topic) {
			t.UnknownTags.Set(tagged.Paused, nil)
		}
		if t.TopicID == (metadata.TopicID{}) {
			continue // a topic that does not exist has no offsets
		}
		for j := range t.Partitions {
			partitions = append(
				partitions, metadata.TopicPartition{Topic: t.TopicID, Partition: t.Partitions[j].Partition},
			)
			results = append(results, &t.Partitions[j])
		}
	}
	if len(partitions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, h.config.shareTimeout())
	defer cancel()
	states := h.shareStates(ctx, g.GroupID, asked, partitions)
	invariant.Check(len(states) == len(partitions), "%d answers for %d share partitions", len(states), len(partitions))
	for i, state := range states {
		describeSharePartition(results[i], state)
	}
}

// shareStates returns the states of share partitions, with the details that a request asks for. It can
// have decided records or reports, not both.
func (h *Host) shareStates(
	ctx context.Context, group string, asked *kmsg.Tags, partitions []metadata.TopicPartition,
) []ShareState {
	decided := protocol.HasTag(asked, tagged.WantDecided)
	if !decided && protocol.HasTag(asked, tagged.WantReport) {
		return h.config.Shares.Report(ctx, group, partitions)
	}
	return h.config.Shares.Describe(ctx, group, decided, partitions)
}

// describeSharePartition copies the state of a share partition into the answer. As in Kafka, it is
// no error if there is no share partition. If the leader does not answer, that is an error.
func describeSharePartition(p *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, s ShareState) {
	switch err := shareError(s.Err); err {
	case nil:
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.GroupIDNotFound:
		return
	default:
		p.ErrorCode, p.ErrorMessage = err.Code, kmsg.StringPtr(err.Description)
		return
	}
	if s.Start < 0 {
		return
	}
	p.StartOffset, p.LeaderEpoch, p.Lag = s.Start, s.LeaderEpoch, s.Lag
	protocol.SetCountTag(&p.UnknownTags, tagged.InFlight, s.InFlight)
	protocol.SetCountTag(&p.UnknownTags, tagged.Delayed, s.Delayed)
	protocol.SetCountTag(&p.UnknownTags, tagged.DeadLettering, s.DeadLettering)
	if s.Report != "" {
		p.UnknownTags.Set(tagged.Report, []byte(s.Report))
	}
	if len(s.Decided) > 0 {
		ranges := make([]protocol.OffsetRange, len(s.Decided))
		for i, r := range s.Decided {
			ranges[i] = protocol.OffsetRange{First: int64(r.First), Last: int64(r.Last)}
		}
		protocol.SetRangesTag(&p.UnknownTags, tagged.Decided, ranges)
	}
}
