package raft

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft/internal/library"
)

// The library forgets the requests that wait in its channels when it is shut down. The bubble also
// fails the test if a goroutine goes on waiting for one of them.
func TestShutdownEndsWaitingFutures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, disks := newBubbleCluster(t, 1, log.Config{}, Timing{})
		defer c.stop()
		g := c.leader().group
		goOn := make(chan struct{})
		disks[0].Inject(vfs.Hold(goOn, vfs.OpWrite).On("*.log"))
		g.Propose(batch.KindData, batch.Build([][]byte{[]byte("being written")}, 1))
		synctest.Wait()
		waiting := g.Propose(batch.KindData, batch.Build([][]byte{[]byte("waiting")}, 1))
		go func() { _ = g.await(t.Context(), g.raft.Barrier(0)) }()
		time.AfterFunc(closeTimeout+time.Second, func() { close(goOn) })
		if err := g.Close(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if !waiting.Settled() || !errors.Is(waiting.Err(), ErrClosed) {
			t.Error("a proposal does not fail with ErrClosed after its group has stopped")
		}
	})
}

func TestEveryKindOfFutureCanBeEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, log.Config{}, Timing{})
		defer c.stop()
		r := c.leader().group.raft
		for _, f := range []interface{ Error() error }{
			r.Barrier(0), r.AddNonvoter("2", "2", 0, 0), r.LeadershipTransferToServer("3", "3"),
		} {
			if !library.EndWith(f, c.leader().group.stopped) {
				t.Errorf("%T has no ShutdownCh that can be set", f)
			}
		}
	})
}
