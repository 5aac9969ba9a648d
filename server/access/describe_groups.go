package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/metadata"
)

// describeGroups takes out of a request the groups that the caller may not describe.
func (r *Rights) describeGroups(groups *[]string) (refused []string) {
	return takeOut(groups, func(g *string) bool { return r.needGroup(kmsg.ACLOperationDescribe, *g) })
}

// groupOperations sets the authorized operations on a group, if they were requested.
func (r *Rights) groupOperations(operations *int32, group string) {
	if *operations != operationsOmitted {
		*operations = r.Operations(kmsg.ACLResourceTypeGroup, group)
	}
}

// hiddenTopics is the message for groups that use topics which the caller may not describe.
const hiddenTopics = "The group uses topics that the client is not authorized to describe."

// DescribeGroups needs Describe on each group.
func DescribeGroups(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeGroupsRequest)
	refused := r.describeGroups(&req.Groups)
	return complete(func(resp *kmsg.DescribeGroupsResponse) {
		for i := range resp.Groups {
			r.groupOperations(&resp.Groups[i].AuthorizedOperations, resp.Groups[i].Group)
		}
		parts.AddRefused(resp, refused, kerr.GroupAuthorizationFailed)
	})
}

// ConsumerGroupDescribe needs Describe on each group, and on all topics of its assignments.
func ConsumerGroupDescribe(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ConsumerGroupDescribeRequest)
	refused := r.describeGroups(&req.Groups)
	hidden := func(a *kmsg.Assignment) bool {
		return slices.ContainsFunc(a.TopicPartitions, func(t kmsg.AssignmentTopicPartition) bool { return !r.mayDescribe(t.Topic) })
	}
	return complete(func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if slices.ContainsFunc(g.Members, func(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
				return hidden(&m.Assignment) || hidden(&m.TargetAssignment)
			}) {
				name := g.Group
				*g = kmsg.NewConsumerGroupDescribeResponseGroup()
				g.Group, g.ErrorCode, g.ErrorMessage = name, kerr.TopicAuthorizationFailed.Code, kmsg.StringPtr(hiddenTopics)
			}
			r.groupOperations(&g.AuthorizedOperations, g.Group)
		}
		parts.AddRefused(resp, refused, kerr.GroupAuthorizationFailed)
	})
}

// ShareGroupDescribe needs Describe on each group, and on all topics of its assignments.
func ShareGroupDescribe(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ShareGroupDescribeRequest)
	refused := r.describeGroups(&req.GroupIDs)
	return complete(func(resp *kmsg.ShareGroupDescribeResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if slices.ContainsFunc(g.Members, func(m kmsg.ShareGroupDescribeResponseGroupMember) bool {
				return slices.ContainsFunc(m.Assignment.TopicPartitions,
					func(t kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition) bool {
						return !r.mayDescribe(t.Topic)
					})
			}) {
				id := g.GroupID
				*g = kmsg.NewShareGroupDescribeResponseGroup()
				g.GroupID, g.ErrorCode, g.ErrorMessage = id, kerr.TopicAuthorizationFailed.Code, kmsg.StringPtr(hiddenTopics)
			}
			r.groupOperations(&g.AuthorizedOperations, g.GroupID)
		}
		parts.AddRefused(resp, refused, kerr.GroupAuthorizationFailed)
	})
}

// StreamsGroupDescribe needs Describe on each group, and on all topics of its topology.
func StreamsGroupDescribe(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.StreamsGroupDescribeRequest)
	refused := r.describeGroups(&req.Groups)
	return complete(func(resp *kmsg.StreamsGroupDescribeResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if g.Topology != nil && slices.ContainsFunc(g.Topology.Subtopologies,
				func(s kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) bool {
					return slices.ContainsFunc(topicsOf(s.SourceTopics, s.RepartitionSinkTopics, s.RepartitionSourceTopics, s.StateChangelogTopics),
						func(t string) bool { return !r.mayDescribe(t) })
				}) {
				name := g.Group
				*g = kmsg.NewStreamsGroupDescribeResponseGroup()
				g.Group, g.ErrorCode, g.ErrorMessage = name, kerr.TopicAuthorizationFailed.Code, kmsg.StringPtr(hiddenTopics)
			}
			r.groupOperations(&g.AuthorizedOperations, g.Group)
		}
		parts.AddRefused(resp, refused, kerr.GroupAuthorizationFailed)
	})
}

// topicsOf returns the topics of a part of a Kafka Streams topology.
func topicsOf(sources, sinks []string, repartition, changelogs []kmsg.TopicInfo) []string {
	topics := slices.Concat(sources, sinks)
	for _, t := range repartition {
		topics = append(topics, t.Topic)
	}
	for _, t := range changelogs {
		topics = append(topics, t.Topic)
	}
	return topics
}

// StreamsGroupHeartbeat needs Read on the group and Describe on all topics of the topology. The
// coordinator asks whether the caller may create the internal topics that are missing.
func StreamsGroupHeartbeat(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.StreamsGroupHeartbeatRequest)
	if v := r.member(req.Group, req); v.Refused != nil || req.Topology == nil {
		return v
	}
	allowed := true
	for _, s := range req.Topology.Subtopologies {
		topics := topicsOf(s.SourceTopics, s.RepartitionSinkTopics, s.RepartitionSourceTopics, s.StateChangelogTopics)
		if slices.ContainsFunc(topics, func(t string) bool { return metadata.ValidateTopicName(t) != nil }) {
			return Verdict{} // the handler refuses it
		}
		allowed = r.needTopics(kmsg.ACLOperationDescribe, topics) && allowed
	}
	if !allowed {
		return refuse(req, kerr.TopicAuthorizationFailed)
	}
	return Verdict{}
}
