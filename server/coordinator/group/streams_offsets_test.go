package group

import (
	"testing"
	"time"
)

// TestStreamsTransactionalCommit: a member that has lost a task cannot commit its offsets in a
// transaction.
func TestStreamsTransactionalCommit(t *testing.T) {
	h, members := running(t, "0", "a")
	a, b := members[0], h.streams("b", "process-b")
	joined := a.epoch
	convergeStreams(a, b)
	commit := func(member string, epoch, partition int32) string {
		req := newTxnCommit("g", 7, 0, partition, 5)
		req.MemberID, req.Generation = member, epoch
		return txnCode(h.txnCommit(req))
	}
	h.expect("tasks", a.has()+" | "+b.has(), "0_0 0_1 1_0 | 0_2 1_1 1_2")
	h.expect("in the epoch in which the task came", commit("a", joined, 0), "ok")
	h.expect("in an earlier epoch", commit("a", joined-1, 0), "ILLEGAL_GENERATION")
	h.expect("for a lost task", commit("a", joined, 2), "ILLEGAL_GENERATION")
	h.expect("for the new task", commit("b", b.epoch, 2), "ok")
	h.expect("as a stranger", commit("c", b.epoch, 2), "UNKNOWN_MEMBER_ID")
	h.expect("without a member, as old clients do", commit("", -1, 2), "ok")
}

// TestStreamsChangesProtocol: a stopped application can change to the streams protocol and back,
// and keeps its offsets.
func TestStreamsChangesProtocol(t *testing.T) {
	h := newHarness(t)
	old := h.classic("old")
	h.expect("join", old.join(), "ok")
	a := h.streams("a", "p")
	h.expect("join while the group has classic members", a.beat(), "GROUP_ID_NOT_FOUND")
	old.leave()
	h.commit("g", 0, 5)
	convergeStreams(a)
	h.expect("group", h.streamsState(), "Assigning epoch=3 target=1 members=1")
	h.expect("offset", h.fetched("g", 0, false), "5")
	h.expect("classic join while the group has members", h.classic("new").join(), "INCONSISTENT_GROUP_PROTOCOL")
	h.expect("delete", h.deleteGroup("g"), "NON_EMPTY_GROUP")
	h.expect("leave", a.leave(), "ok")
	h.failover()
	h.expect("classic join", h.classic("new").join(), "ok")
	h.expect("offset", h.fetched("g", 0, false), "5")
	h.expect("group", h.streamsState(), "none")
}

// TestStreamsRetention: offsets expire after the application has been stopped for the retention
// time, and the group is deleted with them.
func TestStreamsRetention(t *testing.T) {
	h, members := running(t, "0", "a")
	a := members[0]
	req := newCommit("g", 0, 5)
	req.Version, req.MemberID, req.Generation = 9, "a", a.epoch
	h.send("a", req)
	h.expect("what the group needs", h.floors("t"), "0=5 1=0 2=0")
	for end := h.now.Add(h.config.OffsetsRetention + time.Hour); h.now.Before(end); h.advance(40 * time.Second) {
		a.beat()
	}
	h.expect("offset of a running application", h.fetched("g", 0, false), "5")
	a.leave()
	h.advance(h.config.OffsetsRetention - time.Hour)
	h.expect("offset", h.fetched("g", 0, false), "5")
	h.advance(2 * time.Hour)
	h.expect("offset after its retention", h.fetched("g", 0, false), "-1")
	h.expect("group", h.streamsState(), "none")
}

func TestDisputedClockExpiresNoOffset(t *testing.T) {
	h := newHarness(t)
	agreed := false
	h.leader.env.ClockAgreed = func(time.Time) bool { return agreed }
	h.send("a", newCommit("g", 0, 5))
	h.advance(h.config.OffsetsRetention + time.Hour)
	h.expect("offset", h.fetched("g", 0, false), "5")
	agreed = true
	h.advance(time.Hour)
	h.expect("offset with an agreed clock", h.fetched("g", 0, false), "-1")
}

func TestClockThatIsBehindMakesNoOffsetOld(t *testing.T) {
	h := newHarness(t)
	right := h.now.Add(2 * h.config.OffsetsRetention)
	h.leader.env.CorrectTime = func(time.Time) time.Time { return right }
	h.send("a", newCommit("g", 0, 5))
	h.advance(right.Sub(h.now) + time.Hour)
	h.expect("offset", h.fetched("g", 0, false), "5")
}
