package access

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol/acl"
)

// operationsOmitted is Kafka's value for authorized operations that were not requested.
const operationsOmitted = math.MinInt32

// clusterOperations returns the authorized operations on the cluster. It returns none if the caller
// may not describe the cluster, even if it may run other operations there.
func (r *Rights) clusterOperations() int32 {
	if !r.NeedCluster(kmsg.ACLOperationDescribe) {
		return 0
	}
	return r.Operations(kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// Metadata needs Describe on each topic. For a request for all topics, the answer leaves out the
// topics that the caller may not describe. The handler checks whether the caller may create missing
// topics.
func Metadata(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.MetadataRequest)
	all := req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
	refused := takeOut(&req.Topics, func(t *kmsg.MetadataRequestTopic) bool {
		if t.TopicID == [16]byte{} && t.Topic == nil || t.TopicID != [16]byte{} && req.Version < 12 {
			return true // the handler refuses it
		}
		name := ""
		if t.Topic != nil {
			name = *t.Topic
		}
		return r.needTopicOrID(kmsg.ACLOperationDescribe, name, t.TopicID)
	})
	none := !all && len(req.Topics) == 0
	return complete(func(resp *kmsg.MetadataResponse) {
		switch {
		case all:
			resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
				return t.Topic != nil && !r.mayDescribe(*t.Topic)
			})
		case none:
			resp.Topics = nil // an empty list means all topics in version 0
		}
		for i := range resp.Topics {
			if t := &resp.Topics[i]; req.IncludeTopicAuthorizedOperations && t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
				t.AuthorizedOperations = r.Operations(kmsg.ACLResourceTypeTopic, *t.Topic)
			}
		}
		if req.IncludeClusterAuthorizedOperations {
			resp.AuthorizedOperations = r.clusterOperations()
		}
		resp.Topics = append(resp.Topics, refusedMetadata(refused)...)
	})
}

// refusedMetadata returns the answers for refused topics. They do not tell whether the topics
// exist.
func refusedMetadata(topics []kmsg.MetadataRequestTopic) (answers []kmsg.MetadataResponseTopic) {
	type key struct {
		name string
		id   [16]byte
	}
	seen := distinct.Set[key]{}
	for _, t := range topics {
		k := key{id: t.TopicID}
		if t.TopicID == [16]byte{} {
			k.name = *t.Topic
		}
		if !seen.Add(k) {
			continue
		}
		answer := kmsg.NewMetadataResponseTopic()
		answer.Topic, answer.TopicID, answer.ErrorCode = t.Topic, t.TopicID, kerr.TopicAuthorizationFailed.Code
		answer.AuthorizedOperations = operationsOmitted
		answers = append(answers, answer)
	}
	return answers
}

// DescribeTopicPartitions needs Describe on each topic. For a request for all topics, the handler
// itself leaves out the topics that the caller may not describe.
func DescribeTopicPartitions(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeTopicPartitionsRequest)
	all := len(req.Topics) == 0
	refused := takeOut(&req.Topics, func(t *kmsg.DescribeTopicPartitionsRequestTopic) bool {
		return r.needTopic(kmsg.ACLOperationDescribe, t.Topic)
	})
	v := complete(func(resp *kmsg.DescribeTopicPartitionsResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.Topic != nil {
				t.AuthorizedOperations = r.Operations(kmsg.ACLResourceTypeTopic, *t.Topic)
			}
		}
		seen := distinct.Set[string]{}
		for _, t := range refused {
			if !seen.Add(t.Topic) {
				continue
			}
			rt := kmsg.NewDescribeTopicPartitionsResponseTopic()
			rt.Topic, rt.ErrorCode, rt.AuthorizedOperations = kmsg.StringPtr(t.Topic), kerr.TopicAuthorizationFailed.Code, operationsOmitted
			resp.Topics = append(resp.Topics, rt)
		}
	})
	if !all && len(req.Topics) == 0 {
		return v.alone(req) // an empty list means all topics
	}
	return v
}

// DescribeCluster needs nothing. The answer lists the authorized operations of the caller.
func DescribeCluster(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeClusterRequest)
	if !req.IncludeClusterAuthorizedOperations {
		return Verdict{}
	}
	return complete(func(resp *kmsg.DescribeClusterResponse) {
		if resp.ErrorCode == 0 {
			resp.ClusterAuthorizedOperations = r.clusterOperations()
		}
	})
}
