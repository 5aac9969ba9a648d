package delivery

import (
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

// DueSince returns since when the oldest unfinished record of a group has been due. It
// ignores records whose delay has not ended, and includes records whose dead letter is not written.
// ok is false if there is no such record. DueSince usually reads one batch, and never much more than
// maxCountBytes.
func (e *Engine) DueSince(group string) (since time.Time, ok bool) {
	window := e.replicated.stateOf(group)
	if window == nil {
		return time.Time{}, false
	}
	span := e.findDelays(e.forGroup(readSpan{to: e.Log.HighWatermark()}, group))
	s := dueSearch{engine: e, span: span, left: maxCountBytes}
	for r := range window.Runs(window.Start()) {
		if delayed := r.State == share.Available && r.Until > s.span.now; !delayed && !r.State.Decided() && !s.search(r.First, r.Last) {
			return time.UnixMilli(s.since), s.since > 0
		}
	}
	s.search(window.End(), s.span.to-1)
	return time.UnixMilli(s.since), s.since > 0
}

// dueSearch is one call of DueSince.
type dueSearch struct {
	engine *Engine
	span   readSpan
	left   int64 // bytes that may still be read
	since  int64 // the result so far, in ms since 1970; 0: none
}

// search looks at the records from first to last. It returns false if later records cannot change
// the result, or cannot be read.
func (s *dueSearch) search(first, last log.Offset) (more bool) {
	e := s.engine
	for s.span.from = max(first, e.Log.LogStart()); s.span.from <= last; {
		slice, _, err := e.Log.Read(s.span.from, s.span.to, 1, false) // one batch
		if err != nil {
			return false
		}
		found, err := e.scan(&slice, nil, s.span)
		s.span.from, first = slice.NextOffset, s.span.from
		s.left -= max(slice.Bytes, batchReadCost)
		slice.Release()
		h, damaged := batch.ParseHeader(found.data)
		if err != nil || damaged != nil {
			return false
		}
		if b := found.batches[len(found.batches)-1]; !b.Skip && h.MaxTimestamp >= 0 && !s.look(b, h.MaxTimestamp, first, last) {
			return false
		}
		if s.left <= 0 {
			return false
		}
	}
	return true
}

// batchReadCost is the least that a read counts, in bytes.
const batchReadCost = 1 << 10

// look looks at the records of a batch from first to last. It returns false after a record without a
// delay, because later records were received later.
func (s *dueSearch) look(b share.Batch, received int64, first, last log.Offset) (more bool) {
	if b.Records == nil {
		b.Records = []share.Record{{Offset: first}}
	}
	for _, r := range b.Records {
		if r.Offset < first || r.Offset > last || r.DeliverAt > s.span.now {
			continue
		}
		if due := max(received, r.DeliverAt); s.since == 0 || due < s.since {
			s.since = due
		}
		if r.DeliverAt <= received {
			return false
		}
	}
	return true
}
