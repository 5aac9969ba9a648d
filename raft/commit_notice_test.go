package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
)

// In a bubble no time passes while goroutines work, so only a timer could be late.
func TestMetadataFollowersApplyWithoutTimer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		var groups []*Metadata
		var machines []*recorder
		for _, n := range c.nodes {
			machine := &recorder{}
			m, err := n.host.OpenMetadata(t.TempDir(), c.voters(), machine)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			m.CampaignIfLeaderless()
			groups, machines = append(groups, m), append(machines, machine)
		}
		leader := 0
		eventually(t, "a leader", func() bool {
			leader = (leader + 1) % len(groups)
			return groups[leader].Leadership().Ready
		})
		time.Sleep(time.Second)
		for want := 1; want <= 3; want++ {
			if err := groups[leader].Propose(batch.KindData, []byte("x")).Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			for i, machine := range machines {
				if _, applied := machine.seen(); len(applied) != want {
					t.Fatalf("node %d has applied %d of %d entries", i+1, len(applied), want)
				}
			}
		}
	})
}
