package log

import (
	"context"
	"time"

	"balsa/log/batch"
)

// survey is an estimate of a segment's garbage, made from the headers of its batches.
type survey struct {
	garbage int64 // bytes from the log start offset on
	front   int64 // bytes of garbage before the log start offset
	// unsure counts the other bytes of batches that are partly finished. They are garbage, too, if the
	// finished records are the large ones.
	unsure  int64
	headers bool // empty batches stay until their producers expire

	// The inputs of the estimate:
	at         time.Time
	inner      int64 // finished offsets from the log start offset on
	live       int64 // offsets that are not finished
	obsoleteTo Index
	start      Offset
}

// survey estimates the garbage in the first bytes of a segment. It assumes that the records of a batch
// have the same size.
func (r *reclaiming) survey(s *segment, size int64, finished []OffsetRange) (survey, error) {
	found, next := survey{obsoleteTo: r.ObsoleteTo, start: r.Start}, s.baseIndex
	_, err := s.headers(size, func(h *batch.Header) bool {
		garbage, count := int64(0), int64(h.Count)
		switch next += Index(h.Entries()); {
		case h.IsInternal():
			if next-1 <= r.ObsoleteTo && h.Kind != batch.KindGap {
				garbage = int64(h.Length)
			}
		case h.IsControl():
		case count > 0:
			live := min(liveOffsets(&finished, h), count)
			if garbage = int64(h.Length) * (count - live) / count; live < count {
				found.unsure += int64(h.Length) - garbage
			}
		case restoresProducer(r.producers(), h):
			found.headers = true
		case liveOffsets(&finished, h) == 0:
			garbage = int64(h.Length)
		}
		if h.BaseOffset < r.Start {
			found.front += garbage
		} else {
			found.garbage += garbage
		}
		return true
	})
	return found, err
}

// measure returns the bytes of the finished records in a sealed segment. Unlike survey, it reads them.
func (r *reclaiming) measure(ctx context.Context, s *segment, finished []OffsetRange) (garbage int64, err error) {
	in, err := r.newReader(ctx, s)
	if err != nil {
		return 0, err
	}
	defer in.release()
	for {
		if more, err := in.next(); err != nil || !more {
			return garbage, err
		}
		all, dead := int64(1), int64(0)
		records := in.raw.Records(batch.MaxLen)
		for !in.header.IsControl() && records.Next() {
			rec := records.Record()
			if all += int64(rec.Size()); !isLive(&finished, rec.Offset) {
				dead += int64(rec.Size())
			}
		}
		records.Close()
		garbage += int64(in.header.Length) * dead / all
	}
}

// countFrom returns how many offsets of the ranges are at least from.
func countFrom(ranges []OffsetRange, from Offset) (n int64) {
	for _, r := range ranges {
		n += int64(max(r.Last+1-max(r.First, from), 0))
	}
	return n
}

// liveOffsets returns how many offsets of a batch are not finished. It drops the ranges that end before
// the batch, so batches must come in order.
func liveOffsets(finished *[]OffsetRange, h *batch.Header) int64 {
	for len(*finished) > 0 && (*finished)[0].Last < h.BaseOffset {
		*finished = (*finished)[1:]
	}
	live := int64(h.LastOffsetDelta) + 1
	for _, r := range *finished {
		if r.First > h.LastOffset() {
			break
		}
		live -= int64(min(r.Last, h.LastOffset())-max(r.First, h.BaseOffset)) + 1
	}
	return live
}

// isLive is liveOffsets for one offset.
func isLive(finished *[]OffsetRange, o Offset) bool {
	for len(*finished) > 0 && (*finished)[0].Last < o {
		*finished = (*finished)[1:]
	}
	return len(*finished) == 0 || o < (*finished)[0].First
}
