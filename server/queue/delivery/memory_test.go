package delivery

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// closed says whether the memory that a reservation waits for was granted.
func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestMemory(t *testing.T) {
	m := NewMemory(100)
	a, b, c, d := m.Claim(), m.Claim(), m.Claim(), m.Claim()
	if !a.Grow(60) || !a.Grow(1000) {
		t.Error("a reservation that is alone may exceed the limit")
	}
	a.Keep(60)
	a.ReleaseUnused()
	if a.Grow(41) || !a.Grow(40) {
		t.Error("bytes that are not kept were not released")
	}
	a.ReleaseUnused()
	if b.Grow(41) || c.Grow(41) {
		t.Error("there is too little")
	}
	first, second := b.Queue(), c.Queue()
	third := d.Queue()
	if third != nil || d.Grow(10) {
		t.Error("a reservation passed those in the queue")
	}
	third = d.Queue()
	if closed(first) || closed(second) || closed(third) {
		t.Error("there is room all at once")
	}
	a.Release()
	if !closed(first) || !closed(second) || !b.Grow(41) || !closed(third) {
		t.Error("there is room now")
	}
	b.Release()
	c.Leave() // the granted memory stays
	if m.held != 51 {
		t.Errorf("%d bytes are held", m.held)
	}
	c.ReleaseUnused()
	d.Release()
	d.Release()
	if m.held != 0 || len(m.queue) != 0 {
		t.Errorf("%d bytes are held, %d wait", m.held, len(m.queue))
	}
	var none *Claim
	if !none.Grow(1<<40) || none.Queue() != nil {
		t.Error("no reservation is no bound")
	}
}

// Every reservation in the queue gets memory in the end, and all memory is released.
func TestMemoryIsShared(t *testing.T) {
	const limit = 1000
	m := NewMemory(limit)
	var wg sync.WaitGroup
	for i := range 16 {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(i), 1))
			for range 300 {
				c := m.Claim()
				n := 1 + rng.Int64N(limit*5/4)
				for !c.Grow(n) {
					select {
					case <-c.Queue():
					case <-time.After(20 * time.Second):
						t.Error("it gets no memory")
						return
					}
					if rng.IntN(4) == 0 {
						c.Leave()
						c.ReleaseUnused()
					}
				}
				c.Keep(rng.IntN(int(n)))
				c.ReleaseUnused()
				c.Release()
			}
		})
	}
	wg.Wait()
	if m.held != 0 || len(m.queue) != 0 {
		t.Errorf("%d bytes are held, %d wait", m.held, len(m.queue))
	}
}
