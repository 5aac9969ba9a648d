package partition

import (
	"cmp"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
)

// Reindex takes committed entries that the machine's state already covers. That happens on a
// follower that first takes its state from the leader, and then the entries that led to it. The
// state lacks the index of aborted transactions, so Reindex rebuilds it from the markers. The high
// watermark rises with the entries, so that no record is read before its transaction is indexed.
// For a transaction that began before the first entry, the index has the first offset that this log
// holds.
func (m *machine) Reindex(entries []raft.Entry) {
	m.mu.Lock()
	if m.covered == nil {
		m.covered = map[int64]log.Offset{}
	}
	hw := m.p.highWatermark()
	for _, e := range entries {
		if e.Kind == batch.KindMirror {
			if step := parseMirrorEntry(e).Step; step == mirroring.StepForget || step == mirroring.StepFinish {
				clear(m.covered)
			}
		}
		if e.Kind != batch.KindData && e.Kind != batch.KindGap {
			continue
		}
		hw = max(hw, e.Header.NextOffset())
		switch {
		case e.Kind == batch.KindGap:
		case e.Header.IsControl():
			m.reindexMarker(e)
		case e.Header.IsTransactional() && e.Header.Count > 0: // compaction may leave an empty batch and remove its marker
			if _, open := m.covered[e.Header.ProducerID]; !open {
				m.covered[e.Header.ProducerID] = e.Header.BaseOffset
			}
		}
	}
	m.p.hw.Store(int64(hw))
	m.p.lso.Store(int64(m.coveredBelow(m.producers.stableBelow(hw))))
	m.mu.Unlock()
	m.p.wakeAll()
}

// reindexMarker takes the last stable offset from the marker's own offset. The high watermark may be
// further on, if the log had the entries when the state was restored.
func (m *machine) reindexMarker(e raft.Entry) {
	marker, ok := parseMarker(e)
	if !ok {
		return
	}
	first, open := m.covered[marker.ProducerID]
	delete(m.covered, marker.ProducerID)
	if open && !marker.Commit {
		m.p.plog.AppendAborted(log.AbortedTxn{
			ProducerID: marker.ProducerID, First: first, Last: e.Header.BaseOffset, LastStable: m.coveredBelow(e.Header.NextOffset()),
		})
	}
}

// coveredBelow returns the first offset of the oldest covered transaction whose marker has not
// arrived, at most limit.
func (m *machine) coveredBelow(limit log.Offset) log.Offset {
	for _, first := range m.covered {
		limit = min(limit, first)
	}
	return limit
}

// coveredFields is the layout of machine.covered. Reading gives nil if there are no transactions.
func coveredFields(f *wire.Fields, covered *map[int64]log.Offset) {
	wire.Map(f, covered, 2, cmp.Compare, func(producerID *int64, first *log.Offset) {
		wire.Int(f, producerID)
		wire.Int(f, first)
	})
	if f.Reading() && len(*covered) == 0 {
		*covered = nil
	}
}
