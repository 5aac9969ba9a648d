package link

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/memory"
)

const (
	// largeMemory bounds the requests of more than FirstRead bytes that all connections are reading or
	// have not answered yet. Smaller ones have their own budget, so these cannot hold up replication.
	largeMemory = MaxFrame
	// While another request waits for memory, a frame must arrive within pressedGrace, and one more
	// second for each pressedRate bytes. Otherwise its connection ends.
	pressedGrace = time.Second
	pressedRate  = 8 << 20
)

// frameBudgets bound the memory of the requests of all connections to the peer port.
type frameBudgets struct{ common, large *frameBudget }

func newFrameBudgets() frameBudgets {
	return frameBudgets{common: newFrameBudget(memory.PeerRequests.Bytes()), large: newFrameBudget(largeMemory)}
}

func (b frameBudgets) of(bytes int64) *frameBudget {
	if bytes <= FirstRead {
		return b.common
	}
	return b.large
}

// frameBudget bounds the memory of requests. A request reserves all its bytes before they are read,
// so requests that wait hold nothing and cannot block each other. Safe for concurrent use.
type frameBudget struct {
	mu      sync.Mutex // guards the fields below
	free    int64
	held    map[*frameReservation]struct{}
	waiting []*frameReservation // smallest first
	looked  time.Time           // when dropLate last ran
}

// frameReservation is the memory of one request.
type frameReservation struct {
	budget  *frameBudget
	bytes   int64
	nc      net.Conn
	granted chan struct{} // closed when the reservation is held; nil if it did not have to wait
	due     time.Time     // see pressedGrace
	arrived atomic.Bool   // the frame is complete
}

func newFrameBudget(bytes int64) *frameBudget {
	return &frameBudget{free: bytes, held: map[*frameReservation]struct{}{}}
}

// acquire waits for the memory of a frame that arrives on nc, or until ctx ends.
func (b *frameBudget) acquire(ctx context.Context, bytes int64, nc net.Conn) (*frameReservation, error) {
	c := &frameReservation{budget: b, bytes: bytes, nc: nc}
	b.mu.Lock()
	if bytes <= b.free {
		b.hold(c)
		b.mu.Unlock()
		return c, nil
	}
	c.granted = make(chan struct{})
	at, _ := slices.BinarySearchFunc(b.waiting, bytes+1, func(w *frameReservation, n int64) int {
		return cmp.Compare(w.bytes, n)
	})
	b.waiting = slices.Insert(b.waiting, at, c)
	b.mu.Unlock()
	look := time.NewTicker(pressedGrace / 2)
	defer look.Stop()
	for {
		b.dropLate(time.Now())
		select {
		case <-c.granted:
			return c, nil
		case <-look.C:
		case <-ctx.Done():
			c.release()
			return nil, ctx.Err()
		}
	}
}

// hold gives a reservation its bytes. The caller holds b.mu.
func (b *frameBudget) hold(c *frameReservation) {
	b.free -= c.bytes
	b.held[c] = struct{}{}
	c.due = time.Now().Add(pressedGrace + time.Duration(c.bytes)*time.Second/pressedRate)
}

// release frees the memory, or ends the wait for it.
func (c *frameReservation) release() {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, held := b.held[c]; !held {
		b.waiting = slices.DeleteFunc(b.waiting, func(w *frameReservation) bool { return w == c })
		return
	}
	delete(b.held, c)
	for b.free += c.bytes; len(b.waiting) > 0 && b.waiting[0].bytes <= b.free; b.waiting = slices.Delete(b.waiting, 0, 1) {
		b.hold(b.waiting[0])
		close(b.waiting[0].granted)
	}
}

// dropLate ends the reads of frames that are overdue. Their connections then release the memory.
func (b *frameBudget) dropLate(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.looked) < pressedGrace/4 { // each waiting request calls dropLate
		return
	}
	b.looked = now
	for c := range b.held {
		if !c.arrived.Load() && !now.Before(c.due) {
			_ = c.nc.SetReadDeadline(now) // Close may wait for the peer
		}
	}
}
