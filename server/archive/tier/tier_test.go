package tier

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/archivetest"
	"balsa/server/partition"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

var errStore = errors.New("the store fails")

func TestNothingLeavesTheDiskWithoutACopy(t *testing.T) {
	for name, fault := range map[string]storetest.Fault{
		"refused":           {Before: errStore},
		"answer lost":       {After: errStore},
		"confirmed, absent": {Drop: true},
		"confirmed, other":  {Change: func(b []byte) []byte { b[70]++; return b }},
		"confirmed, short":  {Change: func(b []byte) []byte { return b[:len(b)-1] }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.fail(storetest.Put, fault)
			f.Fill(40)
			if err := f.try(); err == nil || len(f.catalog().Segments) > 0 || f.Leader().Log.FirstOffset() > 0 {
				t.Fatalf("error %v, catalog %+v", err, f.catalog())
			}
			if f.tier.pendingBytes(f.current()) == 0 {
				t.Error("no bytes are pending")
			}
			f.Store.Intercept(nil)
			f.runSteps()
			f.Must(errors.Join(f.sweep(), f.sweep())) // the first marks orphans
			if f.checkStore(); f.Leader().Log.FirstOffset() == 0 {
				t.Error("the files stay although the store works again")
			}
			f.checkAll()
		})
	}
}

func TestOnlySealedAndStableRecordsGoUp(t *testing.T) {
	f := newFixture(t)
	f.Fill(5)
	f.runSteps()
	f.Produce(1, 1, "open")
	f.Fill(30)
	if f.runSteps(); len(f.Store.Names()) > 0 {
		t.Fatalf("uploaded %q", f.Store.Names())
	}
	f.End(1, false)
	f.runSteps()
	if end := f.catalog().End(); end == 0 || end != f.Leader().Log.SealedOffset() {
		t.Errorf("the archive ends at %d, the sealed files at %d", end, f.Leader().Log.SealedOffset())
	}
	if got := f.Consume(0, 1<<20); len(got) != 35 {
		t.Errorf("%d records, want 35 without the aborted one", len(got))
	}
}

func TestADeposedLeaderChangesNothing(t *testing.T) {
	f := newFixture(t)
	f.grow(2)
	old := f.current()
	f.Restart()
	old.Group, old.Log, old.View = f.Leader().Group, f.Leader().Log, f.Leader().View // it has not noticed
	f.Fill(12)
	before := f.catalog()
	if err := f.tier.next(old).run(t.Context()); !errors.Is(err, raft.ErrNotLeader) || f.catalog() != before {
		t.Fatalf("its upload: %v", err)
	}
	f.runSteps()
	old.sweepAt = time.Time{}
	v := old.View()
	old.View = func() replica.View { v.Catalog = before; return v }
	f.Must(f.tier.sweep(old, &v).run(t.Context()))
	f.Must(errors.Join(f.sweep(), f.sweep())) // its own upload is an orphan
	f.checkStore()
	f.checkAll()
}

func TestALostObjectIsUploadedAgain(t *testing.T) {
	for name, notice := range map[string]func(*fixture){
		"by the sweep":     func(f *fixture) { f.Must(f.sweep()) },
		"before it evicts": func(*fixture) {},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "local.retention.bytes=-2")
			f.grow(4)
			f.Store.Lose(f.path(1))
			notice(f)
			f.Configure("local.retention.bytes=0")
			f.runSteps()
			if f.checkStore(); f.catalog().Retractions != 1 || f.Leader().Log.FirstOffset() < 36 {
				t.Errorf("catalog %+v, local from %d", f.catalog(), f.Leader().Log.FirstOffset())
			}
			f.checkAll()
		})
	}
}

func TestALostObjectWithoutALocalCopyIsAnError(t *testing.T) {
	f := newFixture(t)
	f.grow(4)
	lost := f.catalog().Segments[1]
	f.Store.Lose(f.path(1))
	if err := f.sweep(); !errors.Is(err, store.ErrNotFound) || !strings.Contains(err.Error(), "before offset "+strconv.Itoa(int(lost.Next))) {
		t.Errorf("sweep: %v", err)
	}
	if !f.tier.LacksSegments(f.current().ID) {
		t.Error("the backup does not learn of the loss")
	}
	if _, err := f.Fetch(lost.Base, 1<<20); !errors.Is(err, kerr.KafkaStorageError) || len(f.Health.Problems()) != 1 {
		t.Errorf("fetch: %v, problems %v", err, f.Health.Problems())
	}
	_, err := f.Partition().DeleteRecords(t.Context(), lost.Next)
	f.Must(errors.Join(err, f.sweep()))
	if f.checkAll(); f.tier.LacksSegments(f.current().ID) {
		t.Error("the loss outlasts its records")
	}
}

func TestDeletedRecordsLeaveTheStateFirst(t *testing.T) {
	f := newFixture(t)
	f.grow(4)
	first, within := f.path(0), f.catalog().Segments[1].Base+2
	_, err := f.Partition().DeleteRecords(t.Context(), within)
	f.Must(err)
	f.fail(storetest.Delete, storetest.Fault{Before: errStore})
	if err := f.try(); !errors.Is(err, errStore) || len(f.catalog().Released) != 1 {
		t.Fatalf("%v, %+v", err, f.catalog())
	}
	f.grow(1) // uploads go on
	if _, err := f.Fetch(within-1, 1<<20); !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("a deleted record in an object that stays: %v", err)
	}
	f.Store.Intercept(nil)
	f.Restart()
	f.keep = time.Hour
	f.Must(f.sweep())
	f.checkStore(first)
	f.keep, f.current().deleteAt = 0, time.Time{}
	f.runSteps()
	f.checkStore()
	f.checkAll()
}

// retain runs the partition's retention until the log starts at an offset.
func (f *fixture) retain(want log.Offset) {
	f.T.Helper()
	ctx, stop := context.WithCancel(f.T.Context())
	var running sync.WaitGroup
	p, w := f.Partition(), partition.NewWaiter(1, false)
	p.Watch(w, -1)
	start, _, _ := p.Offsets() // before the retention can move it
	running.Go(func() { f.Manager().Run(ctx) })
	for before := start; start == before; start, _, _ = p.Offsets() {
		<-w.C()
	}
	stop()
	running.Wait()
	if start, _, _ = p.Offsets(); start != want {
		f.T.Errorf("the log starts at %d, want %d", start, want)
	}
}

func TestRetentionCountsArchivedRecords(t *testing.T) {
	t.Run("by size", func(t *testing.T) {
		f := newFixture(t)
		f.grow(6)
		c := f.catalog()
		local, err := f.Leader().Log.SizeFrom(c.End())
		f.Must(err)
		f.Configure("retention.bytes=" + strconv.FormatInt(c.Bytes+local-c.Segments[0].Bytes-c.Segments[1].Bytes-1, 10))
		f.retain(c.Segments[1].Next)
	})
	t.Run("by time, and never behind a younger record", func(t *testing.T) {
		f := newFixture(t)
		for _, age := range []time.Duration{3 * time.Hour, 3 * time.Hour, 0, 3 * time.Hour, 3 * time.Hour, 3 * time.Hour} {
			f.Produce(archivetest.NoProducer, time.Now().Add(-age).UnixMilli(), strings.Repeat("x", 1500))
			f.runSteps()
		}
		f.Configure("retention.ms=7200000")
		f.retain(2)
	})
}

func TestSwitchingTieringOff(t *testing.T) {
	f := newFixture(t)
	f.grow(3)
	objects := f.Store.Names()
	for _, configs := range [][]string{{"remote.log.copy.disable=true"}, {"remote.log.copy.disable=false", "remote.storage.enable=false"}} {
		f.Configure(configs...)
		if f.grow(2); !slices.Equal(f.Store.Names(), objects) {
			t.Errorf("with %v the store has %q", configs, f.Store.Names())
		}
		f.checkAll()
	}
	local := f.catalog().LocalStart
	f.Configure("remote.log.delete.on.disable=true")
	f.runSteps()
	if start, _, _ := f.Partition().Offsets(); start != local || len(f.Store.Names()) > 0 {
		t.Errorf("the log starts at %d, want %d; the store has %q", start, local, f.Store.Names())
	}
	f.Configure("remote.storage.enable=true")
	f.grow(1)
	f.checkStore()
	f.checkAll()
}

func TestSweepsFollowThePaceOfTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.grow(2)
		var lists atomic.Int32
		f.Store.Intercept(func(op storetest.Op, _ string) (none storetest.Fault) {
			if op == storetest.List {
				lists.Add(1)
			}
			return none
		})
		f.tier.Led = f.Manager().Led()
		f.idle.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { f.tier.Run(ctx) })
		time.Sleep(idlePagePause + time.Minute)
		idle := lists.Swap(0)
		f.idle.Store(false)
		if time.Sleep(time.Minute); idle != 2 || lists.Load() < 4 {
			t.Errorf("%d listings in five idle minutes, and %d in a busy one", idle, lists.Load())
		}
	})
}

func TestUploadsArePacedUnlessTheNodeIsBehind(t *testing.T) {
	for _, pending := range []int64{0, 100 << 30} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, "internal.segment.bytes=4000000")
			for range 10 {
				f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 500_000))
			}
			f.tier.pending.Store(pending)
			upload, began := f.tier.next(f.current()), time.Now()
			f.Must(upload.run(t.Context()))
			if took := time.Since(began); (took > 50*time.Millisecond) != (pending == 0) || len(f.catalog().Segments) != 1 {
				t.Errorf("with %d pending bytes, the segments %v went up in %v", pending, f.catalog().Segments, took)
			}
		})
	}
}
