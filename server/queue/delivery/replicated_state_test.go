package delivery

import (
	"math/rand/v2"
	"runtime"
	"testing"

	"balsa/server/queue/share"
)

// A leader needs less than 10 bytes for a record with a long delay of its own, for both its
// windows.
func TestMemoryOfDelays(t *testing.T) {
	const parts, perPart, year = 1000, 1000, 365 * 24 * 3600_000
	liveHeap := func() int64 {
		runtime.GC()
		var s runtime.MemStats
		runtime.ReadMemStats(&s)
		return int64(s.HeapAlloc)
	}
	f, random := newFixture(t), rand.New(rand.NewPCG(1, 1))
	e, records := f.engine, make([]share.Record, perPart)
	before := liveHeap()
	for part := range parts {
		for i := range records {
			records[i] = share.Record{Offset: share.Offset(part*perPart + i), DeliverAt: f.clock().UnixMilli() + 1 + random.Int64N(year)}
		}
		e.mu.Lock()
		s, err := e.update(group)
		f.must(err)
		change := s.leader.Delay(records)
		e.mu.Unlock()
		e.Apply(0, (&entry{op: opChange, group: group, change: change}).encode()) // the fake log would keep it
	}
	used := float64(liveHeap()-before) / parts / perPart
	if t.Logf("%.1f bytes for a record", used); used >= 10 {
		t.Error("want less than 10")
	}
}
