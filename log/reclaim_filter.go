package log

import "balsa/log/batch"

// reclaimFilter decides which batches and records of a group of segments Reclaim keeps. It sees the
// batches in order.
type reclaimFilter struct {
	args     *ReclaimArgs
	done     *Removed
	finished []OffsetRange
	active   map[int64]ActiveProducer
	// lastBatch is the base offset of the last batch that consumers see. It stays, if only as an empty
	// one, so that a consumer gets past the gaps even if the later segments are truncated.
	lastBatch Offset
	// lastMarker has the offset of each producer's last transaction marker.
	lastMarker map[int64]Offset
	// emptied has the producers of which nothing was kept since their last marker.
	emptied     map[int64]bool
	keptHeaders bool // see survey.headers
}

func (r *reclaiming) newFilter(g group) (*reclaimFilter, error) {
	to := g.next.base
	if to == r.log.NextOffset() {
		to-- // the last record of the log stays, because many programs read until they have its offset
	}
	f := &reclaimFilter{
		args: &r.ReclaimArgs, done: &r.done.Removed, finished: r.Finished(g.segments[0].base, to),
		active: r.activeProducers(), lastBatch: -1, lastMarker: map[int64]Offset{}, emptied: map[int64]bool{},
	}
	for _, s := range g.segments {
		_, err := s.headers(s.size, func(h *batch.Header) bool {
			if h.IsInternal() {
				return true
			}
			if f.lastBatch = h.BaseOffset; h.IsControl() {
				f.lastMarker[h.ProducerID] = h.BaseOffset
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return f, nil
}

// keep implements batchFilter.
func (f *reclaimFilter) keep(b batch.Batch, h *batch.Header, i Index) (kept batch.Batch, err error) {
	switch {
	case h.IsInternal():
		if f.isObsolete(b, h.Kind, i) {
			return nil, nil
		}
	case h.IsControl():
		if !f.keepMarker(b, h) {
			f.done.Markers++
			return nil, nil
		}
	default:
		if b, err = f.filterRecords(b, h); b != nil {
			delete(f.emptied, h.ProducerID)
		}
	}
	return b, err
}

func (f *reclaimFilter) isObsolete(b batch.Batch, kind batch.Kind, i Index) bool {
	switch {
	case kind == batch.KindGap:
		return true // so that it is joined with its neighbours
	case i > f.args.ObsoleteTo || kind == batch.KindConfiguration:
		return false
	}
	return kind == batch.KindNoop || kind == batch.KindBarrier || f.args.Obsolete(i, kind, b.InternalPayload())
}

// keepMarker says whether a transaction marker stays. Another replica may have the records of its
// transaction, and get a gap in its place. The producer's next marker then ends that transaction, and
// may abort it. That is harmless only if the transaction was committed and all its records are finished.
func (f *reclaimFilter) keepMarker(b batch.Batch, h *batch.Header) bool {
	emptied := f.emptied[h.ProducerID]
	f.emptied[h.ProducerID] = true
	end, ok, err := batch.ParseEndTransaction(b)
	if !emptied || !ok || err != nil || !end.Commit || h.BaseOffset == f.lastMarker[h.ProducerID] {
		return true
	}
	return liveOffsets(&f.finished, h) > 0
}

// filterRecords returns a batch without its finished records; nil if nothing of it stays.
func (f *reclaimFilter) filterRecords(b batch.Batch, h *batch.Header) (batch.Batch, error) {
	f.done.RecordsRead += int64(h.Count)
	live := liveOffsets(&f.finished, h)
	ofProducer := restoresProducer(f.active, h)
	if live == 0 && !ofProducer && h.BaseOffset != f.lastBatch {
		return nil, nil
	}
	f.keptHeaders = f.keptHeaders || live == 0 && ofProducer
	if live <= int64(h.LastOffsetDelta) {
		finished := f.finished
		kept, err := b.Filter(batch.MaxLen, func(r batch.Record) bool { return isLive(&finished, r.Offset) })
		if err != nil {
			return nil, err
		}
		// In a queue this is the time of receipt, from which delays count.
		if b = kept; b.Header().MaxTimestamp != h.MaxTimestamp {
			b.SetMaxTimestamp(h.MaxTimestamp, h.IsLogAppendTime())
		}
	}
	f.done.RecordsKept += int64(b.Header().Count)
	return b, nil
}
