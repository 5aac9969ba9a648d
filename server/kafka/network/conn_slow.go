package network

import (
	"errors"
	"slices"
	"time"
)

// While requests wait for memory, a client must not hold memory without progress. Three kinds of
// clients lose their connections: one that stops in the middle of an upload, one whose large
// request waits for other clients, and one that does not read its answers. Otherwise eight uploads
// of 99 MiB that stop half-way would block every producer.
const (
	// slowAfter is how long a reservation is observed before it is judged. Requests have waited at
	// least that long by then.
	slowAfter = 5 * time.Second
	// slowRate is the least rate at which an unfinished request must arrive, in bytes per second.
	slowRate = 64 << 10
)

var errSlow = errors.New("the client was too slow to send or receive while others waited for memory")

// holder is the connection behind a reservation. Its methods do not block.
type holder interface {
	received() int64 // bytes since the connection began
	closeSlow()      // drains the connection; a second call cuts it
}

// watch observes whether the client behind a reservation makes progress. byteBudget.mu guards it.
type watch struct {
	holder  holder // nil: the reservation is never judged
	queued  bool   // the request itself waits for memory
	whole   bool   // the request has arrived completely
	since   time.Time
	arrived int64 // holder.received() at the time since
}

func (w *watch) begin(now time.Time) { w.since, w.arrived = now, w.holder.received() }

// slow reports whether the client made too little progress since the last check, and begins a new
// period.
func (w *watch) slow(now time.Time) bool {
	seen := now.Sub(w.since)
	if w.queued || seen < slowAfter {
		return false
	}
	gained := w.holder.received() - w.arrived
	w.begin(now)
	return w.whole || gained < int64(seen.Seconds()*slowRate)
}

// arrivedWhole notes that c's request has arrived. A Produce request is not judged from then on: it
// takes as long as the disk needs, which is not the client's fault.
func (b *byteBudget) arrivedWhole(c *reservation, produced bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if produced {
		delete(b.large, c)
	}
	c.watch.whole = true
}

// dropSlow ends the connections that hold memory without progress.
func (b *byteBudget) dropSlow(now time.Time) {
	var slow []holder
	b.mu.Lock()
	if now.Sub(b.looked) < slowAfter/2 { // each waiting request calls dropSlow
		b.mu.Unlock()
		return
	}
	b.looked = now
	for c := range b.large {
		if c.watch.slow(now) {
			slow = append(slow, c.watch.holder)
		}
	}
	b.mu.Unlock()
	for _, h := range slow {
		h.closeSlow()
	}
}

// received implements holder.
func (c *conn) received() int64 { return c.bytesIn.Load() }

// closeSlow implements holder.
func (c *conn) closeSlow() {
	if c.slow.Swap(true) {
		c.cut()
		return
	}
	c.drain()
}

// Read implements io.Reader for the frame reader, and counts the bytes for received.
func (c *conn) Read(p []byte) (int, error) {
	var n int
	var err error
	if c.tls != nil {
		n, err = c.tls.Read(p)
	} else {
		n, err = c.readSocket(p)
	}
	if c.bytesIn.Add(int64(n)) == int64(n) && c.tls == nil {
		if c.encrypted = looksLikeTLS(p[:n]); looksLikeHTTP(p[:n]) {
			c.http = slices.Clone(p[:min(n, maxHTTPRequest)])
		}
	}
	return n, err //nolint:wrapcheck // the frame reader wraps it
}
