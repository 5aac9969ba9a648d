package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// onlyTopic is a user who may keep the records of one topic.
type onlyTopic string

func (o onlyTopic) MayKeep(topic string) bool { return topic == string(o) }

// A classic group that gathers its members may read any topic. It holds back only the queues that
// its users may read.
func TestSubscriptionNeedsAKeeper(t *testing.T) {
	h := newHarness(t)
	h.keeper = onlyTopic("t")
	c := h.classic("a")
	for range 2 {
		if answer := *h.send(c.name, c.joinRequest()); answer != nil {
			c.id = answer.(*kmsg.JoinGroupResponse).MemberID
		}
	}
	h.expect("its own topic", h.floors("t"), "0=0 1=0 2=0")
	h.expect("that of another team", h.floors("u"), "")
}

func TestKeepersLeaveWithTheMembers(t *testing.T) {
	h := newHarness(t)
	a, b := h.consumer("a", "t"), h.consumer("b", "t")
	h.keeper = onlyTopic("t")
	a.beat()
	h.keeper = onlyTopic("u")
	b.beat()
	h.expect("one of two members may read", h.floors("t"), "0=0 1=0 2=0")
	a.leave(leftEpoch)
	b.leave(leftEpoch)
	h.consumer("c", "t").beat()
	h.expect("a later member may not", h.floors("t"), "")
}

func TestHoldsThatHaveEnded(t *testing.T) {
	h := newHarness(t)
	h.commit("simple", 1, 7)
	h.shares.hold = true
	h.sharer("a", "t").beat()
	h.expect("before", h.floors("t"), "0=0 1=0 1=7 2=0")
	for group, want := range map[string]bool{"simple": true, "g": true, "other": false} {
		if h.leader.Holds(group, "t") != want || h.leader.Holds(group, "u") {
			t.Errorf("%s holds t: %v, u: %v", group, h.leader.Holds(group, "t"), h.leader.Holds(group, "u"))
		}
	}
	h.leader.env.Keeps = func(string, string) bool { return false }
	h.expect("afterwards", h.floors("t"), "")
}
