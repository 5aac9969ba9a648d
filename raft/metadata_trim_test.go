package raft

import (
	"testing"
	"testing/synctest"

	"balsa/log/batch"
)

// forgetful is a state machine whose state does not grow with its log.
type forgetful struct{ recorder }

func (*forgetful) Apply([]Entry) {}

func TestMetadataLogIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		m, err := c.nodes[0].host.OpenMetadata(t.TempDir(), c.voters(), &forgetful{})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		m.CampaignIfLeaderless()
		eventually(t, "the group has a leader", func() bool { return m.Leadership().Ready })
		const entries = 16
		usual := m.raft.ReloadableConfig()
		for range entries {
			if err := m.Propose(batch.KindData, make([]byte, trimBytes/entries)).Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		m.trimmer.running.Wait()
		first, _ := m.store.FirstIndex()
		last, _ := m.store.LastIndex()
		if last-first+1 != trimKeeps || m.raft.ReloadableConfig() != usual {
			t.Errorf("the log has the entries %d to %d, and the settings %+v", first, last, m.raft.ReloadableConfig())
		}
	})
}
