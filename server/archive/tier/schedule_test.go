package tier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// run runs some loops until the test ends.
func run(t *testing.T, loops ...func(context.Context)) {
	var running sync.WaitGroup
	for _, loop := range loops {
		running.Go(func() { loop(t.Context()) })
	}
	t.Cleanup(running.Wait)
}

func TestIdlePartitionsCostNothing(t *testing.T) {
	for _, partitions := range []int{3, 30} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.AddIdle(metadata.TopicID{8}, partitions)
			var visits, requests atomic.Int64
			f.tier.Led, f.tier.Backup = f.Counted(&visits), true
			inventory := NewInventoryWriter(InventoryConfig{
				Store: f.Store, Node: 1, Timeline: 1, Led: f.tier.Led, Health: f.Health,
				Image: func() *metadata.Image { return f.Image }, Version: func() uint64 { return 1 },
			})
			run(t, f.tier.Run, inventory.Run)
			time.Sleep(time.Minute)
			f.Store.Intercept(func(storetest.Op, string) (none storetest.Fault) { requests.Add(1); return none })
			before := visits.Swap(0)
			if time.Sleep(6 * time.Minute); before < int64(partitions) || visits.Load() > 0 || requests.Load() > 0 {
				t.Errorf("%d idle partitions: %d visits and %d requests", partitions, visits.Load(), requests.Load())
			}
		})
	}
}

func TestARestingPartitionWakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "local.retention.bytes=-1", "local.retention.ms=20000", "file.delete.delay.ms=60000")
		f.tier.Led = f.Manager().Led()
		run(t, f.tier.Run, f.Manager().Run)
		time.Sleep(10 * time.Second)
		f.Fill(1) // the segment is sealed by its age, and then evicted by its age
		if time.Sleep(50 * time.Second); f.catalog().LocalStart != 1 {
			t.Fatalf("the record has not left the disk: %+v", f.catalog())
		}
		f.Configure("remote.storage.enable=false", "remote.log.delete.on.disable=true")
		time.Sleep(65 * time.Second)
		f.checkStore()
		if c := f.catalog(); len(c.Segments)+len(c.Released) > 0 {
			t.Errorf("the segment has not left the archive: %+v", c)
		}
	})
}

func TestNewTopicsCostTheInventoryNoMoreInALargeCluster(t *testing.T) {
	for _, topics := range []int{100, 1000} {
		synctest.Test(t, func(t *testing.T) {
			f := newInventoryFixture(t)
			for i := range topics {
				f.image.SetTopic(&metadata.Topic{Name: fmt.Sprint(i)})
			}
			w := f.writer(1, 1)
			w.Version = func() uint64 { return uint64(time.Now().Unix()) }
			var bytes atomic.Int64
			f.store.Intercept(func(op storetest.Op, _ string) (none storetest.Fault) {
				if op == storetest.Put {
					bytes.Add(int64(len(w.written)))
				}
				return none
			})
			run(t, w.Run)
			const intervals = 100
			time.Sleep(intervals * inventoryWriteInterval)
			if bytes.Load() > intervals*inventoryPace || bytes.Load() == 0 {
				t.Errorf("%d topics: %d bytes", topics, bytes.Load())
			}
		})
	}
}

func TestAFullStoreIsEmptiedWithoutMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.grow(2)
		f.tier.DeleteDelay = func() time.Duration { return time.Hour }
		deleted := catalog.FolderOf([16]byte{9}, 0).Path(catalog.Object{})
		unknown := catalog.FolderOf([16]byte{8}, 0).Path(catalog.Object{})
		orphan := catalog.FolderOf(archivetest.Topic(), 0).Path(catalog.Object{Nonce: 1})
		for _, name := range []string{deleted, unknown, orphan} {
			f.put(name)
		}
		f.fail(storetest.Put, storetest.Fault{Before: store.ErrFull})
		since := map[[16]byte]int64{{9}: time.Now().UnixMilli()}
		clean := func(left ...string) {
			t.Helper()
			if _, err := f.tier.MarkDeleted(t.Context(), since); !errors.Is(err, store.ErrFull) {
				t.Errorf("the refusal is not reported: %v", err)
			}
			_ = f.sweep()
			f.checkStore(left...)
		}
		clean(deleted, unknown, orphan)
		time.Sleep(time.Hour - time.Second)
		clean(deleted, unknown, orphan)
		time.Sleep(time.Second)
		f.tier.ClockAgreed = func(time.Time) bool { return false }
		clean(deleted, unknown, orphan)
		f.tier.ClockAgreed = nil
		clean(unknown)
	})
}
