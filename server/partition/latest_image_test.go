package partition

import (
	"testing"

	"balsa/server/metadata"
	"balsa/server/metadata/owner"
	"balsa/server/queue/share"
)

// configureAheadOfSync gives the node metadata with a config of group g. The manager's Sync lags.
func (f *fixture) configureAheadOfSync(name, value string) {
	image := *f.image
	image.Version++
	image.SetGroupConfigs("g", map[string]string{name: value})
	f.latest.Store(&image)
}

func TestRevokedRightDoesNotWaitForSync(t *testing.T) {
	f := newFixture(t, nil)
	revoked := *f.image
	revoked.Version++
	m := &Manager{ManagerConfig: f.manager.ManagerConfig}
	m.Verdict = func(image *metadata.Image, _, _ string) owner.Verdict {
		return owner.Verdict{Dormant: image == &revoked}
	}
	engine := m.newDelivery(f.partition())
	before := engine.ConfigVersion()
	f.latest.Store(&revoked)
	if engine.ConfigVersion() == before || !engine.GroupConfig("g").Verdict.Dormant {
		t.Error("the group keeps its right until the next Sync")
	}
}

func TestStartOfAGroupDoesNotWaitForSync(t *testing.T) {
	f := newFixture(t, nil)
	f.put("key", "value")
	f.configureAheadOfSync("share.auto.offset.reset", "earliest")
	p := f.partition()
	f.must(p.ShareInitialize(t.Context(), "g", share.Epoch{Shard: 1, Term: 1, Number: 1}))
	if depths := p.Delivery().Depths(); len(depths) != 1 || depths[0].Waiting != 1 {
		t.Errorf("got %+v, want one waiting record", depths)
	}
}

func TestPlacementDoesNotWaitForSync(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	f.must(p.ShareInitialize(t.Context(), "g", share.Epoch{Shard: 1, Term: 1, Number: 1}))
	f.configureAheadOfSync("share.ordering", metadata.OrderingKey)
	if !p.placementAt(f.clock()).keys {
		t.Error("keys may go to any partition until the next Sync")
	}
}

// A queue would delete the records that its only group has skipped.
func TestStartInANewQueueDoesNotWaitForSync(t *testing.T) {
	f := newFixture(t, nil)
	f.put("key", "value")
	f.latest.Store(f.image.Apply(f.image.Version+1, []metadata.Record{
		metadata.ConfigChanged{Scope: metadata.ScopeTopic, Topic: topicID, Key: "cleanup.policy", Value: new("ack")},
	}))
	if start, err := f.partition().initialShareStart("g"); start != 0 || err != nil {
		t.Errorf("the group starts at %d: %v; want 0", start, err)
	}
}
