package handler

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/server/cluster"
)

// produceOrder keeps an idempotent producer's batches on one connection in order after one of them
// was refused with a retriable error, for example because the leader was not ready. The batches
// behind it could then be accepted, because a partition accepts any sequence number from a producer
// that it does not know, and the refused batch could never be written. So they are refused with the
// same error until the client sends the first one again.
//
// A partition that knows the producer refuses those batches by itself, but with errors that end a
// transaction in some clients. So they get the error of the first batch, too: see cause.
type produceOrder struct {
	mu      sync.Mutex
	refused map[producerAt]refusal
}

type producerAt struct {
	cluster.TopicPartition

	id int64
}

type refusal struct {
	epoch    int16
	sequence int32
	err      error
	at       time.Time
	resent   bool // the client has sent the batch again
}

const (
	// refusalKept is how long the batches behind a refused one are refused. Clients retry within
	// about a second (retry.backoff.max.ms) or not at all.
	refusalKept = 10 * time.Second
	// maxRefusals bounds the refused batches that are remembered. A connection usually has only a
	// few producers.
	maxRefusals = 1000
)

// check returns an error if an earlier batch of the producer was refused and has to come first.
// knows says whether the partition knows the producer. If it does, sequence numbers keep the order,
// and the earlier batch may have been written by another leader since.
func (o *produceOrder) check(at cluster.TopicPartition, b []byte, knows func(producer int64) bool) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.refused) == 0 {
		return nil
	}
	h, err := batch.ParseHeader(b)
	if err != nil {
		return nil // the partition refuses it for the same reason
	}
	key := producerAt{at, h.ProducerID}
	first, ok := o.refused[key]
	switch {
	case !ok:
	case time.Since(first.at) >= refusalKept:
		delete(o.refused, key)
	case !first.before(&h):
		first.resent = true
		o.refused[key] = first
	case !first.resent && !knows(h.ProducerID):
		return first.err
	}
	return nil
}

// mayFollowRefusal says whether a partition gives err to a batch whose predecessor is missing. The
// transaction seems not to be open if the missing batch was its first.
func mayFollowRefusal(err error) bool {
	return errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.InvalidTxnState)
}

// cause returns the retriable error of an earlier batch of b's producer, or nil. Call it when the
// earlier requests of the connection are answered, because only then are their errors known.
func (o *produceOrder) cause(at cluster.TopicPartition, b []byte) error {
	h, err := batch.ParseHeader(b)
	if err != nil {
		return nil //nolint:nilerr // a batch without a header has no producer
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if first, ok := o.refused[producerAt{at, h.ProducerID}]; ok && first.before(&h) {
		return first.err
	}
	return nil
}

// before says whether the client must send the refused batch again before it may send this one.
func (r *refusal) before(h *batch.Header) bool {
	return r.epoch == h.ProducerEpoch && r.sequence < h.BaseSequence && time.Since(r.at) < refusalKept
}

// remember stores a batch that was refused. Only errors after which the client retries matter.
func (o *produceOrder) remember(at cluster.TopicPartition, b []byte, err error) {
	if !kerr.IsRetriable(kerr.ErrorForCode(errorCode(err))) {
		return
	}
	h, parseErr := batch.ParseHeader(b)
	if parseErr != nil || h.ProducerID < 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	key := producerAt{at, h.ProducerID}
	if first, ok := o.refused[key]; ok && !first.resent && first.before(&h) {
		return
	}
	if o.refused == nil || len(o.refused) >= maxRefusals {
		o.refused = map[producerAt]refusal{}
	}
	o.refused[key] = refusal{epoch: h.ProducerEpoch, sequence: h.BaseSequence, err: err, at: time.Now()}
}
