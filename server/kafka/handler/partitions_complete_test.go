package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// A partition needs the producer's rights to mark records that pose as dead letters of other topics.
func TestPartitionGetsTheRightsOfTheProducer(t *testing.T) {
	for _, wrapped := range []bool{false, true} {
		w := newWorld(t)
		if wrapped {
			w.broker.partitions = adaptPartitions(struct{ Partitions }{w})
		}
		w.allow("t", "own")
		ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0))
		from := w.replica(idT, 0).sender
		if from.clientID != "test" || !from.mayWrite("own") || from.mayWrite("foreign") {
			t.Errorf("wrapped %v: the sender is %+v, want client test with its rights", wrapped, from)
		}
	}
}

// releasedPartitions and its replicas have only the released methods.
type releasedPartitions struct{ Partitions }

func (p releasedPartitions) Get(topic metadata.TopicID, partition int32) (Replica, error) {
	r, err := p.Partitions.Get(topic, partition)
	return struct{ Replica }{r}, err
}

func TestPartitionsWithOnlyTheReleasedMethods(t *testing.T) {
	w := newWorld(t)
	w.broker.partitions = adaptPartitions(releasedPartitions{w})
	w.replica(idT, 1).produceErr = kerr.InvalidRecord
	got := ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0, 1)).Topics[0].Partitions
	if got[0].ErrorCode != 0 || got[1].ErrorCode != kerr.InvalidRecord.Code || got[1].LogStartOffset != -1 {
		t.Errorf("produce: %+v", got)
	}
	w.shares(sharesFrom("m", 0, t0, t1), "t0 0-2, t1")
}
