package handler

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"balsa/log"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// listOffsets answers ListOffsets: the first offset at or after a timestamp, or a special offset
// such as the latest.
func (b *Broker) listOffsets(ctx context.Context, r *Request, req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := newResponse[*kmsg.ListOffsetsResponse](req)
	// As in Kafka, a topic without partitions is not answered.
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.ListOffsetsRequestTopic) bool { return len(t.Partitions) == 0 })
	img := b.Metadata.Image()
	election := electionWait{work: workOf(ctx)}
	var lookups errgroup.Group
	lookups.SetLimit(archiveLookups)
	hasArchive, began := img.Feature(metadata.FeatureArchive) > 0, time.Now()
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
			st.Partitions = append(st.Partitions, kmsg.NewListOffsetsResponseTopicPartition())
			sp := &st.Partitions[len(st.Partitions)-1] // the slice has its full capacity, so this stays valid
			sp.Partition, sp.Timestamp, sp.Offset, sp.LeaderEpoch = rp.Partition, -1, -1, -1
			var replica Replica
			var err error
			switch {
			case n > 1:
				err = kerr.InvalidRequest // as in Kafka: it is unclear which offset the client wants
			case !timestampAllowed(rp.Timestamp, req.Version):
				err = kerr.UnsupportedVersion
			default:
				replica, err = election.awaitNamedReplica(ctx, b, img, rt.Topic, rp.Partition)
			}
			switch {
			case err != nil:
				sp.ErrorCode = errorCode(err)
			case hasArchive && (rp.Timestamp >= 0 || rp.Timestamp == partition.MaxTimestamp):
				lookups.Go(func() error {
					if time.Since(began) < lastLookup {
						listOffset(replica, req, rp, sp)
					} else {
						sp.ErrorCode = kerr.RequestTimedOut.Code
					}
					return nil
				})
			default:
				listOffset(replica, req, rp, sp)
			}
		}
	}
	_ = lookups.Wait() // their errors are in the response
	b.answerQueueTags(r, req, resp)
	b.addMirrorStates(img, req, resp)
	return resp
}

const (
	// archiveLookups bounds the lookups by time that one request makes at once. Each may wait for two
	// answers of the archive's store.
	archiveLookups = 16
	// lastLookup is when a request begins no further lookup. So it is answered within the 30 s that
	// clients wait, and they ask again for the rest only.
	lastLookup = 15 * time.Second
)

// listOffset fills in the answer for one partition. sp is initialized to "no such offset".
func listOffset(replica Replica, req *kmsg.ListOffsetsRequest, rp *kmsg.ListOffsetsRequestTopicPartition, sp *kmsg.ListOffsetsResponseTopicPartition) {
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
