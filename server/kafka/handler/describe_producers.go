package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/server/metadata"
)

// describeProducers answers DescribeProducers (KIP-664): the active producers of partitions
// and their open transactions. As in Kafka, every replica answers, not only the leader.
func (b *Broker) describeProducers(_ context.Context, _ *Request, req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := newResponse[*kmsg.DescribeProducersResponse](req)
	img := b.Metadata.Image()
	type named struct {
		topic     string
		partition int32
	}
	seen := distinct.Set[named]{}
	resp.Topics = make([]kmsg.DescribeProducersResponseTopic, len(req.Topics))
	for i := range req.Topics {
		rt, st := &req.Topics[i], &resp.Topics[i]
		st.Default()
		st.Topic = rt.Topic
		st.Partitions = make([]kmsg.DescribeProducersResponseTopicPartition, 0, len(rt.Partitions))
		for _, p := range rt.Partitions {
			if seen.Add(named{rt.Topic, p}) {
				st.Partitions = append(st.Partitions, b.describeProducersOf(img, rt.Topic, p))
			}
		}
	}
	return resp
}

func (b *Broker) describeProducersOf(
	img *metadata.Image, topic string, p int32,
) kmsg.DescribeProducersResponseTopicPartition {
	sp := kmsg.NewDescribeProducersResponseTopicPartition()
	sp.Partition = p
	sp.ActiveProducers = []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{}
	replica, err := b.namedReplica(img, topic, p)
	if bad := metadata.ValidateTopicName(topic); bad != nil {
		err = bad
	}
	if err != nil {
		sp.ErrorCode, sp.ErrorMessage = errorCode(err), errorMessage(err)
		return sp
	}
	for _, s := range replica.Producers() {
		a := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		a.ProducerID, a.ProducerEpoch = s.ProducerID, int32(s.ProducerEpoch)
		a.LastSequence, a.LastTimestamp = s.LastSequence, s.LastTimestamp
		a.CoordinatorEpoch, a.CurrentTxnStartOffset = s.CoordinatorEpoch, int64(s.TransactionStart)
		sp.ActiveProducers = append(sp.ActiveProducers, a)
	}
	return sp
}
