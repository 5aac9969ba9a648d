package network

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Answers that are ready together leave in one write. They do not wait for the next one.
func TestAnswersShareAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker()
		b.hold = true
		l, _ := newListener(t, b, nil)
		here, there := net.Pipe()
		l.mu.Lock()
		l.start(newConn(l, there, &Security{}), 0)
		l.mu.Unlock()
		for i := range int32(4) {
			if _, err := here.Write(encode(produceRequest(-1, 10), i)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		// The connection waits for the first batch, so the others are settled before it.
		for _, settled := range [][]int{{2, 1, 0}, {3}} {
			for _, i := range settled {
				b.held[i].settle()
			}
			written := make([]byte, 4096)
			n, err := here.Read(written)
			if err != nil {
				t.Fatal(err)
			}
			answers := bytes.NewReader(written[:n])
			for _, i := range slices.Backward(settled) {
				if id, _, err := receive(answers); id != int32(i) || err != nil {
					t.Errorf("answer %d instead of %d, %v", id, i, err)
				}
			}
			if answers.Len() > 0 {
				t.Errorf("%d further bytes", answers.Len())
			}
		}
		if err := l.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// A connection that is not used for a while releases its writing goroutine and its buffers. The
// next request is answered all the same, and the time limit for silence stays.
func TestSilentConnectionsRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newListener(t, newFakeBroker(), nil)
		here, there := net.Pipe()
		c := newConn(l, there, &Security{})
		l.mu.Lock()
		l.start(c, 0)
		l.mu.Unlock()
		var asked time.Time
		for id := range int32(3) {
			time.Sleep(releaseAfter + time.Second)
			synctest.Wait()
			if c.pending != nil || c.out != nil {
				t.Errorf("before request %d the connection does not rest", id)
			}
			asked = time.Now()
			if _, err := here.Write(encode(produceRequest(-1, 10), id)); err != nil {
				t.Fatal(err)
			}
			if got, _, err := receive(here); got != id || err != nil {
				t.Errorf("answer %d instead of %d, %v", got, id, err)
			}
		}
		if _, _, err := receive(here); !errors.Is(err, io.EOF) || time.Since(asked) != l.config.IdleTimeout {
			t.Errorf("the connection ended after %v: %v", time.Since(asked), err)
		}
		if err := l.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
