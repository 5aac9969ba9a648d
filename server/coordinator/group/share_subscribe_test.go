package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafka "balsa/protocol"
	"balsa/protocol/tagged"
)

func (h *harness) subscribeOnly(topic string) *kmsg.Response {
	req := h.sharer("a", topic).request()
	req.UnknownTags.Set(tagged.SubscribeOnly, nil)
	return h.send("a", req)
}

func subscribed(answer *kmsg.Response) string {
	resp, ok := (*answer).(*kmsg.ShareGroupHeartbeatResponse)
	switch {
	case !ok:
		return "waits"
	case resp.ErrorCode != 0:
		return "refused"
	case kafka.HasTag(&resp.UnknownTags, tagged.SubscribeOnly):
		return "complete"
	case resp.MemberEpoch > 0:
		return "joined"
	}
	return "incomplete"
}

func TestSubscribeOnly(t *testing.T) {
	h := newHarness(t)
	h.expect("answer", subscribed(h.subscribeOnly("t")), "complete")
	h.expect("offsets", h.sharesOf("g"), "t0=0 t1=0 t2=0")
	h.failover()
	h.expect("group", h.shareState("g"), "Empty epoch=1 target=1 members=0 initializing=0 initialized=3 deleting=0")
	h.expect("known topic", subscribed(h.subscribeOnly("t")), "joined")
	h.expect("group with a member", subscribed(h.subscribeOnly("u")), "joined")
}

// The queue may have been deleted while the request was on its way. Nothing would delete its group then.
func TestSubscribeOnlyToAnUnknownTopicCreatesNoGroup(t *testing.T) {
	h := newHarness(t)
	h.expect("answer", subscribed(h.subscribeOnly("deleted")), "incomplete")
	h.expect("group", h.shareState("g"), "none")
}

func TestSubscribeOnlyFails(t *testing.T) {
	h := newHarness(t)
	h.shares.err = kerr.LeaderNotAvailable
	h.expect("answer", subscribed(h.subscribeOnly("t")), "incomplete")
	h.shares.err = nil
	h.expect("next attempt", subscribed(h.subscribeOnly("t")), "joined")
	h.advance(shareRetryDelay)
	h.expect("offsets", h.sharesOf("g"), "t0=0 t1=0 t2=0")
}

func TestSubscribeOnlyEndsWithItsCoordinator(t *testing.T) {
	h := newHarness(t)
	h.shares.hold = true
	answer := h.subscribeOnly("t")
	h.expect("before", subscribed(answer), "waits")
	h.failover()
	h.expect("after", subscribed(answer), "refused")
}
