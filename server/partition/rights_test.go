package partition

import (
	"testing"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/owner"
)

func TestRevokedRightDoesNotWaitForSync(t *testing.T) {
	f := newFixture(t, nil)
	latest, revoked := f.image, *f.image
	revoked.Version++
	m := &Manager{ManagerConfig: f.manager.ManagerConfig}
	m.Latest = func() *cluster.Image { return latest }
	m.Verdict = func(image *cluster.Image, _, _ string) owner.Verdict {
		return owner.Verdict{Dormant: image == &revoked}
	}
	engine := m.newDelivery(f.manager.lookup(raft.GroupID{Topic: topicID}).partition)
	before := engine.ConfigVersion()
	latest = &revoked
	if engine.ConfigVersion() == before || !engine.GroupConfig("g").Verdict.Dormant {
		t.Error("the group keeps its right until the next Sync")
	}
}
