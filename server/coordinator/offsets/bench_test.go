package offsets

import (
	"fmt"
	"runtime"
	"testing"

	"balsa/log"
	"balsa/server/coordinator/group"
)

// BenchmarkView measures the cost of a reader: the memory for each key, the time to apply a commit,
// and the time to read the whole topic.
func BenchmarkView(b *testing.B) {
	const keys = 100_000
	state := group.NewState()
	records := make([][]byte, keys)
	for i := range records {
		records[i] = committed(fmt.Sprint("group-", i/10), "topic", int32(i%10), offset(int64(i)))
		if err := state.Replay(records[i]); err != nil {
			b.Fatal(err)
		}
	}
	apply := func(v *View) {
		for i, r := range records {
			if err := v.Apply(Entry{First: log.Offset(i), Next: log.Offset(i + 1), Records: [][]byte{r}}, state); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("apply", func(b *testing.B) {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		v := New()
		for b.Loop() {
			v = New()
			apply(v)
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/keys, "B/key")
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
		runtime.KeepAlive(v)
	})
	b.Run("read", func(b *testing.B) {
		v := New()
		apply(v)
		for b.Loop() {
			for at := log.Offset(0); at < v.End(); {
				at = v.Read(at, maxRead, true, state, 0).Header().NextOffset()
			}
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
	})
}
