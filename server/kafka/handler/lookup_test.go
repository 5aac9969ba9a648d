package handler

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// Clients learn of a new leader before it is ready. Their requests wait for it, because not every
// client would retry.
func TestRequestsWaitForNewLeader(t *testing.T) {
	list := kmsg.NewPtrListOffsetsRequest()
	list.Version = 7
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}
	epoch := kmsg.NewPtrOffsetForLeaderEpochRequest()
	epoch.Version = 4
	epoch.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{}}}}
	del := kmsg.NewPtrDeleteRecordsRequest()
	del.Version, del.TimeoutMillis = 2, 10_000
	del.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}
	for _, req := range []kmsg.Request{fetchFrom(12, t0), list, epoch, del, smallProduce(-1), acknowledges("m", 1, ack(t0, 0, 0, 1))} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.limit(metadata.QuotaRequestTime, 1e-9)
			r := w.replica(idT, 0)
			r.commit(records(1))
			w.shares(sharesFrom("m", 0, t0), "t0 0-0")
			r.electing = make(chan struct{})
			time.AfterFunc(time.Second, func() { close(r.electing) })
			start := time.Now()
			_, throttled := w.answerWith(req)
			if waited := time.Since(start); waited != time.Second {
				t.Errorf("%s was answered after %v, the leader was ready after 1s", kmsg.NameForKey(req.Key()), waited)
			}
			if throttled != 0 {
				t.Errorf("%s: the client pays for the election with %v", kmsg.NameForKey(req.Key()), throttled)
			}
		})
	}
}

// A request waits for only one leader that takes too long.
func TestElectionWaitEnds(t *testing.T) {
	w := newWorld(t)
	w.replica(idT, 0).electing = make(chan struct{})
	w.replica(idT, 1).electing = make(chan struct{})
	img := w.broker.Metadata.Image()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var p electionWait
	if _, err := p.awaitNamedReplica(ctx, w.broker, img, "t", 0); err != nil || !p.over {
		t.Fatalf("over: %v, %v", p.over, err)
	}
	// This context never ends, so a second wait would hang.
	if _, err := p.awaitNamedReplica(t.Context(), w.broker, img, "t", 1); err != nil {
		t.Error(err)
	}
}
