package queue

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
)

// The offsets of a queue say little about its messages. Behind one that waits, millions may be done
// or have no record.

// countUnfinished lowers Stored.Messages to the messages that some group still needs. It knows the
// groups that the client may describe. If a number is unknown, the partition keeps its count.
func (q *Queues) countUnfinished(ctx context.Context, queue string, partitions []Stored) {
	if messages(partitions) == 0 {
		return
	}
	groups, err := q.shareGroups(ctx, queue)
	if err != nil {
		return
	}
	readers := groups.of(queue)
	if len(readers) == 0 { // all messages wait for the first group
		return
	}
	if groups, err = q.describeAll(ctx, true, readers); err != nil {
		return
	}
	committed, ok := q.lowestCommits(ctx, queue)
	if !ok {
		return
	}
	for i := range partitions {
		p := &partitions[i]
		var states []State
		for _, group := range readers {
			if s, ok := groups[group][queue][p.Partition]; ok && s.Err == nil && s.Start >= 0 && s.Lag >= 0 {
				states = append(states, s)
			}
		}
		if len(states) < len(readers) {
			continue
		}
		read := p.End // by all consumer groups
		if offset, ok := committed[p.Partition]; ok {
			read = min(max(offset, p.Start), p.End)
		}
		p.Messages = unfinished(states, p.Start, read) + p.End - read
	}
}

// unfinished returns how many records from start up to end, which is exclusive, are not done for
// some group. It may be too high if a group has more done ranges than brokers tell.
func unfinished(groups []State, start, end int64) int64 {
	done, lags := []protocol.OffsetRange{{First: start, Last: end - 1}}, int64(0)
	for i := range groups {
		s := &groups[i]
		passed := protocol.OffsetRange{First: math.MinInt64, Last: s.Start - 1}
		done, lags = intersect(done, slices.Insert(s.Decided, 0, passed)), lags+s.Lag
	}
	n := end - start
	for _, r := range done {
		n -= r.Last + 1 - r.First
	}
	return min(n, lags)
}

// intersect returns the offsets that two lists of ascending ranges have in common.
func intersect(a, b []protocol.OffsetRange) (both []protocol.OffsetRange) {
	for len(a) > 0 && len(b) > 0 {
		if first, last := max(a[0].First, b[0].First), min(a[0].Last, b[0].Last); first <= last {
			both = append(both, protocol.OffsetRange{First: first, Last: last})
		}
		if a[0].Last < b[0].Last {
			a = a[1:]
		} else {
			b = b[1:]
		}
	}
	return both
}

// lowestCommits returns the lowest offset that a consumer group has committed in each partition of a
// topic. ok is false if that is unknown.
func (q *Queues) lowestCommits(ctx context.Context, topic string) (lowest map[int32]int64, ok bool) {
	list := kmsg.NewPtrListGroupsRequest()
	list.TypesFilter = []string{"classic", "consumer"}
	listed, err := request[*kmsg.ListGroupsResponse](ctx, q.client, list)
	if err != nil || listed.ErrorCode != 0 {
		return nil, false
	}
	if len(listed.Groups) == 0 {
		return nil, true
	}
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = make([]kmsg.OffsetFetchRequestGroup, len(listed.Groups))
	for i := range req.Groups {
		req.Groups[i] = kmsg.NewOffsetFetchRequestGroup() // without topics it asks for all
		req.Groups[i].Group = listed.Groups[i].Group
	}
	resp, err := request[*kmsg.OffsetFetchResponse](ctx, q.client, req)
	if err != nil {
		return nil, false
	}
	lowest = map[int32]int64{}
	for _, g := range resp.Groups {
		if g.ErrorCode != 0 && Temporary(kafkaerr.FromCode(g.ErrorCode, nil)) {
			return nil, false
		}
		i := slices.IndexFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return t.Topic == topic })
		if i < 0 {
			continue
		}
		for _, p := range g.Topics[i].Partitions {
			if old, ok := lowest[p.Partition]; p.Offset >= 0 && (!ok || p.Offset < old) {
				lowest[p.Partition] = p.Offset
			}
		}
	}
	return lowest, true
}
