package partition

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/schedule"
)

// retainedBatches is the number of each producer's last batches that are remembered, as in Kafka's
// ProducerStateEntry (KIP-98). A producer has at most five batches in flight
// (max.in.flight.requests.per.connection), so every retry is recognised.
const retainedBatches = 5

const noOffset log.Offset = -1

// noCoordinator is the coordinator epoch of a producer without any transaction marker.
const noCoordinator = -1

// sequenced is one batch of an idempotent producer.
type sequenced struct {
	first, last int32 // sequence numbers of its first and last record
	base        log.Offset
	timestamp   int64 // max timestamp; a retry gets it again as its LogAppendTime
}

// producer is the partition's state of one producer id.
type producer struct {
	epoch int16
	// reusesEpoch is set if it has written again in the epoch of an ended transaction, as clients before
	// KIP-890 do. Like seen, it is not replicated.
	reusesEpoch      bool
	coordinatorEpoch int32      // of the last transaction marker
	txnStart         log.Offset // first offset of the open transaction; noOffset when none is open
	timestamp        int64      // of the last batch or marker, ms
	// batches are the last ones of the current epoch, oldest first. There are none after a marker
	// that raised the epoch.
	batches []sequenced
	// seen is the sweep of the last append. It is local to the replica and not part of the
	// replicated state. Replicas may forget a producer at different times: that only changes which
	// retries they recognise.
	seen int64
}

func newProducer(epoch int16) *producer {
	return &producer{epoch: epoch, coordinatorEpoch: noCoordinator, txnStart: noOffset, timestamp: batch.NoTimestamp}
}

// open says whether the producer has a transaction on the partition.
func (p *producer) open() bool { return p.txnStart != noOffset }

// lastSequence returns the last sequence number of the current epoch, or -1 if there is none.
func (p *producer) lastSequence() int32 {
	if len(p.batches) == 0 {
		return -1
	}
	return p.batches[len(p.batches)-1].last
}

// raise begins a new producer epoch, in which sequence numbers start again.
func (p *producer) raise(epoch int16) {
	if p.epoch != epoch {
		p.epoch, p.batches, p.reusesEpoch = epoch, p.batches[:0], false
	}
}

// append records a batch of records. It returns true if the batch began a transaction.
func (p *producer) append(h batch.Header) (began bool) {
	p.raise(h.ProducerEpoch)
	if p.coordinatorEpoch != noCoordinator && !p.open() && (len(p.batches) > 0 || !h.IsTransactional()) {
		p.reusesEpoch = true
	}
	if len(p.batches) == retainedBatches {
		copy(p.batches, p.batches[1:])
		p.batches = p.batches[:retainedBatches-1]
	}
	p.batches = append(p.batches, sequencedBatch(h))
	p.timestamp = h.MaxTimestamp
	if h.IsTransactional() && h.Count > 0 && !p.open() { // compaction may leave an empty batch and remove its marker
		p.txnStart = h.BaseOffset
		return true
	}
	return false
}

// end records a transaction marker. It returns the first offset of the transaction that it ended,
// or noOffset if none was open.
func (p *producer) end(e batch.EndTransaction, timestamp int64) (first log.Offset) {
	first, p.txnStart = p.txnStart, noOffset
	p.raise(e.ProducerEpoch)
	p.coordinatorEpoch, p.timestamp = e.CoordinatorEpoch, timestamp
	return first
}

// nextSequence returns the sequence number after s. They wrap to 0 after MaxInt32.
func nextSequence(s int32) int32 {
	if s == math.MaxInt32 {
		return 0
	}
	return s + 1
}

// lastSequence returns the sequence number of a batch's last record.
func lastSequence(first, delta int32) int32 {
	return int32((int64(first) + int64(delta)) % (int64(math.MaxInt32) + 1))
}

func sequencedBatch(h batch.Header) sequenced {
	return sequenced{
		first: h.BaseSequence, last: lastSequence(h.BaseSequence, h.LastOffsetDelta), base: h.BaseOffset,
		timestamp: h.MaxTimestamp,
	}
}

// producerTable is the state of all producers of a partition. It is a function of the log, except
// that each replica forgets idle producers by itself: see expire and evictProducers.
type producerTable struct {
	producers map[int64]*producer
	open      []openTransaction // ordered by first offset
	sweeps    int64
	restored  int // the number of producers that came from a snapshot
}

// openTransaction is a transaction whose marker has not been applied.
type openTransaction struct {
	first    log.Offset
	producer int64
}

func (t openTransaction) compare(o openTransaction) int { return cmp.Compare(t.first, o.first) }

func newProducerTable() *producerTable { return &producerTable{producers: map[int64]*producer{}} }

// applyBatch records a committed batch of records.
func (t *producerTable) applyBatch(h batch.Header) {
	if h.ProducerID < 0 || h.BaseSequence < 0 {
		return
	}
	p := t.producer(h.ProducerID, h.ProducerEpoch)
	if p.append(h) {
		t.open = append(t.open, openTransaction{h.BaseOffset, h.ProducerID})
	}
}

// applyMarker records a committed transaction marker. It returns the first offset of the
// transaction that it ended, or noOffset if none was open: then nothing changes for readers.
func (t *producerTable) applyMarker(e batch.EndTransaction, timestamp int64) (first log.Offset) {
	first = t.producer(e.ProducerID, e.ProducerEpoch).end(e, timestamp)
	if first == noOffset {
		return noOffset
	}
	if i, ok := slices.BinarySearchFunc(t.open, openTransaction{first: first}, openTransaction.compare); ok {
		t.open = slices.Delete(t.open, i, i+1)
	}
	return first
}

func (t *producerTable) producer(id int64, epoch int16) *producer {
	p := t.producers[id]
	if p == nil {
		p = newProducer(epoch)
		t.producers[id] = p
	}
	p.seen = t.sweeps
	return p
}

// firstUnstable returns the first offset of the oldest open transaction, or noOffset if none is
// open.
func (t *producerTable) firstUnstable() log.Offset {
	if len(t.open) == 0 {
		return noOffset
	}
	return t.open[0].first
}

// expire forgets producers that appended nothing for the given number of sweeps
// (producer.id.expiration.ms). A producer with an open transaction is kept, because its marker is
// still to come. For schedules see expireSchedules.
func (t *producerTable) expire(idleSweeps int64) {
	t.sweeps++
	for id, p := range t.producers {
		if t.sweeps-p.seen > idleSweeps && !p.open() && !schedule.IsProducer(id) {
			delete(t.producers, id)
		}
	}
}

// check decides whether a batch may follow state p, which is nil for an unknown producer. If the
// batch repeats an earlier one, check returns that one as duplicate. v is nil unless the
// transaction coordinator was asked about the batch. Errors: INVALID_PRODUCER_EPOCH,
// OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_TXN_STATE.
func (p *producer) check(h batch.Header, v *Verification) (duplicate *sequenced, err error) {
	next := sequencedBatch(h)
	if p != nil && p.epoch == h.ProducerEpoch {
		for i := range p.batches {
			if b := &p.batches[i]; b.first == next.first && b.last == next.last {
				return b, nil
			}
		}
	}
	if p != nil && h.ProducerEpoch < p.epoch {
		return nil, fmt.Errorf("%w: epoch %d is older than the producer's latest epoch %d",
			kerr.InvalidProducerEpoch, h.ProducerEpoch, p.epoch)
	}
	if h.IsTransactional() && v == nil && (p == nil || !p.open() || p.epoch != h.ProducerEpoch) {
		return nil, fmt.Errorf("%w: the batch is not part of an ongoing transaction", kerr.InvalidTxnState)
	}
	if err := p.checkSequence(h, v); err != nil {
		return nil, err
	}
	if p != nil && p.open() && !h.IsTransactional() {
		return nil, fmt.Errorf("%w: a non-transactional batch while the producer's transaction is open", kerr.InvalidTxnState)
	}
	return nil, nil
}

func (p *producer) checkSequence(h batch.Header, v *Verification) error {
	if v != nil && v.lowest >= 0 && h.BaseSequence > v.lowest {
		// An earlier batch still waits for the coordinator's response, and must be appended first.
		return fmt.Errorf("%w: got sequence %d while %d is still being verified", kerr.OutOfOrderSequenceNumber, h.BaseSequence, v.lowest)
	}
	switch {
	case p == nil:
		// An unknown producer may start at any sequence number, as in Kafka. But if its epoch rises
		// with each transaction, each transaction starts at 0 (KIP-890).
		if v != nil && v.epochBump && h.BaseSequence != 0 {
			return fmt.Errorf("%w: a transaction starts at sequence 0, got %d", kerr.OutOfOrderSequenceNumber, h.BaseSequence)
		}
	case h.ProducerEpoch > p.epoch:
		if h.BaseSequence != 0 {
			return fmt.Errorf("%w: a new epoch starts at sequence 0, got %d", kerr.OutOfOrderSequenceNumber, h.BaseSequence)
		}
	default:
		if want := nextSequence(p.lastSequence()); h.BaseSequence != want {
			return fmt.Errorf("%w: want sequence %d, got %d", kerr.OutOfOrderSequenceNumber, want, h.BaseSequence)
		}
	}
	return nil
}
