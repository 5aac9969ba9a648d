package group

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/bounds"
)

// limit gives the shard a hundredth of its limits. The users a and b have their own prefixes.
func (h *harness) limit() {
	userOf := func(_ bounds.Resource, name string) string { return name[:1] }
	h.bounds = bounds.New(bounds.Config{
		Percent: 1, UserOf: userOf, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	h.lead()
}

func (h *harness) commitWithMetadata(group string, bytes int) int16 {
	req := newCommit(group, 0, 1)
	req.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", bytes))
	return (*h.send("c", req)).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// joinWith returns the code of a classic join; 0 if it waits for the rebalance.
func (h *harness) joinWith(group string, bytes int) int16 {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group, join.SessionTimeoutMillis, join.ProtocolType = 3, group, 10_000, "other"
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "p", Metadata: make([]byte, bytes)}}
	if resp, ok := (*h.send("c", join)).(*kmsg.JoinGroupResponse); ok {
		return resp.ErrorCode
	}
	return 0
}

func TestOneUserLeavesRoomInAShard(t *testing.T) {
	names := []string{strings.Repeat("x", 4000)}
	for _, test := range []struct {
		name string
		add  func(h *harness, group string) int16
		want *kerr.Error
	}{
		{"offsets", func(h *harness, id string) int16 { return h.commitWithMetadata(id, 4000) }, kerr.PolicyViolation},
		{"classic", func(h *harness, group string) int16 { return h.joinWith(group, 4000) }, kerr.GroupMaxSizeReached},
		{"consumer", func(h *harness, group string) int16 {
			req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			req.Version, req.Group, req.MemberID = 1, group, "m"
			req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 10_000, names
			req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			return (*h.send("c", req)).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
		}, kerr.GroupMaxSizeReached},
		{"share", func(h *harness, group string) int16 {
			req := kmsg.NewPtrShareGroupHeartbeatRequest()
			req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, group, "m", []string{"t"}
			resp := (*h.send("c", req)).(*kmsg.ShareGroupHeartbeatResponse)
			if resp.ErrorCode != 0 && !strings.Contains(*resp.ErrorMessage, bounds.Members.String()) {
				t.Errorf("the refusal is %q", *resp.ErrorMessage)
			}
			return resp.ErrorCode
		}, kerr.GroupMaxSizeReached},
	} {
		h := newHarness(t)
		h.limit()
		n, code := 0, int16(0)
		for ; code == 0 && n < 300; n++ {
			code = test.add(h, fmt.Sprint("a-", n))
		}
		if n < 30 || code != test.want.Code {
			t.Errorf("%s: %s after %d groups", test.name, errorName(code), n)
		}
		if code := test.add(h, "b-0"); code != 0 {
			t.Errorf("%s: another user gets %s", test.name, errorName(code))
		}
	}
}

// Earlier releases stored any number of offsets.
func TestOffsetsBeyondTheLimit(t *testing.T) {
	h := newHarness(t)
	for i := range 100 {
		h.commitWithMetadata(fmt.Sprint("a-", i), 4000)
	}
	h.limit()
	h.expect("a new group", errorName(h.commitWithMetadata("a-new", 0)), "POLICY_VIOLATION")
	ok := errorName(0)
	h.expect("a commit", errorName(h.commitWithMetadata("a-0", 4000)), ok)
	h.expect("a join", errorName(h.joinWith("a-0", 100)), ok)
	h.expect("another user", errorName(h.commitWithMetadata("b-0", 4000)), ok)
	for i := 1; i < 100; i++ {
		h.send("c", &kmsg.DeleteGroupsRequest{Groups: []string{fmt.Sprint("a-", i)}})
	}
	h.advance(time.Second)
	h.expect("after deletions", errorName(h.commitWithMetadata("a-new", 0)), ok)
}
