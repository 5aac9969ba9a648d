package access

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol"
	"balsa/protocol/tagged"
)

// needGroup says whether the caller may run an operation on a group that the request names.
func (r *Rights) needGroup(op kmsg.ACLOperation, name string) bool {
	return r.Need(op, kmsg.ACLResourceTypeGroup, name)
}

// member is the Verdict for requests of a group's members, which need Read on the group.
func (r *Rights) member(group string, req kmsg.Request) Verdict {
	if !r.needGroup(kmsg.ACLOperationRead, group) {
		return refuse(req, kerr.GroupAuthorizationFailed)
	}
	return Verdict{}
}

// JoinGroup needs Read on the group.
func JoinGroup(r *Rights, request kmsg.Request) Verdict {
	return r.member(request.(*kmsg.JoinGroupRequest).Group, request)
}

// Heartbeat needs Read on the group.
func Heartbeat(r *Rights, request kmsg.Request) Verdict {
	return r.member(request.(*kmsg.HeartbeatRequest).Group, request)
}

// LeaveGroup needs Read on the group.
func LeaveGroup(r *Rights, request kmsg.Request) Verdict {
	return r.member(request.(*kmsg.LeaveGroupRequest).Group, request)
}

// SyncGroup needs Read on the group.
func SyncGroup(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.SyncGroupRequest)
	if req.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil) {
		return Verdict{} // the handler refuses it
	}
	return r.member(req.Group, req)
}

// ConsumerGroupHeartbeat needs Read on the group and Describe on each subscribed topic. The
// coordinator asks which topics a regular expression may find.
func ConsumerGroupHeartbeat(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ConsumerGroupHeartbeatRequest)
	return r.subscribe(req.Group, req.SubscribedTopicNames, req)
}

// ShareGroupHeartbeat needs Read on the group and Describe on each subscribed topic.
func ShareGroupHeartbeat(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ShareGroupHeartbeatRequest)
	return r.subscribe(req.GroupID, req.SubscribedTopicNames, req)
}

func (r *Rights) subscribe(group string, topics []string, req kmsg.Request) Verdict {
	if v := r.member(group, req); v.Refused != nil {
		return v
	}
	if !r.needTopics(kmsg.ACLOperationDescribe, topics) {
		return refuse(req, kerr.TopicAuthorizationFailed)
	}
	return Verdict{}
}

func (r *Rights) needTopics(op kmsg.ACLOperation, topics []string) bool {
	allowed := true
	for _, t := range topics {
		allowed = r.needTopic(op, t) && allowed
	}
	return allowed
}

// ListGroups needs nothing. The answer has the groups that the caller may describe, or all if it
// may describe the cluster.
func ListGroups(r *Rights, request kmsg.Request) Verdict {
	r.hideReaders(request.(*kmsg.ListGroupsRequest))
	if r.MayCluster(kmsg.ACLOperationDescribe) {
		return Verdict{}
	}
	return complete(func(resp *kmsg.ListGroupsResponse) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			return !r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, g.Group)
		})
	})
}

// hideReaders removes the topics that the caller may not describe from tagged.Readers. The answer would
// tell that they exist, and which groups read them.
func (r *Rights) hideReaders(req *kmsg.ListGroupsRequest) {
	if !protocol.HasTag(&req.UnknownTags, tagged.Readers) {
		return
	}
	topics := strings.Fields(string(protocol.BytesTag(&req.UnknownTags, tagged.Readers)))
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		return !r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
	})
	req.UnknownTags = kmsg.Tags{} // the copies of a request for other brokers share the tags
	req.UnknownTags.Set(tagged.Readers, []byte(strings.Join(topics, " ")))
}

// DeleteGroups needs Delete on each group.
func DeleteGroups(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DeleteGroupsRequest)
	req.Groups = distinct.Of(req.Groups)
	refused := takeOut(&req.Groups, func(g *string) bool { return r.needGroup(kmsg.ACLOperationDelete, *g) })
	return refusePart(refused, kerr.GroupAuthorizationFailed)
}

// coordinatorKeys is the first version of FindCoordinator with several keys.
const coordinatorKeys = 4

// FindCoordinator needs Describe on each group or transactional id. Coordinators of share groups'
// states are for brokers.
func FindCoordinator(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.FindCoordinatorRequest)
	kind, err := kmsg.ACLResourceTypeGroup, kerr.GroupAuthorizationFailed
	switch req.CoordinatorType {
	case 0:
	case 1:
		kind, err = kmsg.ACLResourceTypeTransactionalId, kerr.TransactionalIDAuthorizationFailed
	case 2:
		if req.Version >= 6 {
			return Cluster(kmsg.ACLOperationClusterAction)(r, req)
		}
		return Verdict{}
	default:
		return Verdict{} // the handler refuses it
	}
	if req.Version < coordinatorKeys {
		if !r.Need(kmsg.ACLOperationDescribe, kind, req.CoordinatorKey) {
			return refuse(req, err)
		}
		return Verdict{}
	}
	refused := takeOut(&req.CoordinatorKeys, func(key *string) bool { return r.Need(kmsg.ACLOperationDescribe, kind, *key) })
	return refusePart(refused, err)
}
