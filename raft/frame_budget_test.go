package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/memory"
)

// beginFrame sends the header of a request, and no more.
func (c *testCluster) beginFrame(t *testing.T, size int) *conn {
	t.Helper()
	stranger := c.connect(t)
	header := make([]byte, frameHeaderLen)
	putFrameHeader(header, frameCall, 1, size-frameHeaderLen)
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
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		large := c.nodes[0].host.frames.large
		for i, wantWaiting := range []int{0, 0, 1, 2} {
			c.beginFrame(t, largeMemory/2)
			if held, waiting := large.reservations(); held != min(i+1, 2) || waiting != wantWaiting {
				t.Errorf("of %d frames %d are read and %d wait", i+1, held, waiting)
			}
		}
		c.same(c.write("beside them", 3))
	})
}

// While others wait, an unfinished frame loses its memory, and a complete one keeps it.
func TestLateFramesMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		const size = 1 << 20
		common := c.nodes[0].host.frames.common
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
		if err := node.write(frameCall, 1, make([]byte, size/2), nil); err != nil {
			t.Fatal(err)
		}
		_, _ = node.answer(frameCall) // there is no such service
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
