package queue

import (
	"context"
	"slices"
	"sync"
	"time"

	"balsa/internal/stack"
)

// rounds lets concurrent calls share requests. While a round of calls is on its way, later calls
// with the same key gather, and then leave together. A call that is alone waits for nobody.
type rounds[K comparable, C roundCall] struct {
	mu sync.Mutex
	// gathered has the calls for the next round. A key is there while a round is on its way.
	// Guarded by mu.
	gathered map[K][]*caller[C]
}

// roundCall is a call that can share a round with others.
type roundCall interface {
	// ended returns a channel that is closed when the call has its result.
	ended() <-chan struct{}
}

// caller waits for a call. rounds.mu guards its fields.
type caller[C roundCall] struct {
	call  C
	left  bool
	round *roundCallers // nil while the call gathers
}

// roundCallers counts the callers that wait for a round.
type roundCallers struct {
	n      int
	cancel context.CancelFunc
}

// roundTime is how long a round holds up the next one. Usually it takes a few milliseconds. If a
// leader does not answer, the next round may go to another one.
const roundTime = 100 * time.Millisecond

// runRound carries out the calls of a round. When it returns, each of them has ended. ctx ends when
// no caller waits any more.
type runRound[K comparable, C roundCall] func(ctx context.Context, key K, calls []C)

// do lets run carry out a call, and returns when the call has its result. If ctx ends before, it
// returns an error, and the call may still be carried out. All calls must have the same run.
func (r *rounds[K, C]) do(ctx context.Context, key K, call C, run runRound[K, C]) error {
	c := &caller[C]{call: call}
	r.mu.Lock()
	waiting, busy := r.gathered[key]
	if r.gathered == nil {
		r.gathered = map[K][]*caller[C]{}
	}
	r.gathered[key] = append(waiting, c)
	if !busy {
		r.start(key, run)
	}
	r.mu.Unlock()
	select {
	case <-call.ended():
		return nil
	case <-ctx.Done():
		r.leave(c)
		return ctx.Err()
	}
}

// start starts a round with the calls that have gathered. The caller holds mu.
func (r *rounds[K, C]) start(key K, run runRound[K, C]) {
	waiting := slices.DeleteFunc(r.gathered[key], func(c *caller[C]) bool { return c.left })
	if len(waiting) == 0 {
		delete(r.gathered, key)
		return
	}
	r.gathered[key] = nil
	ctx, cancel := context.WithCancel(context.Background())
	callers := &roundCallers{n: len(waiting), cancel: cancel}
	calls := make([]C, len(waiting))
	for i, c := range waiting {
		c.round, calls[i] = callers, c.call
	}
	go func() {
		stack.Grow()
		defer cancel()
		late := time.AfterFunc(roundTime, func() { r.next(key, run) })
		run(ctx, key, calls)
		if late.Stop() {
			r.next(key, run)
		}
	}()
}

func (r *rounds[K, C]) next(key K, run runRound[K, C]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start(key, run)
}

// leave removes a caller. Its call is not carried out if it still gathers.
func (r *rounds[K, C]) leave(c *caller[C]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.left = true
	if c.round == nil {
		return
	}
	if c.round.n--; c.round.n == 0 {
		c.round.cancel()
	}
}
