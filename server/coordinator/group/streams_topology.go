package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/streams"
)

// requestedTopology returns the topology in a request, or the error if it is invalid.
func requestedTopology(req *kmsg.StreamsGroupHeartbeatRequestTopology) (*streams.Topology, *refusal) {
	if err := streams.CheckSize(len(req.Subtopologies), topicNames(req)); err != nil {
		return nil, refuse(kerr.StreamsInvalidTopology, "%s", err)
	}
	subtopologies := make([]streams.Subtopology, len(req.Subtopologies))
	for i := range req.Subtopologies {
		from := &req.Subtopologies[i]
		to := &subtopologies[i]
		to.ID = from.SubtopologyID
		to.SourceTopics, to.RepartitionSinks = slices.Clone(from.SourceTopics), slices.Clone(from.RepartitionSinkTopics)
		to.RepartitionSources, to.Changelogs = internalTopics(from.RepartitionSourceTopics), internalTopics(from.StateChangelogTopics)
		for _, group := range from.CopartitionGroups {
			names, ok := copartitioned(from, &group)
			if !ok {
				return nil, refuse(kerr.StreamsInvalidTopology, "Subtopology %s has a copartition group with topics that it does not read.", to.ID)
			}
			to.Copartitioned = append(to.Copartitioned, names)
		}
	}
	topology, err := streams.New(req.Epoch, subtopologies)
	if err != nil {
		return nil, refuse(kerr.StreamsInvalidTopology, "%s", err)
	}
	return topology, nil
}

// topicNames counts the topic names in a topology. Positions in copartition groups count as names.
func topicNames(req *kmsg.StreamsGroupHeartbeatRequestTopology) (n int) {
	for i := range req.Subtopologies {
		s := &req.Subtopologies[i]
		n += len(s.SourceTopics) + len(s.RepartitionSinkTopics) + len(s.RepartitionSourceTopics) + len(s.StateChangelogTopics)
		for _, group := range s.CopartitionGroups {
			n += len(group.SourceTopics) + len(group.RepartitionSourceTopics)
		}
	}
	return n
}

func internalTopics(from []kmsg.TopicInfo) []streams.InternalTopic {
	topics := make([]streams.InternalTopic, len(from))
	for i := range from {
		t := &from[i]
		topics[i] = streams.InternalTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor}
		if len(t.Configs) > 0 {
			topics[i].Configs = make(map[string]string, len(t.Configs))
			for _, c := range t.Configs {
				topics[i].Configs[c.Key] = c.Value
			}
		}
	}
	return topics
}

// copartitioned returns the topic names of a copartition group, which has their positions.
func copartitioned(
	s *kmsg.StreamsGroupHeartbeatRequestTopologySubtopology, group *kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup,
) (names []string, ok bool) {
	for _, i := range group.SourceTopics {
		if i < 0 || int(i) >= len(s.SourceTopics) {
			return nil, false
		}
		names = append(names, s.SourceTopics[i])
	}
	for _, i := range group.RepartitionSourceTopics {
		if i < 0 || int(i) >= len(s.RepartitionSourceTopics) {
			return nil, false
		}
		names = append(names, s.RepartitionSourceTopics[i].Topic)
	}
	return names, len(group.SourceTopicRegex) == 0
}

// describedTopology returns a topology for StreamsGroupDescribe. For internal topics it has the
// actual numbers of partitions if the plan is ready, else the numbers that the application asked
// for.
func describedTopology(t *streams.Topology, plan *streams.Plan) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	d := kmsg.NewStreamsGroupDescribeResponseGroupTopology()
	d.Epoch = t.Epoch
	d.Subtopologies = make([]kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology, len(t.Subtopologies))
	for i := range t.Subtopologies {
		from, to := &t.Subtopologies[i], &d.Subtopologies[i]
		to.SubtopologyID, to.SourceTopics, to.RepartitionSinkTopics = from.ID, from.SourceTopics, from.RepartitionSinks
		to.StateChangelogTopics = describedTopics(from.Changelogs, plan)
		to.RepartitionSourceTopics = describedTopics(from.RepartitionSources, plan)
	}
	return &d
}

func describedTopics(topics []streams.InternalTopic, plan *streams.Plan) []kmsg.TopicInfo {
	described := make([]kmsg.TopicInfo, len(topics))
	for i := range topics {
		from, to := &topics[i], &described[i]
		to.Topic, to.NumPartitions, to.ReplicationFactor = from.Name, from.Partitions, from.ReplicationFactor
		if plan != nil && plan.Ready() {
			to.NumPartitions = plan.Partitions[from.Name]
		}
		to.Configs = make([]kmsg.TopicInfoConfig, 0, len(from.Configs))
		for _, key := range slices.Sorted(maps.Keys(from.Configs)) {
			c := kmsg.NewTopicInfoConfig()
			c.Key, c.Value = key, from.Configs[key]
			to.Configs = append(to.Configs, c)
		}
	}
	return described
}
