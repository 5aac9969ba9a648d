package network

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pipeTo opens a connection to l. It counts the answers that arrive.
func pipeTo(t *testing.T, l *Listener) (net.Conn, *atomic.Int64) {
	t.Helper()
	near, far := net.Pipe()
	if limit := l.add(far, l.config.limits(), &Security{}); limit != "" {
		t.Fatal(limit)
	}
	answers := new(atomic.Int64)
	go func() {
		for _, _, err := receive(near); err == nil; _, _, err = receive(near) {
			answers.Add(1)
		}
	}()
	return near, answers
}

func TestOnlyBacklogsTakeTimeSlices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newListener(t, newFakeBroker(), nil)
		defer func() { _ = l.Shutdown(t.Context()) }()
		for range cap(l.timeSlices.taken) {
			l.timeSlices.taken <- struct{}{}
		}
		const n = 1000
		request := encode(versionsRequest(), 1)
		flood, flooded := pipeTo(t, l)
		go func() { _, _ = io.Copy(flood, bytes.NewReader(bytes.Repeat(request, n))) }()
		usual, answered := pipeTo(t, l)
		for range n / 5 {
			_, _ = usual.Write(bytes.Repeat(request, 5))
		}
		synctest.Wait()
		if flooded.Load() != backlogAfter || answered.Load() != n {
			t.Errorf("without a time slice: %d answers for a backlog, %d for five requests at a time",
				flooded.Load(), answered.Load())
		}
		<-l.timeSlices.taken
		synctest.Wait()
		if flooded.Load() != n || len(l.timeSlices.taken) != cap(l.timeSlices.taken)-1 {
			t.Errorf("with time slices: %d answers, and %d time slices are taken",
				flooded.Load(), len(l.timeSlices.taken))
		}
	})
}

// A client that reads no answers does not keep its time slice.
func TestTimeSlicesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newListener(t, newFakeBroker(), nil)
		near, far := net.Pipe()
		l.add(far, l.config.limits(), &Security{})
		go func() { _, _ = near.Write(bytes.Repeat(encode(versionsRequest(), 1), 10_000)) }()
		time.Sleep(time.Second)
		if len(l.timeSlices.taken) != 0 {
			t.Error("the connection still has its time slice")
		}
		_ = near.Close()
		_ = l.Shutdown(t.Context())
	})
}

func TestCrowdsRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for waiting, want := range map[int64]time.Duration{contendedFrom - 1: 0, contendedFrom: sliceDuration} {
			b := timeSlices{taken: make(chan struct{}, 1)}
			b.waiting.Store(waiting)
			began := time.Now()
			b.acquire(t.Context())
			for range 2 {
				b.release(sliceDuration / 2)
				b.acquire(t.Context())
			}
			if rested := time.Since(began); rested != want {
				t.Errorf("with %d waiting connections the pause is %v, want %v", waiting, rested, want)
			}
		}
	})
}
