package handler

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/memory"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/offsets"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// shardWorld returns a world in which this broker leads shard 3 and another broker leads shard 4,
// in epoch 5.
func shardWorld(t *testing.T) *world {
	w := newWorld(t)
	w.leaders[replicaKey{metadata.CoordinatorTopic, 3}] = raft.Leadership{Leader: 1, Epoch: 5, Ready: true}
	w.leaders[replicaKey{metadata.CoordinatorTopic, 4}] = raft.Leadership{Leader: 2, Epoch: 5}
	return w
}

// groupStored is a record of package group: an empty group "g" in generation 3.
var groupStored = []byte{3, 1, 1, 'g', 6, 0, 0, 0, 1, 0}

// TestOffsetsOfTheInternalTopic: only the leader returns offsets, and they match the records that
// can be read.
func TestOffsetsOfTheInternalTopic(t *testing.T) {
	w := shardWorld(t)
	for _, c := range []struct {
		partition, epoch int32
		timestamp        int64
		code             int16
		empty, offset    int64 // without records, and with records at offsets 0 and 1
	}{
		{3, -1, partition.LatestTimestamp, 0, 0, 2},
		{3, -1, partition.EarliestTimestamp, 0, 0, 0},
		{3, 5, partition.EarliestTimestamp, 0, 0, 0},
		{3, -1, partition.MaxTimestamp, 0, -1, 1},
		{3, -1, 1500, 0, -1, 1},
		{3, -1, 2001, 0, -1, -1},
		{3, 4, -1, kerr.FencedLeaderEpoch.Code, -1, -1},
		{3, 6, -1, kerr.UnknownLeaderEpoch.Code, -1, -1},
		{4, -1, -1, kerr.NotLeaderForPartition.Code, -1, -1},
		{16, -1, -1, kerr.UnknownTopicOrPartition.Code, -1, -1},
	} {
		req := kmsg.NewPtrListOffsetsRequest()
		req.Version = 7
		rt := kmsg.NewListOffsetsRequestTopic()
		rt.Topic = metadata.OffsetsTopic
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.Timestamp = c.partition, c.epoch, c.timestamp
		rt.Partitions = append(rt.Partitions, rp)
		req.Topics = append(req.Topics, rt)
		w.view, w.state = offsets.New(), group.NewState()
		for i, want := range []int64{c.empty, -2, c.offset} {
			if i == 1 {
				if err := errors.Join(w.change(groupStored), w.change([]byte{2, 1, 1, 'g', 1, 't', 0})); err != nil {
					t.Fatal(err)
				}
				continue
			}
			got := ask[*kmsg.ListOffsetsResponse](w, req).Topics[0].Partitions[0]
			if got.ErrorCode != c.code || got.Offset != want {
				t.Errorf("%+v: %+v, want offset %d", c, got, want)
			}
		}
	}
}

func TestInternalTopicIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := shardWorld(t)
		req := fetchFrom(13, from{id: metadata.OffsetsTopicID, partition: 3})
		req.MaxWaitMillis = 500
		start := time.Now()
		go func() {
			time.Sleep(100 * time.Millisecond)
			if err := w.change(groupStored); err != nil {
				t.Error(err)
			}
		}()
		got := ask[*kmsg.FetchResponse](w, req).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.HighWatermark != 1 || got.LastStableOffset != 1 || got.LogStartOffset != 0 || len(got.RecordBatches) == 0 {
			t.Errorf("%+v", got)
		}
		if waited := time.Since(start); waited != 100*time.Millisecond {
			t.Errorf("a fetch was answered after %v", waited)
		}
		if b := batch.Batch(got.RecordBatches); !b.CheckCRC() || b.Header().Epoch != 5 || b.Header().Count != 1 {
			t.Errorf("%+v", b.Header())
		}
		if held := w.broker.offsetsMemory.Load(); held != 0 {
			t.Errorf("%d bytes are still held", held)
		}
		for range 9 {
			if err := w.change(groupStored); err != nil {
				t.Fatal(err)
			}
			if err := w.change([]byte{3, 1, 1, 'h', 6, 0, 0, 0, 1, 0}); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range []struct {
			held    int64
			records int32
		}{{memory.OffsetsReads.Bytes(), 2}, {memory.OffsetsReads.Bytes() + 1, 1}} {
			w.broker.offsetsMemory.Store(c.held)
			got = ask[*kmsg.FetchResponse](w, req).Topics[0].Partitions[0]
			if h := batch.Batch(got.RecordBatches).Header(); h.Count != c.records {
				t.Errorf("with %d bytes held: %d records, want %d", c.held, h.Count, c.records)
			}
		}
		epoch := kmsg.NewPtrOffsetForLeaderEpochRequest()
		epoch.Version = 4
		rt := kmsg.NewOffsetForLeaderEpochRequestTopic()
		rp := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		rp.Partition, rp.LeaderEpoch, rp.CurrentLeaderEpoch = 3, 2, -1
		rt.Topic, rt.Partitions = metadata.OffsetsTopic, append(rt.Partitions, rp)
		epoch.Topics = append(epoch.Topics, rt)
		if p := ask[*kmsg.OffsetForLeaderEpochResponse](w, epoch).Topics[0].Partitions[0]; p.LeaderEpoch != 2 || p.EndOffset != 19 {
			t.Errorf("an earlier epoch: %+v", p)
		}
	})
}

func TestInternalTopicHoldsFetchesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := shardWorld(t)
		req := fetchFrom(13, from{id: metadata.OffsetsTopicID, partition: 3})
		req.MaxWaitMillis = 500
		start := time.Now()
		got := ask[*kmsg.FetchResponse](w, req).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.HighWatermark != 0 || len(got.RecordBatches) != 0 {
			t.Errorf("%+v", got)
		}
		if waited := time.Since(start); waited != 500*time.Millisecond {
			t.Errorf("a fetch of nothing was answered after %v", waited)
		}
		got = ask[*kmsg.FetchResponse](w,
			fetchFrom(13, from{id: metadata.OffsetsTopicID, partition: 3, offset: 1})).Topics[0].Partitions[0]
		if got.ErrorCode != kerr.OffsetOutOfRange.Code {
			t.Errorf("beyond the end: %+v", got)
		}
		got = ask[*kmsg.FetchResponse](w,
			fetchFrom(13, from{id: metadata.OffsetsTopicID, partition: 4})).Topics[0].Partitions[0]
		if got.ErrorCode != kerr.NotLeaderForPartition.Code || got.CurrentLeader.LeaderID != 2 {
			t.Errorf("elsewhere: %+v", got)
		}
	})
}

// TestInternalTopicIsNotWrittenTo: as in Kafka, no broker accepts writes.
func TestInternalTopicIsNotWrittenTo(t *testing.T) {
	w := shardWorld(t)
	for _, p := range ask[*kmsg.ProduceResponse](w,
		produceTo(13, "", metadata.OffsetsTopicID, 3, 4)).Topics[0].Partitions {
		if p.ErrorCode != kerr.InvalidTopicException.Code {
			t.Errorf("produce: %+v", p)
		}
	}
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = 1000
	rt := kmsg.NewDeleteRecordsRequestTopic()
	rt.Topic = metadata.OffsetsTopic
	rp := kmsg.NewDeleteRecordsRequestTopicPartition()
	rp.Partition = 3
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	if p := ask[*kmsg.DeleteRecordsResponse](w, req).Topics[0].Partitions[0]; p.ErrorCode != kerr.InvalidTopicException.Code {
		t.Errorf("delete records: %+v", p)
	}
}
