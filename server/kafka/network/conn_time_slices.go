package network

import (
	"context"
	"sync/atomic"
	"time"
)

// A connection with a backlog of small requests never waits for its socket. A hundred of them keep
// all processors busy, and Go then looks for the bytes of other connections only every 10 ms. So
// such connections run in time slices, one at a time for each two processors of the node. Other
// connections need no time slice.
const (
	// backlogAfter is how many small requests in a row make a backlog. A streak ends when the
	// socket has no more bytes.
	backlogAfter = 64
	// sliceRequests is how many requests a connection starts in one time slice.
	sliceRequests = 16
	// sliceDuration ends a time slice, so that a request that waits holds up no other connection.
	sliceDuration = time.Millisecond
	// contendedFrom is the number of waiting connections from which on time slices are followed by
	// an equal pause.
	contendedFrom = 8
)

// timeSlices are the time slices of all connections of a Listener. Safe for concurrent use.
type timeSlices struct {
	taken   chan struct{} // holds a token for each time slice that runs or pauses
	waiting atomic.Int64  // connections
	worked  atomic.Int64  // time of the time slices since the last pause, in ns
}

// acquire waits for a time slice. It returns false if ctx ends first.
func (b *timeSlices) acquire(ctx context.Context) bool {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	select {
	case b.taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// release ends a time slice that took some time. Short time slices add up to one pause, because
// timers are not exact.
func (b *timeSlices) release(took time.Duration) {
	if b.waiting.Load() < contendedFrom || b.worked.Add(int64(took)) < int64(sliceDuration) {
		<-b.taken
		return
	}
	time.AfterFunc(time.Duration(b.worked.Swap(0)), func() { <-b.taken })
}

// backlog is the state of a connection's time slices. The reading goroutine owns it.
type backlog struct {
	streak int        // small requests since the socket was empty
	slice  *timeSlice // nil: the connection has none
}

// timeSlice is the time slice of one connection.
type timeSlice struct {
	began    time.Time
	timer    *time.Timer // releases the token after sliceDuration
	over     atomic.Bool // the timer has fired
	requests int
	// handedOn is set if the writing goroutine has the work of a request, as for all but Produce.
	handedOn bool
}

// read notes that a read of the socket returned n bytes, with room for more or not.
func (b *backlog) read(n, room int) {
	if n < room {
		b.streak = 0
	}
}

// takeSlice waits for a time slice before a request of size bytes, if the connection has a backlog.
// It does not wait while the connection drains.
func (c *conn) takeSlice(size int) {
	b := &c.backlog
	if b.streak++; size > freeRequest {
		b.streak = 0
	}
	if b.slice != nil && (b.slice.requests >= sliceRequests || b.slice.over.Load()) {
		c.endSlice()
	}
	if b.streak <= backlogAfter || b.slice != nil {
		return
	}
	if !c.listener.timeSlices.acquire(c.waiting) {
		return
	}
	t := &timeSlice{began: time.Now()}
	t.timer = time.AfterFunc(sliceDuration, func() {
		c.listener.timeSlices.release(sliceDuration)
		t.over.Store(true)
		c.signalFreed()
	})
	b.slice = t
}

// countInSlice counts a request that goes to the writing goroutine next. If it has to wait for room
// there, the time slice ends.
func (c *conn) countInSlice(produces bool) {
	t := c.backlog.slice
	if t == nil {
		return
	}
	t.requests++
	t.handedOn = t.handedOn || !produces
	if len(c.pending) == cap(c.pending) {
		c.endSlice()
	}
}

// endSlice ends the connection's time slice, if it has one, when the work of its requests is done.
func (c *conn) endSlice() {
	t := c.backlog.slice
	if t == nil {
		return
	}
	c.backlog.slice = nil
	for t.handedOn && len(c.pending) > 0 && !t.over.Load() {
		<-c.freed
	}
	if t.timer.Stop() {
		c.listener.timeSlices.release(time.Since(t.began))
	}
}
