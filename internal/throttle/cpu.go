package throttle

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// CPU runs work whose cost a client chooses, so that it cannot take the processors from other
// clients.
//
// It runs one step of one job at a time and rests after it, so all its jobs together use about half
// of one processor. The job that has used the least time goes next: a cheap job waits for one or
// two steps of costly jobs, not for all of them. Now and then the job that has waited longest goes
// next, so that a stream of new jobs keeps nobody waiting for ever.

// minRest is the shortest rest. Shorter steps add up until they reach it, because timers are not
// more exact. maxRest keeps the lane from standing still after a very long step.
const (
	minRest = time.Millisecond
	maxRest = 100 * time.Millisecond
)

// oldestEvery is how often the job that has waited longest gets a turn.
const oldestEvery = 4

// CPU lets jobs take turns. The zero value is ready. Safe for concurrent use.
type CPU struct {
	mu      sync.Mutex    // guards the fields below
	busy    bool          // a step runs, or the lane rests
	worked  time.Duration // since the last rest
	waiting []*waiter     // in the order of arrival
	given   int           // turns that went to waiting jobs
}

// waiter is a job that waits for its turn.
type waiter struct {
	used time.Duration
	turn chan struct{} // closed when the turn has come
}

// Run calls step on the calling goroutine, once in each turn, until it returns false. A step should
// take about ten milliseconds at most. The job ranks as if it had used the time of handicap
// already. If ctx ends first, Run returns its error.
func (l *CPU) Run(ctx context.Context, handicap time.Duration, step func() (more bool)) error {
	for used, more := handicap, true; more; {
		if err := l.await(ctx, used); err != nil {
			return err
		}
		began := time.Now()
		more = step()
		took := time.Since(began)
		used += took
		l.rest(took)
	}
	return nil
}

// await returns nil when it is the caller's turn.
func (l *CPU) await(ctx context.Context, used time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	l.mu.Lock()
	if !l.busy {
		l.busy = true
		l.mu.Unlock()
		return nil
	}
	w := &waiter{used: used, turn: make(chan struct{})}
	l.waiting = append(l.waiting, w)
	l.mu.Unlock()
	select {
	case <-w.turn:
		return nil
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.remove(w) {
		l.next() // the turn came at the same moment
	}
	return ctx.Err()
}

// rest ends a turn. The next one begins after as much time as the steps took.
func (l *CPU) rest(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.worked += took; l.worked < minRest {
		l.next()
		return
	}
	time.AfterFunc(min(l.worked, maxRest), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.next()
	})
	l.worked = 0
}

// next gives the turn to a waiting job. The caller holds l.mu.
func (l *CPU) next() {
	if l.busy = len(l.waiting) > 0; !l.busy {
		return
	}
	w := l.waiting[0]
	if l.given++; l.given%oldestEvery != 0 {
		w = slices.MinFunc(l.waiting, func(a, b *waiter) int { return cmp.Compare(a.used, b.used) })
	}
	l.remove(w)
	close(w.turn)
}

// remove returns false if w does not wait any more. The caller holds l.mu.
func (l *CPU) remove(w *waiter) bool {
	i := slices.Index(l.waiting, w)
	if i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
	return i >= 0
}
