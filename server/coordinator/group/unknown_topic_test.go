package group

import "testing"

// The metadata may lack a topic because it is an older copy.
func TestOffsetsOutlastMetadataThatLacksTheirTopic(t *testing.T) {
	h := newHarness(t)
	h.commit("g", 0, 7)
	h.topics.remove("t")
	for _, recorded := range []bool{false, true} {
		h.leader.env.Deleted = func([16]byte) bool { return recorded }
		h.leader.DeleteOrphans(h.now)
		h.drain()
		if s := h.leader.state.groups["g"]; (s == nil || len(s.offsets) == 0) != recorded {
			t.Errorf("the deletion is recorded: %t, and the group is %+v", recorded, s)
		}
	}
}

// In such a copy the name may belong to an earlier topic, or a client may have created it again.
func TestOffsetsOutlastAnotherTopicOfTheirName(t *testing.T) {
	h := newHarness(t)
	h.commit("g", 0, 7)
	h.topics.remove("t")
	h.topics.create("t", 3)
	h.leader.env.Deleted = func([16]byte) bool { return false }
	h.leader.DeleteOrphans(h.now)
	h.drain()
	if s := h.leader.state.groups["g"]; s == nil || len(s.offsets) == 0 {
		t.Errorf("without a recorded deletion, the group is %+v", s)
	}
	h.expect("the offset in the other topic", h.fetched("g", 0, false), "-1")
}
