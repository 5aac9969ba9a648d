package link

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/memory"
)

// beginFrame sends the header of a request, and no more.
func (c *testEndpoint) beginFrame(t *testing.T, size int) *Conn {
	t.Helper()
	stranger := c.connect(t)
	header := make([]byte, FrameHeaderLen)
	PutFrameHeader(header, FrameCall, 1, size-FrameHeaderLen)
	if _, err := stranger.nc.Write(header); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return stranger
}

func (b *frameBudget) reservations() (held, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.held), len(b.waiting)
}

func TestUnfinishedFramesShareALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := listenInBubble(t)
		large := c.frames.large
		for i, wantWaiting := range []int{0, 0, 1, 2} {
			c.beginFrame(t, largeMemory/2)
			if held, waiting := large.reservations(); held != min(i+1, 2) || waiting != wantWaiting {
				t.Errorf("of %d frames %d are read and %d wait", i+1, held, waiting)
			}
		}
		if _, err := c.connect(t).RoundTrip(FrameAppend, make([]byte, FirstRead/2)); err != nil {
			t.Errorf("a smaller request beside them: %v", err)
		}
	})
}

// While others wait, an unfinished frame loses its memory, and a complete one keeps it.
func TestLateFramesMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := listenInBubble(t)
		const size = 1 << 20
		common := c.frames.common
		complete, err := common.acquire(t.Context(), memory.PeerRequests.Bytes()-size, nil)
		if err != nil {
			t.Fatal(err)
		}
		complete.arrived.Store(true)
		late := c.beginFrame(t, size)
		time.Sleep(frameTimeout / 2)
		if held, _ := common.reservations(); held != 2 {
			t.Errorf("%d frames hold memory while nobody waits", held)
		}
		began, node := time.Now(), c.connect(t)
		if err := node.write(FrameCall, 1, make([]byte, size/2), nil); err != nil {
			t.Fatal(err)
		}
		_, _ = node.answer(FrameCall)
		if _, err := late.nc.Read(make([]byte, 1)); err == nil || time.Since(began) > pressedGrace {
			t.Errorf("the unfinished frame ended after %v: %v", time.Since(began), err)
		}
		complete.release()
		synctest.Wait()
		if held, waiting := common.reservations(); held+waiting != 0 || common.free != memory.PeerRequests.Bytes() {
			t.Errorf("%d reservations and %d free bytes at the end", held+waiting, common.free)
		}
	})
}
