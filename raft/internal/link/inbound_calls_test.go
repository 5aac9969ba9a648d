package link

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestCallsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := listenInBubble(t)
		var begun atomic.Int32
		release := make(chan struct{})
		c.serve = func() {
			begun.Add(1)
			<-release
		}
		caller := c.connect(t)
		go caller.ReadResponses()
		const calls = 3 * maxIdleHandlers
		for round := range 2 { // the second finds waiting goroutines
			var callers sync.WaitGroup
			for i := range byte(calls) {
				callers.Go(func() {
					got, err := caller.Request(t.Context(), FrameCall, []byte{i}, nil)
					if err != nil || len(got) != 1 || got[0] != i {
						t.Errorf("call %d: %v, %v", i, got, err)
					}
				})
			}
			synctest.Wait()
			n := begun.Swap(0)
			if n != calls {
				t.Errorf("round %d: %d of %d calls have begun", round, n, calls)
			}
			for range calls {
				release <- struct{}{}
			}
			callers.Wait()
		}
	})
}

func TestFewGoroutinesWaitForCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := &Inbound{calls: make(chan Frame)}
		var ended atomic.Int32
		for range maxIdleHandlers + 1 {
			go func() {
				in.nextCall(t.Context())
				ended.Add(1)
			}()
			synctest.Wait()
		}
		if n := ended.Load(); n != 1 {
			t.Errorf("%d goroutines have ended, want only the one beyond the limit", n)
		}
	})
}
