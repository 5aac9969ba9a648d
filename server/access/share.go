package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// ShareFetch needs Read on the group. The handler asks for Read on the topics of the session.
func ShareFetch(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ShareFetchRequest)
	if req.GroupID == nil {
		return Verdict{} // the handler refuses it
	}
	return r.member(*req.GroupID, req)
}

// ShareAcknowledge needs Read on the group. The handler asks for Read on the topics, after it has
// checked the session.
func ShareAcknowledge(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ShareAcknowledgeRequest)
	if req.GroupID == nil {
		return Verdict{} // the handler refuses it
	}
	return r.member(*req.GroupID, req)
}

// DescribeShareGroupOffsets needs Describe on each group and each topic. A request for all offsets
// of a group gets those of topics that the caller may describe.
func DescribeShareGroupOffsets(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeShareGroupOffsetsRequest)
	refusedGroups := takeOut(&req.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
		return r.needGroup(kmsg.ACLOperationDescribe, g.GroupID)
	})
	refused := make(map[string][]kmsg.DescribeShareGroupOffsetsRequestGroupTopic)
	for i := range req.Groups {
		g := &req.Groups[i]
		refused[g.GroupID] = append(refused[g.GroupID], takeOut(&g.Topics, func(t *kmsg.DescribeShareGroupOffsetsRequestGroupTopic) bool {
			return r.needTopic(kmsg.ACLOperationDescribe, t.Topic)
		})...)
	}
	return complete(func(resp *kmsg.DescribeShareGroupOffsetsResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if g.ErrorCode == 0 {
				g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool { return !r.mayDescribe(t.Topic) })
				parts.AppendRefused(&g.Topics, refused[g.GroupID], kerr.TopicAuthorizationFailed)
			}
		}
		parts.AddRefused(resp, refusedGroups, kerr.GroupAuthorizationFailed)
	})
}

// AlterShareGroupOffsets needs Read on the group and on each topic.
func AlterShareGroupOffsets(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.AlterShareGroupOffsetsRequest)
	if v := r.member(req.GroupID, req); v.Refused != nil {
		return v
	}
	refused := takeOut(&req.Topics, func(t *kmsg.AlterShareGroupOffsetsRequestTopic) bool {
		return r.needTopic(kmsg.ACLOperationRead, t.Topic)
	})
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}

// DeleteShareGroupOffsets needs Delete on the group and Read on each topic.
func DeleteShareGroupOffsets(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DeleteShareGroupOffsetsRequest)
	if !r.needGroup(kmsg.ACLOperationDelete, req.GroupID) {
		return refuse(req, kerr.GroupAuthorizationFailed)
	}
	refused := takeOut(&req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) bool {
		return r.needTopic(kmsg.ACLOperationRead, t.Topic)
	})
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}
