package tier

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/archive/archivetest"
)

// A burst puts many local files into one archived segment, and nothing is written after it.
func TestABurstLeavesTheDisk(t *testing.T) {
	const limit = 4000
	bytes := "local.retention.bytes=" + strconv.Itoa(limit)
	for name, before := range map[string]string{
		"the limit was set":    bytes,
		"the limit is lowered": "local.retention.bytes=1000000",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, before)
			f.Fill(300)
			f.runSteps()
			f.Configure(bytes)
			f.runSteps()
			if size := f.Leader().Log.Size(); len(f.catalog().Segments) != 1 || size > 2*limit {
				t.Errorf("%d bytes are on the disk, and %d segments in the archive", size, len(f.catalog().Segments))
			}
			f.checkAll()
		})
	}
}

func TestASegmentStaysIfItExceedsTheLimitByLittle(t *testing.T) {
	f := newFixture(t, "local.retention.bytes=1000000")
	f.Fill(300)
	f.runSteps()
	size := f.Leader().Log.Size()
	limit := (size*excessParts + excessParts) / (excessParts + 1)
	f.Configure("local.retention.bytes=" + strconv.FormatInt(limit+1, 10))
	if f.runSteps(); f.catalog().LocalStart != 0 {
		t.Errorf("evicted %d bytes with a limit of %d", size, limit+1)
	}
	f.Configure("local.retention.bytes=" + strconv.FormatInt(limit-2, 10))
	if f.runSteps(); f.catalog().LocalStart == 0 {
		t.Errorf("kept %d bytes with a limit of %d", size, limit-2)
	}
}

func TestARecordFromTheFutureLeavesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "local.retention.bytes=-2", "local.retention.ms=60000")
		f.Produce(archivetest.NoProducer, time.Now().Add(50*time.Minute).UnixMilli(), "early")
		if f.grow(3); f.catalog().LocalStart != 0 {
			t.Error("evicted at once")
		}
		time.Sleep(61 * time.Second)
		if f.runSteps(); f.catalog().LocalStart != f.catalog().End() {
			t.Errorf("local from %d, archived up to %d", f.catalog().LocalStart, f.catalog().End())
		}
	})
}
