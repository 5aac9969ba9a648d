package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
)

func (r *fakeReplica) LogStart() log.Offset { return r.start }

func TestRefusedProduceTellsTheLogStart(t *testing.T) {
	for err, want := range map[*kerr.Error]int64{
		kerr.OutOfOrderSequenceNumber: 7, kerr.InvalidRecord: 7, kerr.NotLeaderForPartition: -1, kerr.MessageTooLarge: -1,
	} {
		w := newWorld(t)
		r := w.replica(idT, 0)
		r.start, r.produceErr = 7, err
		if p := ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0)).Topics[0].Partitions[0]; p.LogStartOffset != want {
			t.Errorf("%s comes with the log start offset %d, want %d", err.Message, p.LogStartOffset, want)
		}
	}
}

func TestAFencedTransactionIsNotToldTheLogStart(t *testing.T) {
	for _, err := range []*kerr.Error{kerr.InvalidProducerEpoch, kerr.OutOfOrderSequenceNumber} {
		w := newWorld(t)
		w.broker.Transactions = &fakeTransactions{answers: []error{nil}}
		r := w.replica(idT, 0)
		r.start, r.produceErr = 7, err
		p := ask[*kmsg.ProduceResponse](w, transactionTo(t, 12, 0)).Topics[0].Partitions[0]
		if p.ErrorCode != err.Code || p.LogStartOffset != -1 {
			t.Errorf("%v comes with the log start offset %d", kerr.ErrorForCode(p.ErrorCode), p.LogStartOffset)
		}
	}
}
