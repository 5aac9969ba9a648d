package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// needTopic says whether the caller may run an operation on a topic that the request names.
func (r *Rights) needTopic(op kmsg.ACLOperation, name string) bool {
	return r.Need(op, kmsg.ACLResourceTypeTopic, name)
}

// needTopicOrID is needTopic for requests that name topics by id in newer versions. The handler
// answers for an id that no topic has.
func (r *Rights) needTopicOrID(op kmsg.ACLOperation, name string, id [16]byte) bool {
	if id != [16]byte{} {
		if name = r.topicName(id); name == "" {
			return true
		}
	}
	return r.needTopic(op, name)
}

func (r *Rights) mayDescribe(topic string) bool {
	return r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
}

// Produce needs Write on each topic, and on the transactional id if a batch is transactional. A write
// to a mirror also needs Alter on the cluster.
func Produce(transactional func(*kmsg.ProduceRequest) bool) Guard {
	return func(r *Rights, request kmsg.Request) Verdict {
		req := request.(*kmsg.ProduceRequest)
		if writesToMirror(req) && !r.NeedCluster(kmsg.ACLOperationAlter) {
			return refuse(req, kerr.ClusterAuthorizationFailed)
		}
		if req.TransactionID != nil && transactional(req) && !r.needTransaction(kmsg.ACLOperationWrite, *req.TransactionID) {
			return refuse(req, kerr.TransactionalIDAuthorizationFailed)
		}
		refused := takeOut(&req.Topics, func(t *kmsg.ProduceRequestTopic) bool {
			return r.needTopicOrID(kmsg.ACLOperationWrite, t.Topic, t.TopicID)
		})
		if len(refused) == 0 {
			return Verdict{}
		}
		if req.TransactionID == nil {
			// Kafka looks first whether a transactional batch lacks its transactional id.
			whole := *req
			if whole.Topics = slices.Concat(req.Topics, refused); transactional(&whole) {
				return refuse(&whole, kerr.TransactionalIDAuthorizationFailed)
			}
		}
		return refusePart(refused, kerr.TopicAuthorizationFailed)
	}
}

func writesToMirror(req *kmsg.ProduceRequest) bool {
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			if protocol.HasTag(&req.Topics[i].Partitions[j].UnknownTags, tagged.MirrorWrite) {
				return true
			}
		}
	}
	return false
}

// ListOffsets needs Describe on each topic.
func ListOffsets(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.ListOffsetsRequest)
	refused := takeOut(&req.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return r.needTopic(kmsg.ACLOperationDescribe, t.Topic) })
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}

// OffsetForLeaderEpoch needs ClusterAction, as brokers have it, or Describe on each topic.
func OffsetForLeaderEpoch(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.OffsetForLeaderEpochRequest)
	if r.MayCluster(kmsg.ACLOperationClusterAction) {
		return Verdict{}
	}
	refused := takeOut(&req.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool {
		return r.needTopic(kmsg.ACLOperationDescribe, t.Topic)
	})
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}

// DeleteRecords needs Delete on each topic.
func DeleteRecords(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DeleteRecordsRequest)
	refused := takeOut(&req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) bool { return r.needTopic(kmsg.ACLOperationDelete, t.Topic) })
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}

// DescribeProducers needs Read on each topic.
func DescribeProducers(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeProducersRequest)
	refused := takeOut(&req.Topics, func(t *kmsg.DescribeProducersRequestTopic) bool {
		// The handler refuses a name that is not valid.
		return metadata.ValidateTopicName(t.Topic) != nil || r.needTopic(kmsg.ACLOperationRead, t.Topic)
	})
	return refusePart(refused, kerr.TopicAuthorizationFailed)
}

// Topics are a caller's rights to topics. Unlike Rights they may be used after the request, and by
// several goroutines.
type Topics struct{ r *Rights }

// Topics returns the caller's rights to topics.
func (r *Rights) Topics() Topics { return Topics{r} }

// MayDescribe says whether the caller may describe a topic.
func (t Topics) MayDescribe(topic string) bool { return t.r.mayDescribe(topic) }

// MayCreate says whether the caller may create a topic.
func (t Topics) MayCreate(topic string) bool {
	return t.r.MayCluster(kmsg.ACLOperationCreate) || t.r.May(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, topic)
}
