package cache

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"balsa/log"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

const latency = 30 * time.Millisecond

// distant is a store with latency. Every partition has the fixture's segments in it.
type distant struct {
	store.Store
	bytes atomic.Int64
	down  atomic.Bool
}

func (d *distant) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	time.Sleep(latency)
	if d.down.Load() {
		return nil, 0, syscall.ECONNRESET
	}
	d.bytes.Add(length)
	_, rest, _ := strings.Cut(name, "/")
	return d.Store.Get(ctx, "f/"+rest, from, length)
}

func (d *distant) chunks() int64 { return d.bytes.Load() / batchBytes }

func (f *fixture) distant() *distant {
	d := &distant{Store: f.store}
	f.cache.config.Store = d
	return d
}

// consumer reads a partition. Its zero value fetches 1 MiB, and never pauses.
type consumer struct {
	partition int
	maxBytes  int
	pause     time.Duration
}

// replay reads the records between two offsets, and returns its time in round trips.
func (f *fixture) replay(c consumer, from, to log.Offset) (trips int) {
	began, loaded := time.Now(), make(chan struct{}, 1)
	r := replica.Request{
		Partition: replica.Partition{
			Folder: catalog.Folder(fmt.Sprint(c.partition)), Catalog: f.catalog,
		},
		From: from, Limit: to, MaxBytes: 1 << 20, MinOne: true,
		Loaded: func() {
			select {
			case loaded <- struct{}{}:
			default:
			}
		},
	}
	if c.maxBytes > 0 {
		r.MaxBytes = c.maxBytes
	}
	for r.From < to {
		got, err := f.cache.Read(r)
		if errors.Is(err, replica.ErrLoading) {
			<-loaded
			continue
		}
		if err != nil {
			f.Errorf("offset %d: %v", r.From, err)
			break
		}
		r.From = got.Slice.NextOffset
		got.Slice.Release()
		time.Sleep(c.pause)
	}
	return int(time.Since(began) / latency)
}

// A reader that is faster than the store always finds the next chunk missing. Its requests must
// overlap all the same.
func TestAReplayFromADistantStoreOverlapsItsRequests(t *testing.T) {
	const chunks = 128
	sizes := []int{1, 4, 64} // of a segment, in chunks
	if testing.Short() {
		sizes = []int{4}
	}
	for _, chunksEach := range sizes {
		runWith(t, chunks/chunksEach, chunksEach, 128<<20, func(f *fixture) {
			f.distant()
			for partition, maxBytes := range []int{1, 1 << 20, 50 << 20} {
				if trips := f.replay(consumer{partition: partition, maxBytes: maxBytes}, 0, chunks); trips > chunks/4 {
					f.Errorf("segments of %d chunks, fetches of %d bytes: %d round trips for %d chunks", chunksEach, maxBytes, trips, chunks)
				}
			}
		})
	}
}

func TestReadersThatHaveLeftDoNotSlowOthers(t *testing.T) {
	runWith(t, 1, 96, 128<<20, func(f *fixture) {
		f.distant()
		alone := f.replay(consumer{}, 0, 96)
		for partition := range 8 {
			f.replay(consumer{partition: 1 + partition}, 0, 12)
		}
		time.Sleep(2 * abandonedAfter)
		if trips := f.replay(consumer{partition: 9}, 0, 96); trips > alone {
			f.Errorf("%d round trips, and %d with an empty cache", trips, alone)
		}
	})
}

func TestChunksThatFailedAreLoadedAheadAgain(t *testing.T) {
	runWith(t, 1, 100, 128<<20, func(f *fixture) {
		d := f.distant()
		f.replay(consumer{}, 0, 30)
		time.Sleep(time.Second)
		d.down.Store(true)
		f.replay(consumer{}, 30, 60) // from the cache
		time.Sleep(time.Second)
		d.down.Store(false)
		time.Sleep(failurePause)
		if trips := f.replay(consumer{}, 60, 100); trips > 10 {
			f.Errorf("%d round trips for 40 chunks", trips)
		}
	})
}

func TestASmallCacheLoadsEachChunkOnce(t *testing.T) {
	const chunks = 64
	for readers, cacheBytes := range map[int]int64{1: 16 << 20, 6: 64 << 20} {
		runWith(t, 2, chunks/2, cacheBytes, func(f *fixture) {
			d := f.distant()
			var reading sync.WaitGroup
			for i := range readers {
				reading.Go(func() { f.replay(consumer{partition: i, pause: time.Duration(5+10*i*i) * time.Millisecond}, 0, chunks) })
			}
			if reading.Wait(); d.chunks() != int64(readers*chunks) {
				f.Errorf("%d readers of %d chunks loaded %d", readers, chunks, d.chunks())
			}
		})
	}
}

func TestALookAtOneRecordIsCheapAfterAReplay(t *testing.T) {
	run(t, 12, 32<<20, func(f *fixture) {
		d := f.distant()
		f.replay(consumer{}, 0, 96)
		f.replay(consumer{partition: 1}, 0, 96) // the chunks of the first leave, and its tables stay
		d.bytes.Store(0)
		f.replay(consumer{}, 48, 49)
		if time.Sleep(time.Second); d.chunks() != 2 {
			f.Errorf("one record cost %d chunks", d.chunks())
		}
	})
}
