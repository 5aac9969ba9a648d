package handler

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/server/partition"
)

// A batch that is refused because the leader is not ready must not be overtaken by the batches
// behind it.
func TestProduceKeepsTheOrderOfRefusedBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		r := w.replica(idT, 0)
		records := 1
		send := func(epoch int16, sequence int32, want *kerr.Error) {
			t.Helper()
			b, err := batch.BuildRecords(make([]batch.Record, records), batch.BuildOptions{
				Producer: &batch.Producer{ID: 7, Epoch: epoch, Sequence: sequence},
			})
			if err != nil {
				t.Fatal(err)
			}
			req := produceTo(9, "t", idT, 0)
			req.Topics[0].Partitions[0].Records = b
			var code int16
			if want != nil {
				code = want.Code
			}
			if got := ask[*kmsg.ProduceResponse](w, req).Topics[0].Partitions[0].ErrorCode; got != code {
				t.Errorf("batch %d of epoch %d: %v, want %v", sequence, epoch, kerr.ErrorForCode(got), kerr.ErrorForCode(code))
			}
		}
		r.produceErr = kerr.NotLeaderForPartition
		send(0, 0, kerr.NotLeaderForPartition)
		r.produceErr = nil
		send(0, 1, kerr.NotLeaderForPartition)
		w.on(w.dispatcher.NewSession("/127.0.0.2"), func() { send(0, 1, nil) }) // order is kept on one connection only
		send(0, 0, nil)
		send(0, 1, nil)

		r.produceErr = kerr.NotLeaderForPartition
		send(0, 2, kerr.NotLeaderForPartition)
		send(0, 3, kerr.NotLeaderForPartition)
		r.produceErr = nil
		send(0, 3, kerr.NotLeaderForPartition)
		r.producers = []partition.ProducerState{{ProducerID: 7}}
		send(0, 4, nil) // another leader has written the batches before it
		r.producers = nil

		r.hold = true // the batch is in flight when the leadership is lost and won again
		send(0, 2, kerr.RequestTimedOut)
		r.hold = false
		send(0, 3, kerr.RequestTimedOut)
		send(0, 2, nil)

		r.produceErr = kerr.MessageTooLarge
		send(0, 2, kerr.MessageTooLarge)
		r.produceErr = nil
		send(0, 3, nil) // the client knows that the batch before it is lost

		r.produceErr = kerr.KafkaStorageError
		send(0, 4, kerr.KafkaStorageError)
		r.produceErr = nil
		send(1, 0, nil) // the producer has a new epoch
		send(0, 5, nil)
		r.produceErr = kerr.KafkaStorageError
		send(1, 1, kerr.KafkaStorageError)
		r.produceErr = nil
		send(1, 2, kerr.KafkaStorageError)
		time.Sleep(timers.ClientRetry)
		send(1, 2, nil) // the client has given up the batch before it

		// During a hand-over, a partition that knows the producer misses the refused batch.
		r.producers = []partition.ProducerState{{ProducerID: 7}}
		for _, gap := range []*kerr.Error{kerr.OutOfOrderSequenceNumber, kerr.InvalidTxnState} {
			r.produceErr = kerr.NotLeaderForPartition
			send(1, 3, kerr.NotLeaderForPartition)
			r.produceErr = gap
			send(1, 4, kerr.NotLeaderForPartition)
			send(1, 5, kerr.NotLeaderForPartition)
			send(1, 3, gap) // no refusal explains this one
			time.Sleep(timers.ClientRetry)
			send(1, 4, gap)
		}

		// Java splits a batch of several records that is too large, and sends the pieces.
		r.producers, records = nil, 2
		tooLarge := func(epoch int16) {
			r.produceErr = kerr.MessageTooLarge
			send(epoch, 0, kerr.MessageTooLarge)
			r.produceErr = nil
			send(epoch, 2, kerr.OutOfOrderSequenceNumber)
		}
		tooLarge(2)
		tooLarge(2) // the first piece is still too large
		send(2, 0, nil)
		send(2, 2, nil)
		tooLarge(3)
		send(4, 0, nil) // other clients give the batch up, and take a new epoch
	})
}

// The log may number a batch while its request times out. The race detector fails this test if the
// response reads the batch's header.
func TestProduceLeavesAnUnsettledBatchToTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		r := w.replica(idT, 0)
		r.hold = true
		var stamping sync.WaitGroup
		defer stamping.Wait()
		r.proposed = func(b batch.Batch) { stamping.Go(func() { b.Stamp(1, 1) }) }
		resp := ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0))
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != kerr.RequestTimedOut.Code {
			t.Errorf("got %v, want a time-out", kerr.ErrorForCode(got))
		}
	})
}
