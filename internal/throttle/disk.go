package throttle

import (
	"context"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
)

const (
	// Background work gets 1/diskShare of the time.
	diskShare = 3
	// contendedFor is how long background work yields after a write of a client.
	contendedFor = time.Second
	// longestYield bounds one pause, so that a disk that has hung does not delay the work for ever.
	longestYield = 200 * time.Millisecond
)

// Disk is a node's budget for background work on the disk, such as deletion and compaction.
// The work goes in short steps, and calls Yield after each. While clients write, all steps together
// get a third of the time, or more if they are very slow. The budget counts time instead of bytes,
// so it suits any disk.
//
// It is safe for concurrent use. A nil Disk never pauses.
type Disk struct {
	runsFull func() bool
	created  time.Time
	until    atomic.Int64  // the end of the contention, as the time since created
	steps    *timers.Pacer // counts nanoseconds of work
}

// NewDisk returns a budget. runsFull reports whether the disk is running full, and must not block.
func NewDisk(runsFull func() bool) *Disk {
	return &Disk{runsFull: runsFull, created: time.Now(), steps: timers.NewPacer(float64(time.Second) / diskShare)}
}

// Foreground notes a write for which a client waits.
func (d *Disk) Foreground() {
	if d != nil {
		d.until.Store(int64(time.Since(d.created) + contendedFor))
	}
}

// RunsFull reports whether the disk is running full. Background work frees space, so it does not yield
// then.
func (d *Disk) RunsFull() bool { return d != nil && d.runsFull() }

// Contended reports whether background work has to yield.
func (d *Disk) Contended() bool {
	return d != nil && int64(time.Since(d.created)) < d.until.Load() && !d.runsFull()
}

// Yield pauses after a step that began at the given time. It returns early if ctx ends. The caller
// must hold no lock that appends or reads need.
func (d *Disk) Yield(ctx context.Context, began time.Time) {
	if !d.Contended() {
		return
	}
	now := time.Now()
	_, end := d.steps.Take(int64(now.Sub(began)), began)
	d.steps.Forgive(now.Add(longestYield))
	timers.Sleep(ctx, min(end.Sub(now), longestYield))
}
