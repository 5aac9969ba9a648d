package resources

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/memory"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/platform"
)

const (
	diskCheckInterval = 200 * time.Millisecond
	// The reserve is diskReserve or 1/diskReserveFraction of the file system, whichever is less.
	// Below it clients cannot produce; only writes that lead to free space may use it, see
	// spaceFor. It must also hold the writes that are under way when the guard notices.
	diskReserve         = 256 << 20
	diskReserveFraction = 20
	// minQueueSegment is the least that QueueSegment returns.
	minQueueSegment = 1 << 20
	// The journal may grow to mostJournalFiles, which are as large as the reserve together, while
	// more than roomyReserves times the reserve is free. With less, the disk runs full.
	mostJournalFiles = 64
	roomyReserves    = 8
)

// Disk watches the free space on the file system of the data directory. It is safe for
// concurrent use.
type Disk struct {
	dir      string
	measure  platform.DiskUsage
	logger   *slog.Logger
	last     atomic.Uint32 // the raft.Space found by the last check
	near     atomic.Bool   // the reserve may be reached before the next regular check
	runsFull atomic.Bool   // see RunsFull
	cache    Cache         // nil if there is none

	mu       sync.Mutex
	forecast diskForecast // guarded by mu
}

// Cache has files on the disk that give way to all other writes.
type Cache interface {
	// Fit deletes files so that the cache suits the free bytes above the reserve. They are negative
	// if the reserve is in use.
	Fit(free int64)
	// DiskBytes returns the size of the files.
	DiskBytes() int64
}

// SetCache makes a cache give way before clients are refused. Call it before the Disk is used
// concurrently.
func (d *Disk) SetCache(c Cache) { d.cache = c }

// NewDisk returns a Disk for a data directory.
func NewDisk(dir string, measure platform.DiskUsage, logger *slog.Logger) *Disk {
	d := &Disk{dir: dir, measure: measure, logger: logger}
	total, usable, err := d.usage()
	d.runsFull.Store(err == nil && !isRoomy(total, usable))
	return d
}

// usage returns the size of the file system and the bytes that can still be written.
func (d *Disk) usage() (total, usable int64, err error) { return d.measure(d.dir) }

// ForClients returns the size of the file system, and its free bytes without the reserve. It
// returns 0 usable bytes while clients cannot produce.
func (d *Disk) ForClients() (total, usable int64, err error) {
	total, usable, err = d.usage()
	return total, max(0, usable-reserveOf(total)), err
}

func reserveOf(total int64) int64 { return min(diskReserve, total/diskReserveFraction) }

func isRoomy(total, usable int64) bool { return usable > roomyReserves*reserveOf(total) }

// spaceFor divides the reserve: one half is for dead letters, a quarter for entries on their way to
// a follower, and a quarter for internal entries.
func spaceFor(total, usable int64) raft.Space {
	reserve := reserveOf(total)
	switch {
	case usable >= reserve:
		return raft.SpaceAmple
	case usable >= reserve/2:
		return raft.SpaceLow
	case usable >= reserve/4:
		return raft.SpaceScarce
	}
	return raft.SpaceCritical
}

// QueueSegment returns the largest size for segments of queues, in bytes, or 0 if it cannot read
// the free space. The dead letters for a whole segment must fit into their part of the reserve,
// because a segment can be deleted only after they are written.
func (d *Disk) QueueSegment() int64 {
	total, _, err := d.usage()
	if err != nil {
		return 0
	}
	return max(reserveOf(total)/4, minQueueSegment)
}

// JournalFile returns the size of the journal's files, in bytes, or 0 if it cannot read the free
// space. The eight files that it may always have take an eighth of the reserve, because the journal
// may grow into it.
func (d *Disk) JournalFile() int64 {
	total, _, err := d.usage()
	if err != nil {
		return 0
	}
	return reserveOf(total) / mostJournalFiles
}

// JournalFiles returns how many files the journal may have now, or 0 if the disk has no room for
// more than the usual ones. Each file takes one of descriptors. All together take an eighth of the
// node's memory at most, because a recovery reads them at once. memory is 0 if it is unknown.
func (d *Disk) JournalFiles(nodeMemory int64, descriptors int) int {
	total, usable, err := d.usage()
	reserve := reserveOf(total)
	if err != nil || !isRoomy(total, usable) {
		return 0
	}
	files := int64(min(mostJournalFiles, descriptors))
	return int(min(files, memory.Journal.Of(nodeMemory)/max(reserve/mostJournalFiles, 1)))
}

// Space returns which writes are allowed. Near the reserve it checks the disk at each call, because
// the disk may fill up before Run's next check.
func (d *Disk) Space() raft.Space {
	s := raft.Space(d.last.Load())
	if !d.near.Load() {
		return s
	}
	if seen, err := d.look(false); err == nil {
		return seen
	}
	return s
}

// RunsFull reports whether the last check found the disk running full. It does not touch the disk.
func (d *Disk) RunsFull() bool { return d.runsFull.Load() }

// WasFull says whether the last check found no space for producers. It does not touch the disk.
func (d *Disk) WasFull() bool { return raft.Space(d.last.Load()) != raft.SpaceAmple }

// usageAfterFit is usage after the cache has given way. Between the regular checks the cache is
// asked only if clients would be refused.
func (d *Disk) usageAfterFit(regular bool) (total, usable int64, err error) {
	if d.cache == nil {
		return d.usage()
	}
	cached := d.cache.DiskBytes() // before the measurement, because another call may be deleting files
	total, usable, err = d.usage()
	free := usable - reserveOf(total)
	if err != nil || !regular && (free >= 0 || cached == 0) {
		return total, usable, err
	}
	if d.cache.Fit(free); free >= 0 {
		return total, usable, nil
	}
	return d.usage()
}

func (d *Disk) look(regular bool) (raft.Space, error) {
	total, usable, err := d.usageAfterFit(regular)
	if err != nil {
		return raft.SpaceAmple, err
	}
	s := spaceFor(total, usable)
	d.near.Store(usable < reserveOf(total)+diskReserve)
	d.runsFull.Store(!isRoomy(total, usable))
	was := raft.Space(d.last.Swap(uint32(s)))
	switch {
	case s == was:
	case s == raft.SpaceAmple:
		d.logger.Info("enough disk space again: clients can produce", "dir", d.dir, "free", usable)
	case was == raft.SpaceAmple:
		d.logger.Error("disk full: producers are refused until topics are deleted, their retention is shortened, or space is added", "dir", d.dir, "free", usable, "space", s)
	default:
		d.logger.Info("the free part of the disk's reserve has changed", "dir", d.dir, "free", usable, "space", s)
	}
	return s, nil
}

// watch notes the free space for the forecast.
func (d *Disk) watch(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.forecast.due(now) {
		return
	}
	if _, free, err := d.ForClients(); err == nil {
		if d.cache != nil {
			free += d.cache.DiskBytes() // a replay does not bring a full disk nearer
		}
		d.forecast.observe(now, free)
	}
}

// TimeLeft returns the time until clients cannot produce, see diskForecast.left.
func (d *Disk) TimeLeft() (left time.Duration, known bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.forecast.left()
}

// Run checks the free space until ctx ends. If a check fails, the result of the last one stays
// valid.
func (d *Disk) Run(ctx context.Context) {
	blind := false
	check := func() {
		_, err := d.look(true)
		if err != nil && !blind {
			d.logger.Error("cannot read the free disk space", "dir", d.dir, "err", err)
		}
		blind = err != nil
		d.watch(time.Now())
	}
	check()
	timers.Every(ctx, diskCheckInterval, check)
}
