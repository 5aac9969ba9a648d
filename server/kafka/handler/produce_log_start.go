package handler

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// logStartAfter returns the log start offset for the response to a refused batch. A producer learns
// from it whether retention has deleted its earlier batches. As in Kafka, only a leader that has
// looked at the batch's content tells it, and other errors come with -1.
//
// A transaction is not told with an error of its epoch or sequence. If its earlier batches are deleted,
// as in every queue, franz-go would take a new epoch, and commit only the rest of the transaction.
func (p *producing) logStartAfter(err error, t *metadata.Topic, rp *kmsg.ProduceRequestTopicPartition) int64 {
	switch errorCode(err) {
	case kerr.OutOfOrderSequenceNumber.Code, kerr.InvalidProducerEpoch.Code:
		if p.req.TransactionID != nil {
			return -1
		}
	case kerr.InvalidTxnState.Code, kerr.InvalidRecord.Code, kerr.InvalidTimestamp.Code, kerr.NotEnoughReplicas.Code:
	default:
		return -1
	}
	replica, err := p.broker.replica(t, rp.Partition)
	if err != nil || checkBatch(rp.Records, p.req.Version) != nil {
		return -1
	}
	return int64(replica.LogStart())
}
