package handler

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
)

// deleteRecordsAtOnce bounds the partitions of one request that are processed concurrently.
const deleteRecordsAtOnce = 64

// deleteRecords answers DeleteRecords: it advances log start offsets, and answers when the change
// is committed.
func (b *Broker) deleteRecords(ctx context.Context, _ *Request, req *kmsg.DeleteRecordsRequest) kmsg.Response {
	ctx, cancel := context.WithTimeout(ctx, commitWait(req.TimeoutMillis))
	defer cancel()
	resp := newResponse[*kmsg.DeleteRecordsResponse](req)
	img := b.Metadata.Image()
	election := electionWait{work: workOf(ctx)}
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, deleteRecordsAtOnce)
	for i := range req.Topics {
		rt, st := &req.Topics[i], &resp.Topics[i]
		st.Default()
		st.Topic = rt.Topic
		wanted := lastOfEach(rt.Partitions)
		st.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(wanted))
		for j := range wanted {
			rp, sp := &wanted[j], &st.Partitions[j]
			sp.Default()
			sp.Partition, sp.LowWatermark = rp.Partition, -1
			replica, err := election.awaitNamedReplica(ctx, b, img, rt.Topic, rp.Partition)
			if err != nil {
				sp.ErrorCode = errorCode(err)
				continue
			}
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				low, err := replica.DeleteRecords(ctx, log.Offset(rp.Offset))
				if sp.ErrorCode = errorCode(err); err == nil {
					sp.LowWatermark = int64(low)
				}
			})
		}
	}
	return resp
}

// lastOfEach returns the last entry for each partition. Kafka also uses the last one if a partition
// is named several times.
func lastOfEach(asked []kmsg.DeleteRecordsRequestTopicPartition) []kmsg.DeleteRecordsRequestTopicPartition {
	last := make(map[int32]int, len(asked))
	for i := range asked {
		last[asked[i].Partition] = i
	}
	wanted := make([]kmsg.DeleteRecordsRequestTopicPartition, 0, len(last))
	for i := range asked {
		if last[asked[i].Partition] == i {
			wanted = append(wanted, asked[i])
		}
	}
	return wanted
}
