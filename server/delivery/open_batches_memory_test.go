package delivery

import (
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"balsa/internal/memory"
	"balsa/log"
	"balsa/log/batch"
)

func TestSmallNodeSendsAHugeBatchWhole(t *testing.T) {
	records := slices.Repeat([]batch.Record{message("k", strings.Repeat("x", 1<<20))}, 64)
	huge, err := batch.BuildRecords(records, batch.BuildOptions{Codec: batch.CodecZstd})
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.must(f.log.plog.Append([]batch.Batch{huge}, []log.Epoch{1}, log.FlushNow))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20))
	before := allocated()
	f.want("from a batch of 64 MiB", f.acquire("m", 1), "0/1")
	if got, most := allocated()-before, uint64(4*memory.InflatedBatch.Bytes()); got > most {
		t.Errorf("%d bytes are allocated, want at most %d", got, most)
	}
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}
