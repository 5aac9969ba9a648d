package partition

import (
	"time"

	"balsa/log"
	"balsa/log/batch"
)

// StoredAt returns the time of the first batch at or after an offset. In a queue that is when the
// broker received it. ok is false if there is no such batch, or if it cannot be read at once.
//
// Deprecated: use delivery.Engine.DueSince for the age of a group's backlog.
func (p *Partition) StoredAt(o log.Offset) (t time.Time, ok bool) {
	s, _, err := p.read(max(o, p.logStartOffset()), p.highWatermark(), 1, true, false)
	if err != nil {
		return time.Time{}, false
	}
	defer s.Release()
	if len(s.Ranges) == 0 {
		return time.Time{}, false
	}
	header := make([]byte, batch.HeaderLen)
	if _, err := s.Ranges[0].File.ReadAt(header, s.Ranges[0].Pos); err != nil {
		return time.Time{}, false
	}
	h, err := batch.ParseHeader(header)
	if err != nil || h.MaxTimestamp < 0 {
		return time.Time{}, false
	}
	return time.UnixMilli(h.MaxTimestamp), true
}
