package resources

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/testenv"
	"balsa/raft"
	"balsa/server/platform"
)

func TestSpaceFor(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		total, usable int64
		want          raft.Space
	}{
		{1 << 40, 256 * mib, raft.SpaceAmple},
		{1 << 40, 256*mib - 1, raft.SpaceLow},
		{1 << 40, 128*mib - 1, raft.SpaceScarce},
		{1 << 40, 64*mib - 1, raft.SpaceCritical},
		{1 << 40, 0, raft.SpaceCritical},
		{100 * mib, 5 * mib, raft.SpaceAmple},
		{100 * mib, 5*mib - 1, raft.SpaceLow},
		{100 * mib, mib, raft.SpaceCritical},
	} {
		if got := spaceFor(c.total, c.usable); got != c.want {
			t.Errorf("%d of %d bytes free: %v, want %v", c.usable, c.total, got, c.want)
		}
	}
}

func TestDiskGuardLooksAgain(t *testing.T) {
	d := NewDisk(t.TempDir(), platform.OS().DiskUsage, slog.New(slog.DiscardHandler))
	d.last.Store(uint32(raft.SpaceLow))
	d.near.Store(true)
	if got := d.Space(); got == raft.SpaceLow {
		testenv.Skip(t, "the disk really is full")
	}
	if d.QueueSegment() < minQueueSegment {
		t.Errorf("segments of queues have at most %d bytes", d.QueueSegment())
	}
}

// If the free space cannot be read for a while, the guard continues, and logs one error.
func TestDiskGuardOutlivesAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said bytes.Buffer
		d := NewDisk(filepath.Join(t.TempDir(), "away"), platform.OS().DiskUsage, slog.New(slog.NewTextHandler(&said, nil)))
		const unseen = 99
		d.last.Store(unseen)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { d.Run(ctx) })
		time.Sleep(10 * diskCheckInterval)
		if err := os.Mkdir(d.dir, 0o700); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * diskCheckInterval)
		cancel()
		running.Wait()
		if d.last.Load() == unseen {
			t.Error("it does not look any more")
		}
		if n := strings.Count(said.String(), "cannot read"); n != 1 {
			t.Errorf("said %d times:\n%s", n, &said)
		}
	})
}

// Clients see a full disk as having no usable bytes, although the reserve is free.
func TestDiskUsageForClients(t *testing.T) {
	d := NewDisk(t.TempDir(), platform.OS().DiskUsage, slog.New(slog.DiscardHandler))
	total, usable, err := d.ForClients()
	if err != nil {
		testenv.Missing(t, err.Error())
	}
	if _, free, _ := d.usage(); usable < 0 || usable > 0 && usable+reserveOf(total)/2 > free {
		t.Errorf("%d bytes are usable of %d that are free, with a reserve of %d", usable, free, reserveOf(total))
	}
}

func TestJournalFiles(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct {
		usable, memory    int64
		descriptors, want int
	}{
		{2*gib + 1, 0, 512, 64},
		{2 * gib, 0, 512, 0},
		{100 * gib, 2 * gib, 64, 64},
		{100 * gib, 2*gib - 1, 64, 63},
		{100 * gib, 512 * mib, 64, 16},
		{100 * gib, 2 * gib, 63, 63},
	} {
		d := NewDisk("", func(string) (int64, int64, error) { return 1 << 40, c.usable, nil }, nil)
		if got := d.JournalFiles(c.memory, c.descriptors); got != c.want {
			t.Errorf("%+v: %d files", c, got)
		}
	}
}

// halvingCache gives way as the cache of the archive does.
type halvingCache struct{ bytes int64 }

func (c *halvingCache) DiskBytes() int64 { return c.bytes }

func (c *halvingCache) Fit(free int64) {
	if c.bytes = min(c.bytes, (c.bytes+free)/2); free < 0 {
		c.bytes = 0
	}
}

func TestTheCacheGivesWayBeforeAProducerIsRefused(t *testing.T) {
	const total, reserve = 100 << 20, 5 << 20
	cache, logs := &halvingCache{bytes: 60 << 20}, int64(0)
	measure := func(string) (int64, int64, error) { return total, total - logs - cache.bytes, nil }
	d := NewDisk("", measure, slog.New(slog.DiscardHandler))
	d.SetCache(cache)
	if _, err := d.look(true); err != nil || cache.bytes != (total-reserve)/2 {
		t.Fatalf("after a regular check the cache has %d bytes: %v", cache.bytes, err)
	}
	for ; logs <= total-reserve; logs += 1 << 20 {
		if s := d.Space(); s != raft.SpaceAmple {
			t.Fatalf("space is %v with %d bytes of logs and %d in the cache", s, logs, cache.bytes)
		}
	}
	if s := d.Space(); s != raft.SpaceLow {
		t.Errorf("space is %v although the logs have reached the reserve", s)
	}
}

func TestAGrowingCacheIsNoFillingDisk(t *testing.T) {
	cache := new(halvingCache)
	d := NewDisk("", func(string) (int64, int64, error) { return 1 << 40, 1<<30 - cache.bytes, nil }, nil)
	d.SetCache(cache)
	for i := range 2 * forecastLeast {
		cache.bytes += 10 << 20
		d.watch(time.Unix(0, 0).Add(time.Duration(i) * forecastInterval))
	}
	if left, known := d.TimeLeft(); known {
		t.Errorf("the disk is said to be full in %v", left)
	}
}
