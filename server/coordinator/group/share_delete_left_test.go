package group

import (
	"testing"
	"time"
)

func TestNewLeaderDeletesTheGroupOfAQueueThatWasDeletedMeanwhile(t *testing.T) {
	h := newHarness(t)
	h.topics.create("inbox", 1)
	h.topics.create("amq.gen-x", 1)
	for _, name := range []string{"t", "inbox", "amq.gen-x"} {
		h.alter(name, name, 0)
	}
	h.topics.remove("amq.gen-x")
	h.leader.DeleteOrphans(h.now) // its group stays without partitions
	h.drain()
	h.topics.remove("inbox")
	h.failover()
	if h.drain(); h.leader.shares["inbox"] == nil {
		t.Error("the term begins with a write, so a shard with a failed log would spin")
	}
	h.advance(time.Second)
	h.drain()
	for name, stays := range map[string]bool{"t": true, "inbox": false, "amq.gen-x": false} {
		if got := h.leader.shares[name] != nil; got != stays {
			t.Errorf("group %s exists: %v", name, got)
		}
	}
}
