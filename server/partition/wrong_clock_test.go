package partition

import (
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
)

func TestDisputedClockDeletesNothingByAge(t *testing.T) {
	eachDeleter(t, func(f *fixture, deletes func() bool) {
		c := f.partition().config.Load()
		byAge := c.CleanupDelete || c.CleanupCompact
		f.ahead.Store(int64(time.Hour))
		if deleted := deletes(); deleted == byAge {
			f.t.Fatalf("with a disputed clock, records were deleted: %t", deleted)
		}
		f.ahead.Store(0)
		if !deletes() {
			f.t.Error("no records were deleted with an agreed clock")
		}
	})
}

func TestDisputedClockStillLimitsBytes(t *testing.T) {
	f := newFixture(t, compacted("cleanup.policy", "delete", "retention.bytes", "1"))
	f.ahead.Store(int64(time.Hour))
	f.fillSegment()
	f.fillSegment()
	if f.retain(); !f.hasDeleted() {
		t.Error("no records were deleted")
	}
}

func TestWrongClockDatesNoRecord(t *testing.T) {
	f := newFixture(t, map[string]string{"cleanup.policy": "ack"})
	for ahead, want := range map[time.Duration]time.Duration{-time.Hour: time.Hour, time.Hour: -time.Hour} {
		f.ahead.Store(int64(ahead))
		_, _, offset := f.partition().Offsets()
		f.put("key", "value")
		stored, _, err := f.partition().read(offset, offset+1, 1, true, false)
		f.must(err)
		defer stored.Release()
		header := make([]byte, batch.HeaderLen)
		_, err = stored.Ranges[0].File.ReadAt(header, stored.Ranges[0].Pos)
		f.must(err)
		h, err := batch.ParseHeader(header)
		f.must(err)
		if at := time.UnixMilli(h.MaxTimestamp); at.Sub(f.clock()) != want {
			t.Errorf("a clock that is %v ahead dates a batch %v later, want %v", ahead, at.Sub(f.clock()), want)
		}
	}
}

func TestWrongClockEndsNoDelay(t *testing.T) {
	const week = 7 * 24 * time.Hour
	f := newQueue(t, nil, nil)
	job := value("later")
	job.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("3600000")}}
	f.enqueue(job)
	f.ahead.Store(int64(week))
	f.advance(week)
	f.want("by the wrong clock", f.receive("m", 1))
	f.advance(time.Hour)
	f.want("when it is due", f.receive("m", 1), "later/1")
}
