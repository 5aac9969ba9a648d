package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/inspect"
)

// groupLag is a group of any protocol, in the form that Kafka's classic calls give.
type groupLag struct {
	kadm.DescribedGroupLag
	// assigned has the partitions of each member, by member id. It is nil for classic groups, where
	// the assignment is a part of the member.
	assigned map[string]kadm.TopicsSet
}

// shareProtocol is the protocol type of share groups.
const shareProtocol = "share"

// consumerGroupLag describes a group of the consumer protocol (KIP-848), which the classic calls do
// not know. found is false when there is no such group, or when the brokers do not speak that
// protocol.
func consumerGroupLag(ctx context.Context, admin *kadm.Client, name string) (lag groupLag, found bool, err error) {
	described, err := admin.DescribeConsumerGroups(ctx, name)
	g, ok := described[name]
	if err != nil || !ok || g.Err != nil {
		return lag, false, nil //nolint:nilerr // the caller reports what the classic call answered
	}
	lag.DescribedGroupLag = kadm.DescribedGroupLag{
		Group: name, Coordinator: g.Coordinator, State: g.State, ProtocolType: "consumer", Protocol: g.AssignorName, Lag: kadm.GroupLag{},
	}
	lag.assigned = map[string]kadm.TopicsSet{}
	for _, m := range g.Members {
		member := kadm.DescribedGroupMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost}
		lag.Members, lag.assigned[m.MemberID] = append(lag.Members, member), m.Assignment
	}
	if err := lag.measure(ctx, admin); err != nil {
		return lag, false, err
	}
	return lag, true, nil
}

// measure adds the lag of every partition that the members read or that the group has committed.
func (g *groupLag) measure(ctx context.Context, admin *kadm.Client) error {
	committed, err := admin.FetchOffsets(ctx, g.Group)
	if err != nil {
		return fmt.Errorf("fetch the offsets of group %s: %w", g.Group, err)
	}
	read := committed.Partitions()
	owner := map[string]map[int32]*kadm.DescribedGroupMember{}
	for i := range g.Members {
		member := &g.Members[i]
		g.assigned[member.MemberID].Each(func(topic string, partition int32) {
			read.Add(topic, partition)
			if owner[topic] == nil {
				owner[topic] = map[int32]*kadm.DescribedGroupMember{}
			}
			owner[topic][partition] = member
		})
	}
	starts, ends, err := listLog(ctx, admin, g.Group, read)
	if err != nil {
		return err
	}
	read.Each(func(topic string, partition int32) {
		g.add(partitionLag(topic, partition, owner[topic][partition], committed, starts, ends))
	})
	return nil
}

// shareGroupLag describes a share group (KIP-932). Its committed offset is the share-partition
// start offset: every record before it is done.
func shareGroupLag(ctx context.Context, admin *kadm.Client, name string) (lag groupLag, found bool, err error) {
	described, err := admin.DescribeShareGroups(ctx, name)
	g, ok := described[name]
	if err != nil || !ok || g.Err != nil {
		return lag, false, nil //nolint:nilerr // the caller reports what the classic call answered
	}
	offsets, err := admin.DescribeShareGroupOffsets(ctx, name)
	if err == nil {
		err = offsets[name].Err
	}
	if err != nil {
		return lag, false, fmt.Errorf("describe the offsets of share group %s: %w", name, err)
	}
	lag.DescribedGroupLag = kadm.DescribedGroupLag{
		Group: name, Coordinator: g.Coordinator, State: g.GroupState, ProtocolType: shareProtocol, Protocol: g.Assignor, Lag: kadm.GroupLag{},
	}
	lag.assigned = map[string]kadm.TopicsSet{}
	for _, m := range g.Members {
		lag.Members = append(lag.Members, kadm.DescribedGroupMember{MemberID: m.MemberID, ClientID: m.ClientID, ClientHost: m.ClientHost})
		lag.assigned[m.MemberID] = m.Assignment
	}
	read := kadm.TopicsSet{}
	for topic, partitions := range offsets[name].Offsets {
		for partition := range partitions {
			read.Add(topic, partition)
		}
	}
	starts, ends, err := listLog(ctx, admin, name, read)
	if err != nil {
		return lag, false, err
	}
	read.Each(func(topic string, partition int32) {
		at := offsets[name].Offsets[topic][partition]
		committed := kadm.OffsetResponses{}
		committed.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: partition, At: at.StartOffset}, Err: at.Err})
		p := partitionLag(topic, partition, nil, committed, starts, ends)
		if at.Err == nil && at.Lag >= 0 {
			p.Lag = at.Lag // the broker leaves out records behind the start offset that are done
		}
		lag.add(p)
	})
	return lag, true, nil
}

func (g *groupLag) add(p kadm.GroupMemberLag) {
	if g.Lag[p.Topic] == nil {
		g.Lag[p.Topic] = map[int32]kadm.GroupMemberLag{}
	}
	g.Lag[p.Topic][p.Partition] = p
}

// listLog returns the start and end offsets of the partitions that a group reads.
func listLog(ctx context.Context, admin *kadm.Client, group string, read kadm.TopicsSet) (starts, ends kadm.ListedOffsets, err error) {
	if len(read) == 0 { // an empty list would ask for all topics
		return nil, nil, nil
	}
	if starts, err = inspect.ListOffsets(ctx, admin.ListStartOffsets, read.Topics()...); err == nil {
		ends, err = inspect.ListOffsets(ctx, admin.ListEndOffsets, read.Topics()...)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("list the offsets of what group %s reads: %w", group, err)
	}
	return starts, ends, nil
}

// partitionLag returns the lag of a group in one partition. Without a committed offset that is the
// whole partition.
func partitionLag(
	topic string, partition int32, member *kadm.DescribedGroupMember, committed kadm.OffsetResponses, starts, ends kadm.ListedOffsets,
) kadm.GroupMemberLag {
	l := kadm.GroupMemberLag{Topic: topic, Partition: partition, Member: member, Lag: -1}
	l.Commit = kadm.Offset{Topic: topic, Partition: partition, At: -1, LeaderEpoch: -1}
	if c, ok := committed.Lookup(topic, partition); ok {
		l.Commit, l.Err = c.Offset, c.Err
	}
	var listed bool
	if l.Start, listed = starts.Lookup(topic, partition); !listed {
		l.Start.Err = kerr.UnknownTopicOrPartition
	}
	if l.End, listed = ends.Lookup(topic, partition); !listed {
		l.End.Err = kerr.UnknownTopicOrPartition
	}
	if l.Err == nil {
		l.Err = l.End.Err
	}
	if l.Err == nil {
		l.Lag = max(0, l.End.Offset-max(0, l.Commit.At))
	}
	return l
}

// partitions returns the partitions of a member by topic, sorted.
func (g *groupLag) partitions(member kadm.DescribedGroupMember) map[string][]int32 {
	assigned := map[string][]int32{}
	if classic, ok := member.Assigned.AsConsumer(); ok {
		for _, topic := range classic.Topics {
			assigned[topic.Topic] = slices.Sorted(slices.Values(topic.Partitions))
		}
	}
	for _, topic := range g.assigned[member.MemberID].Sorted() {
		assigned[topic.Topic] = slices.Sorted(slices.Values(topic.Partitions))
	}
	return assigned
}
