package partition

import (
	"testing"
	"time"

	"balsa/server/metadata"
)

// deleters are the policies that delete records. Each function returns whether it has deleted any.
var deleters = map[string]func(*fixture) bool{
	"delete":     func(f *fixture) bool { f.retain(); return f.hasDeleted() },
	"ack,delete": func(f *fixture) bool { f.partition().ExpireQueue(); return f.hasDeleted() },
	"ack":        func(f *fixture) bool { f.reclaim(1); return f.hasDeleted() },
	"compact":    (*fixture).compact,
}

func (f *fixture) hasDeleted() bool {
	f.put("key", "commits the proposals before it")
	return f.partition().logStartOffset() > 0
}

// eachDeleter runs a test on a topic of each policy, with records that are due for deletion.
func eachDeleter(t *testing.T, test func(f *fixture, deletes func() bool)) {
	t.Helper()
	for policy, deletes := range deleters {
		t.Run(policy, func(t *testing.T) {
			f := newFixture(t, compacted("cleanup.policy", policy, "retention.ms", "60000"))
			f.put("key", "old", "key", "new")
			f.fillSegment()
			f.advance(time.Hour)
			test(f, func() bool { return deletes(f) })
		})
	}
}

func TestStaleMetadataDeletesNothing(t *testing.T) {
	eachDeleter(t, func(f *fixture, deletes func() bool) {
		f.stale.Store(true)
		if deletes() {
			f.t.Fatal("records were deleted with stale metadata")
		}
		f.stale.Store(false)
		if !deletes() {
			f.t.Error("no records were deleted with current metadata")
		}
	})
}

func TestNextSweepRepeatsASkippedRetention(t *testing.T) {
	f := newFixture(t, compacted("cleanup.policy", "delete", "retention.ms", "60000"))
	f.fillSegment()
	f.advance(time.Hour)
	r := f.manager.lookup(f.partition().ID)
	f.stale.Store(true)
	f.must(f.manager.sweep(r, 1, true))
	f.stale.Store(false)
	f.must(f.manager.sweep(r, 1, false))
	if !f.hasDeleted() {
		t.Error("expired records stay until the next check")
	}
}

func TestDeletionWaitsForAChangedConfig(t *testing.T) {
	keepAll := []metadata.Record{
		metadata.ConfigChanged{Scope: metadata.ScopeTopic, Topic: topicID, Key: "cleanup.policy", Value: new("delete")},
		metadata.ConfigChanged{Scope: metadata.ScopeTopic, Topic: topicID, Key: "retention.ms", Value: new("-1")},
	}
	eachDeleter(t, func(f *fixture, deletes func() bool) {
		f.latest.Store(f.image.Apply(f.image.Version+1, keepAll))
		if deletes() {
			f.t.Error("records were deleted that the new config keeps")
		}
	})
}

func TestDeletionDoesNotWaitForOtherChanges(t *testing.T) {
	eachDeleter(t, func(f *fixture, deletes func() bool) {
		f.configureAheadOfSync("share.auto.offset.reset", "earliest")
		if !deletes() {
			f.t.Error("no records were deleted")
		}
	})
}

func TestStaleMetadataKeepsTheArchive(t *testing.T) {
	f := newFixture(t, map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
	for _, stale := range []bool{true, false} {
		f.stale.Store(stale)
		if deletes := f.partition().archiveView().DeleteArchived; deletes == stale {
			t.Errorf("stale: %v, deletes archived records: %v", stale, deletes)
		}
	}
}
