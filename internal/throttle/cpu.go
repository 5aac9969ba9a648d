package throttle

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// minPause is the shortest pause. Shorter steps add up until they reach it, because timers are not
// more exact. maxPause keeps the jobs from standing still after a very long step.
const (
	minPause = time.Millisecond
	maxPause = 100 * time.Millisecond
)

// oldestEvery is how often the job that has waited longest gets a time slice.
const oldestEvery = 4

// CPU runs work whose cost a client chooses, so that it cannot take the processors from other
// clients.
//
// It runs one step of one job at a time and pauses after it, so all its jobs together use about
// half of one processor. The job that has used the least time goes next: a cheap job waits for one
// or two steps of costly jobs, not for all of them. Now and then the job that has waited longest
// goes next, so that a stream of new jobs keeps nobody waiting for ever.
//
// The zero value is ready. Safe for concurrent use.
type CPU struct {
	mu      sync.Mutex    // guards the fields below
	busy    bool          // a step runs, or the pause after it lasts
	worked  time.Duration // since the last pause
	waiting []*cpuWaiter  // in the order of arrival
	granted int           // time slices that went to waiting jobs
}

// cpuWaiter is a job that waits for its time slice.
type cpuWaiter struct {
	used  time.Duration
	ready chan struct{} // closed when the time slice begins
}

// Run calls step on the calling goroutine, once in each time slice, until it returns false. A step
// should take about ten milliseconds at most. The job ranks as if it had used the time of handicap
// already. If ctx ends first, Run returns its error.
func (c *CPU) Run(ctx context.Context, handicap time.Duration, step func() (more bool)) error {
	for used, more := handicap, true; more; {
		if err := c.await(ctx, used); err != nil {
			return err
		}
		began := time.Now()
		more = step()
		took := time.Since(began)
		used += took
		c.pause(took)
	}
	return nil
}

// await returns nil when the caller's time slice begins.
func (c *CPU) await(ctx context.Context, used time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.mu.Lock()
	if !c.busy {
		c.busy = true
		c.mu.Unlock()
		return nil
	}
	w := &cpuWaiter{used: used, ready: make(chan struct{})}
	c.waiting = append(c.waiting, w)
	c.mu.Unlock()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.remove(w) {
		c.next() // the time slice came at the same moment
	}
	return ctx.Err()
}

// pause ends a time slice. The next one begins after as much time as the steps took.
func (c *CPU) pause(took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.worked += took; c.worked < minPause {
		c.next()
		return
	}
	time.AfterFunc(min(c.worked, maxPause), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.next()
	})
	c.worked = 0
}

// next gives a time slice to a waiting job. The caller holds c.mu.
func (c *CPU) next() {
	if c.busy = len(c.waiting) > 0; !c.busy {
		return
	}
	w := c.waiting[0]
	if c.granted++; c.granted%oldestEvery != 0 {
		w = slices.MinFunc(c.waiting, func(a, b *cpuWaiter) int { return cmp.Compare(a.used, b.used) })
	}
	c.remove(w)
	close(w.ready)
}

// remove returns false if w does not wait any more. The caller holds c.mu.
func (c *CPU) remove(w *cpuWaiter) bool {
	i := slices.Index(c.waiting, w)
	if i >= 0 {
		c.waiting = slices.Delete(c.waiting, i, i+1)
	}
	return i >= 0
}
