package delivery

import (
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

func TestSmallNodeSendsAHugeBatchWhole(t *testing.T) {
	records := slices.Repeat([]batch.Record{message("k", strings.Repeat("x", 512<<10))}, 48)
	huge, err := batch.BuildRecords(records, batch.BuildOptions{Codec: batch.CodecZstd})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := openStored(huge, share.Batch{}); err != nil {
		t.Errorf("a large node opens the batch: %v", err)
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20))
	if _, err := openStored(huge, share.Batch{}); !errors.Is(err, batch.ErrTooLarge) {
		t.Errorf("a small node opens the batch: %v", err)
	}
	f := newFixture(t)
	f.must(f.log.plog.Append([]batch.Batch{huge}, []log.Epoch{1}, log.FlushNow))
	f.want("from the unopened batch", f.acquire("m", 1), "0/1")
}
