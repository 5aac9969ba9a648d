package partition

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/rules/schedule"
)

var errProducerState = errors.New("malformed producer state")

// fields is the layout of the table, ordered by producer id. version is that of the machine's
// state; version 1 had no transactions.
func (t *producerTable) fields(f *wire.Fields, version byte) {
	const leastProducer, leastBatch = 3, 4
	wire.Map(f, &t.producers, leastProducer, cmp.Compare, func(id *int64, stored **producer) {
		if f.Reading() {
			*stored = newProducer(0)
		}
		p := *stored
		wire.Int(f, id)
		wire.Int(f, &p.epoch)
		if version > 1 {
			wire.Int(f, &p.coordinatorEpoch)
			wire.Int(f, &p.txnStart)
			wire.Int(f, &p.timestamp)
		}
		wire.ListOrNil(f, &p.batches, leastBatch, func(s *sequenced) {
			wire.Int(f, &s.first)
			wire.Int(f, &s.last)
			wire.Int(f, &s.base)
			wire.Int(f, &s.timestamp)
		})
	})
}

// appendTo encodes the table.
func (t *producerTable) appendTo(b []byte) []byte {
	e := wire.Encoder{B: b}
	t.fields(e.Fields(), machineVersion)
	return e.B
}

// decodeProducers decodes and checks a table of a version of the machine's state.
func decodeProducers(b []byte, version byte) (*producerTable, error) {
	t := newProducerTable()
	d := wire.Decoder{B: b}
	if t.fields(d.Fields(), version); d.End() != nil {
		return nil, errProducerState
	}
	for id, p := range t.producers {
		if len(p.batches) > retainedBatches || version == 1 && len(p.batches) == 0 || p.txnStart < noOffset {
			return nil, errProducerState
		}
		if version == 1 {
			p.timestamp = p.batches[len(p.batches)-1].timestamp
		}
		if p.open() {
			t.open = append(t.open, openTransaction{p.txnStart, id})
		}
	}
	slices.SortFunc(t.open, openTransaction.compare)
	for i := 1; i < len(t.open); i++ {
		if t.open[i].first == t.open[i-1].first {
			return nil, errProducerState // two transactions cannot begin at one offset
		}
	}
	return t, nil
}

// ProducerState describes a producer of a partition, for DescribeProducers (KIP-664).
type ProducerState struct {
	ProducerID       int64
	ProducerEpoch    int16
	LastSequence     int32      // of the current epoch; -1: none
	LastTimestamp    int64      // of the last batch or marker, ms since 1970
	CoordinatorEpoch int32      // of the last transaction marker; -1: none
	TransactionStart log.Offset // first offset of the open transaction; -1: none is open
}

func (t *producerTable) states() []ProducerState {
	states := make([]ProducerState, 0, len(t.producers))
	for _, id := range slices.Sorted(maps.Keys(t.producers)) {
		if schedule.IsProducer(id) {
			continue
		}
		p := t.producers[id]
		states = append(states, ProducerState{
			ProducerID: id, ProducerEpoch: p.epoch, LastSequence: p.lastSequence(), LastTimestamp: p.timestamp,
			CoordinatorEpoch: p.coordinatorEpoch, TransactionStart: p.txnStart,
		})
	}
	return states
}
