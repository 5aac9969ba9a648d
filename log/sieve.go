package log

import "balsa/log/batch"

// Sieve removes from the batches of a new log what Reclaim would remove later, so that they never
// reach the disk. It is not safe for concurrent use.
type Sieve struct {
	filter reclaimFilter
	gap    gapRun
	next   Offset // after gap
}

// NewSieve returns a sieve for a log that will end at an offset. It uses the fields Finished,
// Obsolete, ObsoleteTo and Active of a. lastMarkers has the offset of each producer's last
// transaction marker.
func NewSieve(a ReclaimArgs, end Offset, lastMarkers map[int64]Offset) *Sieve {
	return &Sieve{filter: reclaimFilter{
		args: &a, done: new(Removed), finished: a.Finished(0, end-1), // the last record stays, see newFilter
		active: a.Active(), lastBatch: -1, lastMarker: lastMarkers, emptied: map[int64]bool{},
	}}
}

// Add appends to out what stays of b, which is entry i. Batches must come in order, with their
// offsets and epochs. Removed batches become a gap, which a later Add or Flush appends.
func (s *Sieve) Add(out []batch.Batch, b batch.Batch, i Index) ([]batch.Batch, error) {
	h := b.Header()
	kept, err := s.filter.keep(b, &h, i)
	switch {
	case err != nil:
		return out, err
	case kept != nil:
		kept.Stamp(h.BaseOffset, h.Epoch)
		return append(s.Flush(out), kept), nil
	case !s.gap.add(&h):
		out = s.Flush(out)
		s.gap.add(&h)
	}
	s.next = h.NextOffset()
	return out, nil
}

// Flush appends the gap for the batches that were removed last, if there are any.
func (s *Sieve) Flush(out []batch.Batch) []batch.Batch {
	if s.gap.entries == 0 {
		return out
	}
	b := batch.Gap(s.gap.entries, s.gap.offsets)
	b.Stamp(s.next-Offset(s.gap.offsets), s.gap.epoch)
	s.gap = gapRun{}
	return append(out, b)
}
