package group

import (
	"testing"
	"time"
)

// quiet returns a group whose member has committed once and has had no records since.
func quiet(t *testing.T) (h *harness, member *consumer, committed string) {
	t.Helper()
	h = newHarness(t)
	member = h.consumer("a", "t")
	converge(member)
	req := newCommit("g", 0, 5)
	req.Version, req.MemberID, req.Generation = 9, "a", member.epoch
	h.send("a", req)
	return h, member, h.fetched("g", 0, false)
}

// TestOffsetsOfAQuietConsumerAreKept: a consumer at the end of a quiet topic commits nothing for a
// long time, and its offsets survive a restart. The retention time starts when the last member
// leaves, not with the last commit, as in Kafka for consumer groups.
func TestOffsetsOfAQuietConsumerAreKept(t *testing.T) {
	h, a, committed := quiet(t)
	retention := h.config.OffsetsRetention
	for range int(retention/(30*time.Second)) + 10 {
		h.advance(30 * time.Second)
		a.beat()
	}
	a.leave(leftEpoch)
	h.advance(retention)
	if got := h.fetched("g", 0, false); got != committed {
		t.Errorf("offset %v when the group had been empty for %v, was %v", got, retention, committed)
	}
	h.advance(2 * h.config.OffsetsRetentionCheckInterval)
	if got := h.fetched("g", 0, false); got == committed {
		t.Errorf("offset %v is kept for good", got)
	}
}

// TestOffsetsOfARareConsumerAreKept: a consumer that runs for a moment every day, without anything
// to commit, keeps its offsets.
func TestOffsetsOfARareConsumerAreKept(t *testing.T) {
	h, a, committed := quiet(t)
	a.leave(leftEpoch)
	for day := range 10 {
		h.advance(24 * time.Hour)
		if got := h.fetched("g", 0, false); got != committed {
			t.Fatalf("day %d: offset %v, was %v", day, got, committed)
		}
		b := h.consumer("b", "t")
		converge(b)
		b.leave(leftEpoch)
	}
}
