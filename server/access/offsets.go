package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// OffsetCommit needs Read on the group and on each topic.
func OffsetCommit(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.OffsetCommitRequest)
	if v := r.member(req.Group, req); v.Refused != nil {
		return v
	}
	refused := takeOut(&req.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool {
		return r.needTopicOrID(kmsg.ACLOperationRead, t.Topic, t.TopicID)
	})
	v := refusePart(refused, kerr.TopicAuthorizationFailed)
	if len(req.Topics) == 0 && len(refused) > 0 {
		return v.alone(req)
	}
	return v
}

// OffsetFetch needs Describe on each group and each topic. A request for all offsets of a group
// gets those of topics that the caller may describe.
func OffsetFetch(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.OffsetFetchRequest)
	if req.Version < 8 {
		return r.offsetFetchOfOne(req)
	}
	refusedGroups := takeOut(&req.Groups, func(g *kmsg.OffsetFetchRequestGroup) bool {
		return r.needGroup(kmsg.ACLOperationDescribe, g.Group)
	})
	refused := make(map[string][]kmsg.OffsetFetchRequestGroupTopic)
	for i := range req.Groups {
		g := &req.Groups[i]
		refused[g.Group] = append(refused[g.Group], takeOut(&g.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) bool {
			return r.needTopicOrID(kmsg.ACLOperationDescribe, t.Topic, t.TopicID)
		})...)
	}
	v := complete(func(resp *kmsg.OffsetFetchResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if g.ErrorCode == 0 {
				g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return r.hidesOffsets(t.Topic, t.TopicID) })
				parts.AppendRefused(&g.Topics, refused[g.Group], kerr.TopicAuthorizationFailed)
			}
		}
		parts.AddRefused(resp, refusedGroups, kerr.GroupAuthorizationFailed)
	})
	if len(req.Groups) == 0 && len(refusedGroups) > 0 {
		return v.alone(req)
	}
	return v
}

// hidesOffsets says whether the caller may not see the offsets of a topic. An id that no topic has
// was in the request.
func (r *Rights) hidesOffsets(name string, id [16]byte) bool {
	if name == "" {
		name = r.topicName(id)
	}
	return name != "" && !r.mayDescribe(name)
}

// offsetFetchOfOne is OffsetFetch for versions before 8, which name one group.
func (r *Rights) offsetFetchOfOne(req *kmsg.OffsetFetchRequest) Verdict {
	if !r.needGroup(kmsg.ACLOperationDescribe, req.Group) {
		return refuse(req, kerr.GroupAuthorizationFailed)
	}
	refused := takeOut(&req.Topics, func(t *kmsg.OffsetFetchRequestTopic) bool { return r.needTopic(kmsg.ACLOperationDescribe, t.Topic) })
	return complete(func(resp *kmsg.OffsetFetchResponse) {
		if resp.ErrorCode != 0 {
			return
		}
		resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return !r.mayDescribe(t.Topic) })
		parts.AppendRefused(&resp.Topics, refused, kerr.TopicAuthorizationFailed)
	})
}

// OffsetDelete needs Delete on the group and Read on each topic.
func OffsetDelete(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.OffsetDeleteRequest)
	if !r.needGroup(kmsg.ACLOperationDelete, req.Group) {
		return refuse(req, kerr.GroupAuthorizationFailed)
	}
	refused := takeOut(&req.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return r.needTopic(kmsg.ACLOperationRead, t.Topic) })
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}
