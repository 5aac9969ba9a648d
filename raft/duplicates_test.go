package raft

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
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
			_, err := caller.greet(hello{from: 2, to: 1, mark: markCall, incarnation: incarnation, cluster: cluster})
			if err == nil {
				_, err = caller.roundTrip(frameRoster, wire.Append(nil, &rosterFrame{roster: &roster{id: 5}}))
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
