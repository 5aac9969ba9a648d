package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/metadata"
)

// needTransaction says whether the caller may run an operation on a transactional id that the
// request names.
func (r *Rights) needTransaction(op kmsg.ACLOperation, id string) bool {
	return r.Need(op, kmsg.ACLResourceTypeTransactionalId, id)
}

// InitProducerID needs Write on the transactional id. Without one, it needs IdempotentWrite on the
// cluster or Write on any topic.
func InitProducerID(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.InitProducerIDRequest)
	switch {
	case req.TransactionalID != nil:
		if !r.needTransaction(kmsg.ACLOperationWrite, *req.TransactionalID) {
			return refuse(req, kerr.TransactionalIDAuthorizationFailed)
		}
	case !r.MayCluster(kmsg.ACLOperationIdempotentWrite) && !r.MayAny(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic):
		r.NeedCluster(kmsg.ACLOperationIdempotentWrite)
		return refuse(req, kerr.ClusterAuthorizationFailed)
	}
	return Verdict{}
}

// AddOffsetsToTxn needs Write on the transactional id and Read on the group.
func AddOffsetsToTxn(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.AddOffsetsToTxnRequest)
	if !r.needTransaction(kmsg.ACLOperationWrite, req.TransactionalID) {
		return refuse(req, kerr.TransactionalIDAuthorizationFailed)
	}
	return r.member(req.Group, req)
}

// EndTxn needs Write on the transactional id.
func EndTxn(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.EndTxnRequest)
	if !r.needTransaction(kmsg.ACLOperationWrite, req.TransactionalID) {
		return refuse(req, kerr.TransactionalIDAuthorizationFailed)
	}
	return Verdict{}
}

// WriteTxnMarkers needs Alter on the cluster, as administrators have it, or ClusterAction.
func WriteTxnMarkers(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.WriteTxnMarkersRequest)
	if r.MayCluster(kmsg.ACLOperationAlter) {
		return Verdict{}
	}
	return Cluster(kmsg.ACLOperationClusterAction)(r, req)
}

// TxnOffsetCommit needs Write on the transactional id, and Read on the group and on each topic.
func TxnOffsetCommit(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.TxnOffsetCommitRequest)
	if !r.needTransaction(kmsg.ACLOperationWrite, req.TransactionalID) {
		return refuse(req, kerr.TransactionalIDAuthorizationFailed)
	}
	if v := r.member(req.Group, req); v.Refused != nil {
		return v
	}
	refused := takeOut(&req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool {
		return r.needTopicOrID(kmsg.ACLOperationRead, t.Topic, t.TopicID)
	})
	v := refusePart(refused, kerr.TopicAuthorizationFailed)
	if len(req.Topics) == 0 && len(refused) > 0 {
		return v.alone(req)
	}
	return v
}

// brokerAddsPartitions is the first version of AddPartitionsToTxn that only brokers send.
const brokerAddsPartitions = 4

// AddPartitionsToTxn needs Write on the transactional id and on each topic. If one partition is
// refused, none is added.
func AddPartitionsToTxn(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.AddPartitionsToTxnRequest)
	if req.Version >= brokerAddsPartitions {
		return Cluster(kmsg.ACLOperationClusterAction)(r, req)
	}
	if !r.needTransaction(kmsg.ACLOperationWrite, req.TransactionalID) {
		return refuse(req, kerr.TransactionalIDAuthorizationFailed)
	}
	allowed := make(map[string]bool, len(req.Topics))
	all := true
	for _, t := range req.Topics {
		allowed[t.Topic] = t.Topic != metadata.OffsetsTopic && r.needTopic(kmsg.ACLOperationWrite, t.Topic)
		all = all && allowed[t.Topic]
	}
	if all {
		return Verdict{}
	}
	resp := parts.Refuse(req, kerr.OperationNotAttempted).(*kmsg.AddPartitionsToTxnResponse)
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			switch p := &t.Partitions[i]; {
			case !allowed[t.Topic]:
				p.ErrorCode = kerr.TopicAuthorizationFailed.Code
			case !r.partitionExists(t.Topic, p.Partition):
				p.ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
		}
	}
	return Verdict{Refused: resp}
}

// DescribeTransactions needs Describe on each transactional id. The answer leaves out topics that
// the caller may not describe.
func DescribeTransactions(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeTransactionsRequest)
	refused := takeOut(&req.TransactionalIDs, func(id *string) bool { return r.needTransaction(kmsg.ACLOperationDescribe, *id) })
	return complete(func(resp *kmsg.DescribeTransactionsResponse) {
		for i := range resp.TransactionStates {
			s := &resp.TransactionStates[i]
			s.Topics = slices.DeleteFunc(s.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool { return !r.mayDescribe(t.Topic) })
		}
		parts.AddRefused(resp, refused, kerr.TransactionalIDAuthorizationFailed)
	})
}

// ListTransactions needs nothing. The answer has the transactional ids that the caller may describe.
func ListTransactions(r *Rights, _ kmsg.Request) Verdict {
	return complete(func(resp *kmsg.ListTransactionsResponse) {
		resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(s kmsg.ListTransactionsResponseTransactionState) bool {
			return !r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, s.TransactionalID)
		})
	})
}
