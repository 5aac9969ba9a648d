package raft

import (
	"reflect"
	"testing"
	"testing/synctest"

	hraft "github.com/hashicorp/raft"
)

// nilChannels returns how many of the unused channels are nil. The library must have stopped.
func nilChannels(t *testing.T, r *hraft.Raft) (n int) {
	t.Helper()
	for _, name := range unusedChannels {
		switch f := reflect.ValueOf(r).Elem().FieldByName(name); {
		case f.Kind() != reflect.Chan:
			t.Errorf("the library has no channel %s", name)
		case f.IsNil():
			n++
		}
	}
	return n
}

func TestUnusedChannelsAreNilAfterTheFirstAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 1))
		for _, n := range c.nodes {
			r := n.group.raft
			n.stop()
			if got := nilChannels(t, r); got != len(unusedChannels) {
				t.Errorf("node %d: %d of %d channels are nil", n.id, got, len(unusedChannels))
			}
		}
	})
}

// The library takes the snapshots of the metadata group, and needs one of the channels for that.
func TestMetadataGroupKeepsItsChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		n := c.nodes[0]
		m, err := n.host.OpenMetadata(t.TempDir(), c.voters(), &recorder{})
		if err != nil {
			t.Fatal(err)
		}
		m.CampaignIfLeaderless()
		eventually(t, "an entry is stored", func() bool { return m.trans.idle.stored.Load() > 0 })
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		if got := nilChannels(t, m.raft); got != 0 {
			t.Errorf("%d channels are nil", got)
		}
	})
}
