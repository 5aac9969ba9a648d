package network

import (
	"context"
	"slices"
	"sync"
	"time"
)

// freeRequest is the memory in bytes that a request gets without waiting for the budget, if it is
// the only one in flight on its connection. So heartbeats, commits and fetches go on while
// producers fill the budget, and groups do not fall apart under load.
const freeRequest = 16 << 10

// commonRequest is the largest buffer of a request of common size, in bytes: producers send up to 1
// MiB unless they are configured otherwise.
const commonRequest = 2 << 20

// reserveRatio: QueuedMaxBytes/reserveRatio of memory is reserved for requests of common size.
const reserveRatio = 4

// byteBudget bounds the memory of requests over all connections (queued.max.request.bytes). It is
// safe for concurrent use.
//
// A request reserves bytes when its buffer grows, that is, as its frame arrives, and releases them
// when it has been answered. The length field of a frame reserves nothing: otherwise a few peers
// could announce large requests, send nothing, and hold up all others.
//
// So a request may have to wait with a part of its frame in memory. Requests like that could all
// wait for one another. Therefore one of them at a time may exceed the limit until it is answered,
// and they go before requests that hold nothing yet. A complete request never waits, so it is
// always answered.
//
// While requests wait, a client that holds memory without progress loses its connection: see
// conn_slow.go. That takes seconds, so a part of the memory is reserved for requests of common size.
// They go on while large ones wait.
type byteBudget struct {
	limit   int64
	reserve int64 // beyond limit, for requests up to commonRequest

	mu      sync.Mutex
	held    int64                     // of limit
	lent    int64                     // of reserve
	over    *reservation              // the one request that may exceed the limit
	begun   []*budgetWaiter           // requests with a part of their frame in memory, oldest first
	waiting []*budgetWaiter           // requests that hold nothing yet, oldest first
	large   map[*reservation]struct{} // reservations above freeRequest whose clients must make progress
	looked  time.Time                 // when dropSlow last checked them
}

// reservation is the part of a budget that one request holds. The connection's reading goroutine
// owns it until the request is complete, then the writing goroutine.
type reservation struct {
	bytes int64
	lent  int64 // the part of bytes that is from the reserve
	watch watch
	// decoded is the request's reservation in Listener.decoded, or nil if it has few array
	// elements.
	decoded *reservation
}

type budgetWaiter struct {
	reservation *reservation
	bytes       int64
	ready       chan struct{} // closed when the bytes have been granted
}

func newByteBudget(limit, reserve int64) *byteBudget {
	return &byteBudget{limit: limit, reserve: reserve, large: make(map[*reservation]struct{})}
}

// take adds n bytes to c without waiting, even beyond the limit.
func (b *byteBudget) take(c *reservation, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(c, n)
}

// acquire adds n bytes to c and reports whether it had to wait for them. If ctx ends first, it
// returns the context's error.
func (b *byteBudget) acquire(ctx context.Context, c *reservation, n int64) (waited bool, err error) {
	b.mu.Lock()
	w := &budgetWaiter{reservation: c, bytes: n}
	common := c.bytes+n <= commonRequest && b.lent+n <= b.reserve
	switch {
	case (!common || b.fits(w)) && b.admits(w):
		b.add(c, n)
		b.mu.Unlock()
		return false, nil
	case common:
		b.lent += n
		c.lent += n
		b.grow(c, n)
		b.mu.Unlock()
		return false, nil
	}
	w.ready = make(chan struct{})
	if c.bytes > 0 {
		b.begun = append(b.begun, w)
		c.watch.queued = true
	} else {
		b.waiting = append(b.waiting, w)
	}
	b.mu.Unlock()

	look := time.NewTicker(slowAfter)
	defer look.Stop()
	for ctx.Err() == nil {
		select {
		case <-w.ready:
			return true, nil
		case now := <-look.C:
			b.dropSlow(now)
		case <-ctx.Done():
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begun, b.waiting = without(b.begun, w), without(b.waiting, w)
	b.grant() // a smaller request behind w may fit now
	return true, ctx.Err()
}

// release returns all bytes that c holds.
func (b *byteBudget) release(c *reservation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held -= c.bytes - c.lent
	b.lent -= c.lent
	c.bytes, c.lent = 0, 0
	delete(b.large, c)
	if b.over == c {
		b.over = nil
	}
	b.grant()
}

// admits reports whether a new waiter gets its bytes at once. The caller holds b.mu.
func (b *byteBudget) admits(w *budgetWaiter) bool {
	if w.reservation.bytes == 0 {
		return len(b.begun) == 0 && len(b.waiting) == 0 && b.fits(w)
	}
	return b.over == w.reservation || len(b.begun) == 0 && b.fitsOver(w)
}

func (b *byteBudget) fits(w *budgetWaiter) bool { return b.held+w.bytes <= b.limit }

// fitsOver reports whether w, which has a part of its frame in memory, may continue. If it needs
// more than the limit, it becomes the one request that may exceed it. The caller holds b.mu.
func (b *byteBudget) fitsOver(w *budgetWaiter) bool {
	if b.fits(w) {
		return true
	}
	if b.over != nil {
		return false
	}
	b.over = w.reservation
	return true
}

// grant admits waiters in order, as far as there is room. The caller holds b.mu.
func (b *byteBudget) grant() {
	for len(b.begun) > 0 && b.fitsOver(b.begun[0]) {
		b.begun = b.admit(b.begun)
	}
	for len(b.begun) == 0 && len(b.waiting) > 0 && b.fits(b.waiting[0]) {
		b.waiting = b.admit(b.waiting)
	}
}

// admit grants the first waiter its bytes and returns the rest of the queue. The caller holds b.mu.
func (b *byteBudget) admit(queue []*budgetWaiter) []*budgetWaiter {
	w := queue[0]
	queue[0] = nil
	b.add(w.reservation, w.bytes)
	close(w.ready)
	return queue[1:]
}

func (b *byteBudget) add(c *reservation, n int64) {
	b.held += n
	b.grow(c, n)
}

// grow notes that c has n more bytes. From freeRequest on, its client must make progress.
func (b *byteBudget) grow(c *reservation, n int64) {
	c.bytes += n
	if c.bytes <= freeRequest || c.watch.holder == nil {
		return
	}
	if _, known := b.large[c]; !known || c.watch.queued {
		b.large[c], c.watch.queued = struct{}{}, false
		c.watch.begin(time.Now())
	}
}

// without returns the queue without w.
func without(queue []*budgetWaiter, w *budgetWaiter) []*budgetWaiter {
	return slices.DeleteFunc(queue, func(other *budgetWaiter) bool { return other == w })
}
