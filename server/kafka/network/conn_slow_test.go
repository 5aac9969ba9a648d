package network

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type fakeHolder struct {
	bytes   atomic.Int64
	gaveUp  atomic.Int64
	release func()
}

func (h *fakeHolder) received() int64 { return h.bytes.Load() }

func (h *fakeHolder) closeSlow() {
	h.gaveUp.Add(1)
	h.release()
}

// While others wait for memory, a client that holds some without progress loses its connection.
func TestSlowReservationsAreDropped(t *testing.T) {
	for _, test := range []struct {
		name    string
		prepare func(b *byteBudget, c *reservation)
		rate    int64 // bytes per second
		dropped bool
	}{
		{"a stalled upload", func(*byteBudget, *reservation) {}, 0, true},
		{"a trickle", func(*byteBudget, *reservation) {}, slowRate / 2, true},
		{"a slow link", func(*byteBudget, *reservation) {}, 2 * slowRate, false},
		{"records that are being written", func(b *byteBudget, c *reservation) { b.arrivedWhole(c, true) }, 0, false},
		{
			"a request that waits for others",
			func(b *byteBudget, c *reservation) { b.arrivedWhole(c, false) }, slowRate, true,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newByteBudget(100_000, 0)
				h := &fakeHolder{}
				held := &reservation{watch: watch{holder: h}}
				h.release = func() { b.release(held) }
				b.take(held, 90_000)
				test.prepare(b, held)
				done := asking(t.Context(), b, &reservation{}, 50_000)
				for range 12 {
					time.Sleep(time.Second)
					h.bytes.Add(test.rate)
					synctest.Wait()
				}
				granted(t, "who waits", done, test.dropped)
				if (h.gaveUp.Load() > 0) != test.dropped {
					t.Errorf("told to give up %d times", h.gaveUp.Load())
				}
				b.release(held)
			})
		})
	}
}

// Uploads that stop half-way hold up other clients only for seconds.
func TestStalledUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logged := newListener(t, newFakeBroker(), func(c *ListenerConfig) { c.MaxRequestBytes, c.QueuedMaxBytes = 100_000, 100_000 })
		connect := func() net.Conn {
			here, there := net.Pipe()
			l.mu.Lock()
			l.start(newConn(l, there, &Security{}), 0)
			l.mu.Unlock()
			return here
		}
		upload := encode(produceRequest(-1, 90_000), 1)
		var stalled [2]net.Conn // one fits the budget, and one may exceed it
		for i := range stalled {
			stalled[i] = connect()
			if _, err := stalled[i].Write(upload[:70_000]); err != nil {
				t.Fatal(err)
			}
		}
		begin, other := time.Now(), connect()
		if _, err := other.Write(upload); err != nil {
			t.Fatal(err)
		}
		if _, _, err := receive(other); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begin); d > 3*slowAfter {
			t.Errorf("answered after %v", d)
		}
		for _, c := range stalled {
			if _, _, err := receive(c); err == nil {
				t.Error("a stalled connection goes on")
			}
		}
		if err := l.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		if n := strings.Count(logged.String(), errSlow.Error()); n != len(stalled) {
			t.Errorf("the log names %d slow clients: %s", n, logged)
		}
	})
}
