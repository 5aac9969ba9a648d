package raft

import (
	"testing"
	"testing/synctest"
	"time"
)

// The library waits for an append to the target of a transfer if an entry is on its way there. That
// append must not quiesce.
func TestTransferBehindAnEntryDoesNotRest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.write("a", 1)
		for round := range 12 {
			time.Sleep(time.Minute) // the group quiesces
			leader, to := c.leader().group, c.follower().id
			c.pipes.isolate(to, true)
			synctest.Wait()
			for range 3 { // the target falls behind
				if err := leader.raft.Barrier(0).Error(); err != nil {
					t.Fatal(err)
				}
			}
			time.AfterFunc(time.Millisecond, func() { c.pipes.isolate(to, false) })
			began := time.Now()
			if err := leader.TransferLeadership(t.Context(), to); err != nil || time.Since(began) >= time.Second {
				t.Fatalf("transfer %d took %v: %v", round, time.Since(began), err)
			}
		}
	})
}
