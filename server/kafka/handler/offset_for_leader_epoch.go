package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
)

// offsetForLeaderEpoch answers OffsetForLeaderEpoch: the end offset of a leader epoch. With it a
// consumer finds out after a change of leader whether the records that it has read are still in the
// log (KIP-320).
func (b *Broker) offsetForLeaderEpoch(ctx context.Context, _ *Request, req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := newResponse[*kmsg.OffsetForLeaderEpochResponse](req)
	img := b.Metadata.Image()
	election := electionWait{work: workOf(ctx)}
	resp.Topics = make([]kmsg.OffsetForLeaderEpochResponseTopic, len(req.Topics))
	for i := range req.Topics {
		rt, st := &req.Topics[i], &resp.Topics[i]
		st.Default()
		st.Topic = rt.Topic
		st.Partitions = make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(rt.Partitions))
		for j := range rt.Partitions {
			rp, sp := &rt.Partitions[j], &st.Partitions[j]
			sp.Default()
			sp.Partition, sp.LeaderEpoch, sp.EndOffset = rp.Partition, -1, -1
			replica, err := election.awaitNamedReplica(ctx, b, img, rt.Topic, rp.Partition)
			if err != nil {
				sp.ErrorCode = errorCode(err)
				continue
			}
			epoch, end, err := replica.EpochEnd(log.Epoch(rp.CurrentLeaderEpoch), log.Epoch(rp.LeaderEpoch))
			if err != nil {
				sp.ErrorCode = errorCode(err)
				continue
			}
			sp.LeaderEpoch, sp.EndOffset = int32(epoch), int64(end)
		}
	}
	return resp
}
