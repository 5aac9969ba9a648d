package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/server/cluster"
	"balsa/server/partition"
)

// listOffsets answers ListOffsets: the first offset at or after a timestamp, or a special offset
// such as the latest.
func (b *Broker) listOffsets(ctx context.Context, _ *Request, req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := newResponse[*kmsg.ListOffsetsResponse](req)
	// As in Kafka, a topic without partitions is not answered.
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.ListOffsetsRequestTopic) bool { return len(t.Partitions) == 0 })
	img := b.Metadata.Image()
	election := electionWait{work: workOf(ctx)}
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, len(req.Topics))
	for i := range req.Topics {
		rt, st := &req.Topics[i], &resp.Topics[i]
		st.Default()
		st.Topic = rt.Topic
		times := make(map[int32]int, len(rt.Partitions)) // how often each partition is named
		for j := range rt.Partitions {
			times[rt.Partitions[j].Partition]++
		}
		st.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, 0, len(times))
		for j := range rt.Partitions {
			rp := &rt.Partitions[j]
			n := times[rp.Partition]
			if n == 0 {
				continue // answered already
			}
			times[rp.Partition] = 0
			sp := kmsg.NewListOffsetsResponseTopicPartition()
			sp.Partition, sp.Timestamp, sp.Offset, sp.LeaderEpoch = rp.Partition, -1, -1, -1
			if n > 1 {
				sp.ErrorCode = kerr.InvalidRequest.Code // as in Kafka: it is unclear which offset the client wants
			} else {
				b.listOffset(ctx, &election, img, rt.Topic, req, rp, &sp)
			}
			st.Partitions = append(st.Partitions, sp)
		}
	}
	return resp
}

// listOffset fills in the answer for one partition. sp is initialized to "no such offset".
func (b *Broker) listOffset(
	ctx context.Context, election *electionWait, img *cluster.Image, topic string, req *kmsg.ListOffsetsRequest,
	rp *kmsg.ListOffsetsRequestTopicPartition, sp *kmsg.ListOffsetsResponseTopicPartition,
) {
	if !timestampAllowed(rp.Timestamp, req.Version) {
		sp.ErrorCode = kerr.UnsupportedVersion.Code
		return
	}
	replica, err := election.awaitNamedReplica(ctx, b, img, topic, rp.Partition)
	if err != nil {
		sp.ErrorCode = errorCode(err)
		return
	}
	found, err := replica.ListOffset(rp.Timestamp, log.Epoch(rp.CurrentLeaderEpoch), req.IsolationLevel == readCommitted)
	if err != nil {
		sp.ErrorCode = errorCode(err)
		return
	}
	sp.Timestamp, sp.Offset, sp.LeaderEpoch = found.Timestamp, int64(found.Offset), int32(found.Epoch)
}

// timestampAllowed says whether a version of ListOffsets knows a timestamp. Negative timestamps
// have special meanings, which were added in different versions.
func timestampAllowed(ts int64, version int16) bool {
	switch ts {
	case partition.MaxTimestamp:
		return version >= 7
	case partition.EarliestLocalTimestamp:
		return version >= 8
	case partition.LatestTieredTimestamp:
		return version >= 9
	case partition.EarliestPendingUploadTimestamp:
		return version >= 11
	default:
		return ts >= partition.EarliestTimestamp
	}
}
