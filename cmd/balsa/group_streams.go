package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/connect"
)

// streamsProtocol is the protocol type of streams groups.
const streamsProtocol = "streams"

// streamsGroupLag describes the group of a Kafka Streams application (KIP-1071). It asks the
// coordinator on a connection of its own, because kadm does not know these groups.
func streamsGroupLag(ctx context.Context, c *connect.Connection, admin *kadm.Client, listed kadm.ListedGroup) (lag groupLag, err error) {
	client, err := c.Dial(ctx)
	if err != nil {
		return lag, err
	}
	defer client.Close()
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{listed.Group}
	resp, err := req.RequestWith(ctx, client.Broker(int(listed.Coordinator)))
	switch {
	case err != nil:
	case len(resp.Groups) != 1:
		err = fmt.Errorf("%d answers about one group", len(resp.Groups))
	default:
		err = kerr.ErrorForCode(resp.Groups[0].ErrorCode)
	}
	if err != nil {
		return lag, fmt.Errorf("describe streams group %s: %w", listed.Group, err)
	}
	g := &resp.Groups[0]
	lag.DescribedGroupLag = kadm.DescribedGroupLag{
		Group: g.Group, Coordinator: kadm.BrokerDetail{NodeID: listed.Coordinator}, State: g.State, ProtocolType: streamsProtocol,
		Protocol: "sticky", Lag: kadm.GroupLag{},
	}
	sources := taskSources(g.Topology)
	details, err := admin.ListTopics(ctx, sources.names()...)
	if err != nil {
		return lag, fmt.Errorf("list the topics of streams group %s: %w", g.Group, err)
	}
	lag.assigned = map[string]kadm.TopicsSet{}
	for i := range g.Members {
		m := &g.Members[i]
		lag.Members = append(lag.Members, kadm.DescribedGroupMember{MemberID: m.MemberID, ClientID: m.ClientID, ClientHost: m.ClientHost})
		lag.assigned[m.MemberID] = sources.read(m.Assignment.ActiveTasks, details)
	}
	return lag, lag.measure(ctx, admin)
}

// subtopologySources holds the topics that the tasks of a subtopology read, by its id.
type subtopologySources map[string][]string

func taskSources(t *kmsg.StreamsGroupDescribeResponseGroupTopology) subtopologySources {
	sources := subtopologySources{}
	if t == nil {
		return sources
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		sources[s.SubtopologyID] = append(sources[s.SubtopologyID], s.SourceTopics...)
		for _, repartition := range s.RepartitionSourceTopics {
			sources[s.SubtopologyID] = append(sources[s.SubtopologyID], repartition.Topic)
		}
	}
	return sources
}

func (s subtopologySources) names() (all []string) {
	for _, topics := range s {
		all = append(all, topics...)
	}
	return all
}

// read returns the partitions that the tasks read. Task N reads partition N of every source topic
// that has such a partition.
func (s subtopologySources) read(tasks []kmsg.TaskIDs, topics kadm.TopicDetails) kadm.TopicsSet {
	read := kadm.TopicsSet{}
	for _, t := range tasks {
		for _, topic := range s[t.SubtopologyID] {
			for _, partition := range t.Partitions {
				if _, exists := topics[topic].Partitions[partition]; exists {
					read.Add(topic, partition)
				}
			}
		}
	}
	return read
}
