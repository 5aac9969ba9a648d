package handler

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/server/metadata"
)

func TestLookupsByTimeInAnArchiveOverlap(t *testing.T) {
	const partitions = 160
	for _, c := range []struct {
		each, want time.Duration
		answered   int32
	}{
		{each: 60 * time.Millisecond, want: 600 * time.Millisecond, answered: partitions},
		{each: 10 * time.Second, want: 20 * time.Second, answered: 2 * archiveLookups},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, id := newWorld(t), metadata.TopicID{9}
			w.image.Features[metadata.FeatureArchive] = 1
			w.addTopic("old", id, partitions, 1)
			req := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "old"}}}
			for n := range int32(partitions) {
				w.replica(id, n).listed, w.replica(id, n).listTime = log.TimestampedOffset{Offset: log.Offset(n)}, c.each
				req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: n, Timestamp: 1000})
			}
			began := time.Now()
			resp := ask[*kmsg.ListOffsetsResponse](w, req)
			if took := time.Since(began); took != c.want || len(resp.Topics[0].Partitions) != partitions {
				t.Errorf("lookups of %v each: %d took %v, want %v", c.each, len(resp.Topics[0].Partitions), took, c.want)
			}
			for _, p := range resp.Topics[0].Partitions {
				found, late := p.ErrorCode == 0 && p.Offset == int64(p.Partition), p.ErrorCode == kerr.RequestTimedOut.Code
				if p.Partition < c.answered && !found || p.Partition >= c.answered && !late {
					t.Errorf("lookups of %v each: %+v", c.each, p)
				}
			}
		})
	}
}
