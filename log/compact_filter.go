package log

import (
	"encoding/binary"
	"maps"
	"sort"

	"balsa/internal/invariant"
	"balsa/log/batch"
)

// recordFilter decides which batches and records compaction keeps. It sees all batches from the
// start of the log in order. Its decisions depend on the log alone, except for the active
// producers, so that all replicas keep the same records.
type recordFilter struct {
	upTo    Offset // batches from here on stay unchanged
	dropTo  Offset // tombstones and markers below are removed
	latest  *offsetMap
	aborted abortedRuns
	active  map[int64]ActiveProducer
	// last has the last entry of each kind of which only the last one counts. Compacted entries are
	// left out.
	last map[batch.Kind]Index
	// start is the highest log start offset that an entry sets, and startAt is the last such entry.
	// Compacted entries are left out. If two were proposed at the same time, the later one may be
	// lower; it has no effect.
	start   Offset
	startAt Index
	// lastShareEntry has, for each share group, the last entry that replaces its state. Compacted
	// entries are left out. parseShareEntry is CompactArgs.Share.
	lastShareEntry  map[string]Index
	parseShareEntry func(payload []byte) (ShareEntry, bool)
	// end is the base offset of the last data batch below upTo. It stays, if only as an empty
	// batch, so that a consumer that reads to the end of the log gets there.
	end Offset
	// open has the producers with records of a transaction whose marker was not seen yet.
	open map[int64]bool

	// from is the offset at which the survey began. keptNew counts the records from there to upTo
	// that stay.
	from    Offset
	keptNew int

	done Removed
}

// clone returns an independent copy.
func (r *recordFilter) clone() *recordFilter {
	c := *r
	c.open = maps.Clone(r.open)
	return &c
}

// keep implements batchFilter.
func (r *recordFilter) keep(b batch.Batch, h *batch.Header, i Index) (batch.Batch, error) {
	kept, err := r.filter(b, h, i)
	if kept == nil && err == nil && h.Kind != batch.KindGap {
		r.done.Batches++
	}
	return kept, err
}

func (r *recordFilter) filter(b batch.Batch, h *batch.Header, i Index) (batch.Batch, error) {
	switch {
	case h.BaseOffset >= r.upTo:
		return b, nil
	case h.Kind == batch.KindShare:
		if r.keepShareEntry(b, h, i) {
			return b, nil
		}
		r.done.Shares++
		return nil, nil
	case h.IsInternal():
		if r.superseded(b, h.Kind, i) {
			return nil, nil
		}
		return b, nil
	case h.IsControl():
		if r.keepMarker(h) {
			return b, nil
		}
		r.done.Markers++
		return nil, nil
	}
	return r.filterRecords(b, h)
}

// superseded returns whether an internal entry has no meaning any more. Unknown kinds are kept. So
// are all configurations of the Raft group, because a replica that copies this log must learn the
// members from them.
func (r *recordFilter) superseded(b batch.Batch, k batch.Kind, i Index) bool {
	switch k {
	case batch.KindNoop, batch.KindBarrier, batch.KindGap:
		return true
	case batch.KindLogStart:
		return i < r.startAt && logStart(b) <= r.start
	case batch.KindCompaction, batch.KindBackup:
		return i < r.last[k]
	default:
		return false
	}
}

// logStart returns the offset in an entry of batch.KindLogStart.
func logStart(b batch.Batch) Offset {
	if p := b.InternalPayload(); len(p) >= 8 {
		return Offset(binary.BigEndian.Uint64(p))
	}
	return 0
}

// keepShareEntry returns whether an entry about a share group stays. It is removed if a later one
// replaces the group's state. A deletion is removed like a tombstone: once no replica has the state
// any more, nor an entry from which a replica that copies the log would create it again.
func (r *recordFilter) keepShareEntry(b batch.Batch, h *batch.Header, i Index) bool {
	e, ok := r.shareEntry(b)
	if !ok {
		return true
	}
	return i >= r.lastShareEntry[e.Group] && !(e.Deletes && h.BaseOffset < r.dropTo)
}

func (r *recordFilter) shareEntry(b batch.Batch) (ShareEntry, bool) {
	if r.parseShareEntry == nil {
		return ShareEntry{}, false
	}
	return r.parseShareEntry(b.InternalPayload())
}

// keepMarker returns whether a transaction marker stays. It stays while the log has records of its
// transaction. Without it readers, and replicas that copy this log, would take the transaction for
// open. Records of aborted transactions are removed by an earlier compaction than their marker.
func (r *recordFilter) keepMarker(h *batch.Header) bool {
	hadRecords := r.open[h.ProducerID]
	delete(r.open, h.ProducerID)
	if hadRecords || h.BaseOffset >= r.dropTo || h.BaseOffset == r.end {
		return true
	}
	p, ok := r.active[h.ProducerID]
	return ok && p.LastBatch < 0 && p.Epoch == h.ProducerEpoch
}

// filterRecords keeps the records of a batch that are the last of their keys.
func (r *recordFilter) filterRecords(b batch.Batch, h *batch.Header) (batch.Batch, error) {
	r.done.RecordsRead += int64(h.Count)
	aborted := false
	if h.IsTransactional() && h.Count > 0 {
		r.open[h.ProducerID] = true
		aborted = r.aborted.has(h.ProducerID, h.BaseOffset)
	}
	kept := int64(0)
	b, err := b.Filter(batch.MaxLen, func(rec batch.Record) bool {
		if aborted {
			r.done.Aborted++
			return false
		}
		if !r.keepRecord(&rec) {
			return false
		}
		kept++
		return true
	})
	if err != nil {
		return nil, err
	}
	r.done.RecordsKept += kept
	if h.BaseOffset >= r.from {
		r.keptNew += int(b.Header().Count)
	}
	if kept == 0 && !r.keepEmpty(h) {
		return nil, nil
	}
	return b, nil
}

// checkKept ends the process if the filter has seen all batches, and has kept fewer of the surveyed
// records than they have keys. Their tombstones count too, because dropTo is not above from.
func (r *recordFilter) checkKept() {
	invariant.Check(r.keptNew >= r.latest.n, "I8: compaction keeps %d records of the %d keys from offset %d to %d",
		r.keptNew, r.latest.n, r.from, r.upTo)
}

func (r *recordFilter) keepRecord(rec *batch.Record) bool {
	switch {
	case rec.Key == nil:
		r.done.WithoutKey++
		return false
	case rec.Offset < r.latest.last(rec.Key):
		return false
	case rec.Value == nil && rec.Offset < r.dropTo:
		r.done.Tombstones++
		return false
	}
	return true
}

// keepEmpty returns whether a batch stays that has no records left.
func (r *recordFilter) keepEmpty(h *batch.Header) bool {
	return h.BaseOffset == r.end || restoresProducer(r.active, h)
}

// abortedRuns are the aborted transactions of each producer, in order.
type abortedRuns map[int64][]abortedRun

type abortedRun struct{ first, marker Offset }

func (a abortedRuns) add(producer int64, first, marker Offset) {
	a[producer] = append(a[producer], abortedRun{first, marker})
}

// has returns whether the producer's batch at o belongs to an aborted transaction.
func (a abortedRuns) has(producer int64, o Offset) bool {
	runs := a[producer]
	k := sort.Search(len(runs), func(k int) bool { return runs[k].marker > o })
	return k < len(runs) && runs[k].first <= o
}
