package raft

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

func TestACopyOfALivingNodeIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		want := c.write("before", 3)
		time.Sleep(time.Second)
		const copied, newDisk = 77, 99
		greet := func(incarnation uint64, cluster, refusal string) {
			t.Helper()
			caller := testConn(c.dialSilently(t))
			_, err := caller.Greet(link.Hello{
				From: 2, To: 1, Mark: link.MarkCall, Incarnation: incarnation, Cluster: cluster,
			})
			if err == nil {
				theirs := &directory.RosterFrame{Roster: &directory.Roster{ID: 5}}
				_, err = caller.RoundTrip(link.FrameRoster, wire.Append(nil, theirs))
			}
			if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
				t.Errorf("process %d: %v, want %q", incarnation, err, refusal)
			}
		}
		for range 2 {
			greet(copied, "c", "connected to another process")
			greet(newDisk, "", "connected to another process")
			time.Sleep(duplicateProof)
		}
		c.nodes[1].stop()
		time.Sleep(time.Second)
		greet(copied, "c", "until it restarts")
		greet(newDisk, "", "")
		c.nodes[1].start()
		c.same(append(want, c.write("after", 3)...))
	})
}
