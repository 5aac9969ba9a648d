package log

import (
	"errors"
	"time"

	"balsa/log/batch"
)

// RetentionPoint returns the offset up to which retention.ms (maxAge) and retention.bytes
// (maxBytes) allow to delete now: whole segments, and nothing at or behind limit. A negative value
// sets no bound, as -1 in Kafka.
//
// As in Kafka a segment is expired when its newest record is older than maxAge; if no record has a
// timestamp the file's time counts. By size, segments are deleted while the rest still has maxBytes
// or more. If everything is expired, the active segment is rolled so that it can be deleted too.
func (l *Log) RetentionPoint(maxAge time.Duration, maxBytes int64, limit Offset, now time.Time) Offset {
	v, err := l.view()
	if err != nil {
		return 0
	}
	excess := int64(-1)
	if maxBytes >= 0 {
		excess = l.Size() - maxBytes
	}
	point := v.firstOffset()
	for k := range v.segments {
		size, _, next := v.end(k)
		if size == 0 || next > limit {
			return point
		}
		active := k == len(v.segments)-1
		expired := maxAge >= 0 && l.expired(&v, k, maxAge, now)
		if !expired && (active || maxBytes < 0 || excess-size < 0) {
			return point
		}
		if active && l.rollExpired(&v) != nil {
			return point // the disk may be full; sealed segments can be deleted all the same
		}
		excess -= size
		point = next
	}
	return point
}

// expired returns whether all records of segment k are older than maxAge.
func (l *Log) expired(v *view, k int, maxAge time.Duration, now time.Time) bool {
	newest, err := l.newest(v, k)
	switch {
	case err != nil:
		return false
	case newest >= 0:
		return now.UnixMilli()-newest > maxAge.Milliseconds()
	case k < len(v.segments)-1 && hasNoData(v, k):
		return true
	}
	written, ok := l.lastWritten(v.segments[k], now)
	return ok && now.Sub(written) > maxAge
}

// hasNoData returns whether a sealed segment has only internal batches, because compaction removed
// the rest. Such a segment must not keep the next ones from being deleted.
func hasNoData(v *view, k int) bool {
	more, err := v.segments[k].headers(v.segments[k].size, func(h *batch.Header) bool { return h.IsInternal() })
	return err == nil && more
}

// rollExpired rolls the active segment, unless something was appended after v was taken.
func (l *Log) rollExpired(v *view) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	s, size, _ := l.activeState()
	if s != v.segments[len(v.segments)-1] || size != v.size || l.nextOffset == s.base {
		return errNotNow
	}
	return l.roll()
}

// errNotNow means that the active segment changed, or has no records.
var errNotNow = errors.New("not now")

// RollAged rolls the active segment if its first record was appended more than age ago. Retention
// deletes whole segments, so a log with a record now and then would otherwise keep expired records
// until segment.ms has passed.
//
// The record's timestamp counts only if it is from before Open, because the time of its append is
// unknown then. Otherwise a producer of old timestamps would get a new segment with each call.
func (l *Log) RollAged(age time.Duration) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	s, _, _ := l.activeState()
	var date int64
	if s.base == l.inherited {
		date = l.now().UnixMilli()
	}
	if l.nextOffset == s.base || !l.rollDue(s, age, date) {
		return nil
	}
	return l.roll()
}
