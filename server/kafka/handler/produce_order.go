package handler

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/server/metadata"
)

// produceOrder keeps an idempotent producer's batches on one connection in order after one of them
// was refused with a retriable error, for example because the leader was not ready. The batches
// behind it could then be accepted, because a partition accepts any sequence number from a producer
// that it does not know, and the refused batch could never be written. So they are refused with the
// same error until the client sends the first one again. The same holds for a batch that the client
// may split: see errorBehind.
//
// A partition that knows the producer refuses those batches by itself, but with errors that end a
// transaction in some clients. So they get the error of the first batch, too: see cause.
//
// It sees every refusal on one connection. The partition's checkBehindLost sees all connections,
// but only batches that were proposed.
type produceOrder struct {
	mu      sync.Mutex
	refused map[producerAt]refusal
}

type producerAt struct {
	metadata.TopicPartition

	id int64
}

// sentBatch has the fields of a header that produceOrder needs. They are read before the batch is
// proposed, because the log writes into the header until the append is settled.
type sentBatch struct {
	producerAt // its id is negative if the batch has no producer

	epoch    int16
	sequence int32
	records  int32
}

func readSentBatch(at metadata.TopicPartition, b []byte) sentBatch {
	h, err := batch.ParseHeader(b)
	if err != nil {
		return sentBatch{producerAt: producerAt{at, -1}} // the partition refuses it for the same reason
	}
	return sentBatch{producerAt{at, h.ProducerID}, h.ProducerEpoch, h.BaseSequence, h.Count}
}

type refusal struct {
	epoch    int16
	sequence int32
	err      error
	at       time.Time
	resent   bool // the client has sent the batch again
}

// maxRefusals bounds the refused batches that are remembered. A connection usually has only a few
// producers.
const maxRefusals = 1000

// check returns an error if an earlier batch of the producer was refused and has to come first.
// knows says whether the partition knows the producer. If it does, sequence numbers keep the order,
// and the earlier batch may have been written by another leader since.
func (o *produceOrder) check(b sentBatch, knows func(producer int64) bool) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := b.producerAt
	first, ok := o.refused[key]
	switch {
	case !ok:
	case time.Since(first.at) >= timers.ClientRetry:
		delete(o.refused, key)
	case !first.before(b):
		first.resent = true
		o.refused[key] = first
	case !first.resent && !knows(b.id):
		return first.err
	}
	return nil
}

// mayFollowRefusal says whether a partition gives err to a batch whose predecessor is missing. The
// transaction seems not to be open if the missing batch was its first.
func mayFollowRefusal(err error) bool {
	return errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.InvalidTxnState)
}

// cause returns the errorBehind of an earlier batch of b's producer, or nil. Call it when the
// earlier requests of the connection are answered, because only then are their errors known.
func (o *produceOrder) cause(b sentBatch) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if first, ok := o.refused[b.producerAt]; ok && first.before(b) {
		return first.err
	}
	return nil
}

// before says whether the client must send the refused batch again before it may send this one.
func (r *refusal) before(b sentBatch) bool {
	return r.epoch == b.epoch && r.sequence < b.sequence && time.Since(r.at) < timers.ClientRetry
}

// errorBehind returns the error for the batches behind b, which was refused with err. It returns
// nil if no client sends the records of b again.
//
// Java splits a batch that is too large, and sends the pieces with the same sequence numbers. Other
// clients give it up. So the batches behind it get the error that a partition gives to a producer
// that it knows, which both kinds of client expect.
func (b sentBatch) errorBehind(err error) error {
	switch code := errorCode(err); {
	case kerr.IsRetriable(kerr.ErrorForCode(code)):
		return err
	case code == kerr.MessageTooLarge.Code && b.records > 1:
		return fmt.Errorf("%w: the batch with sequence %d was too large, and has to come first",
			kerr.OutOfOrderSequenceNumber, b.sequence)
	}
	return nil
}

// remember stores a batch that was refused, if the client may send it again.
func (o *produceOrder) remember(b sentBatch, err error) {
	if err = b.errorBehind(err); b.id < 0 || err == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	key := b.producerAt
	if first, ok := o.refused[key]; ok && !first.resent && first.before(b) {
		return
	}
	if o.refused == nil || len(o.refused) >= maxRefusals {
		o.refused = map[producerAt]refusal{}
	}
	o.refused[key] = refusal{epoch: b.epoch, sequence: b.sequence, err: err, at: time.Now()}
}
