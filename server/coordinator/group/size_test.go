package group

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestMetadataLimits: the metadata of a member and of a whole group is limited.
func TestMetadataLimits(t *testing.T) {
	protocols := func(n, size int) (ps []kmsg.JoinGroupRequestProtocol) {
		for i := range n {
			ps = append(ps, kmsg.JoinGroupRequestProtocol{Name: string(rune('a' + i)), Metadata: make([]byte, size-1)})
		}
		return ps
	}
	h := newHarness(t)
	h.config.MaxProtocols, h.config.MaxMemberBytes, h.config.MaxGroupBytes = 3, 1000, 1900
	h.lead()
	for _, test := range []struct {
		name      string
		group     string
		protocols []kmsg.JoinGroupRequestProtocol
		want      string
	}{
		{"as many protocols as may be", "g", protocols(3, 300), "parked"},
		{"one too many", "g", protocols(4, 200), "INVALID_REQUEST"},
		{"as much metadata as may be", "g", protocols(1, 1000), "parked"},
		{"a byte too many", "g", protocols(1, 1001), "INVALID_REQUEST"},
		{"the group is full", "g", protocols(1, 1), "GROUP_MAX_SIZE_REACHED"},
		{"another group is not", "h", protocols(1, 1000), "parked"},
	} {
		join := kmsg.NewPtrJoinGroupRequest()
		join.Version, join.Group, join.SessionTimeoutMillis, join.ProtocolType = 3, test.group, 10_000, "other"
		join.Protocols = test.protocols
		got := "parked"
		if resp, ok := (*h.send("c", join)).(*kmsg.JoinGroupResponse); ok {
			got = errorName(resp.ErrorCode)
		}
		h.expect(test.name, got, test.want)
	}
}

func TestSubscriptionLimits(t *testing.T) {
	h := newHarness(t)
	h.config.MaxMemberBytes, h.config.MaxGroupBytes = 2000, 3000
	h.lead()
	names := func(size int) []string { return []string{strings.Repeat("x", size-stringBytes)} }
	for _, test := range []struct {
		name, member string
		size         int
		want         string
	}{
		{"too much for one", "a", 2001, "INVALID_REQUEST"},
		{"as much as may be", "a", 2000, "ok"},
		{"too much for the group", "b", 1001, "GROUP_MAX_SIZE_REACHED"},
		{"the rest", "b", 1000, "ok"},
		{"the same again", "a", 2000, "ok"},
	} {
		consumer := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		consumer.Version, consumer.Group, consumer.MemberID = 1, "g", test.member
		consumer.RebalanceTimeoutMillis, consumer.SubscribedTopicNames = 10_000, names(test.size)
		consumer.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		h.expect("consumer group: "+test.name, errorName((*h.send("c", consumer)).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode), test.want)
		share := kmsg.NewPtrShareGroupHeartbeatRequest()
		share.Version, share.GroupID, share.MemberID, share.SubscribedTopicNames = 1, "s", test.member, names(test.size)
		h.expect("share group: "+test.name, errorName((*h.send("c", share)).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode), test.want)
	}
}

// TestLongReason: a client's long reason is cut off in the log.
func TestLongReason(t *testing.T) {
	var logged bytes.Buffer
	h := newHarness(t)
	h.leader.env.Logger = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))
	reason := strings.Repeat("r", 30_000)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group, join.SessionTimeoutMillis, join.ProtocolType = 8, "g", 10_000, "other"
	join.Protocols, join.Reason, join.InstanceID = []kmsg.JoinGroupRequestProtocol{{Name: "p"}}, &reason, text("i")
	h.send("c", join)
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Version, leave.Group = 5, "g"
	leave.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: text("i"), Reason: &reason}}
	h.send("c", leave)
	if got := strings.Count(logged.String(), "r"); !strings.Contains(logged.String(), "member left") || got > 1000 {
		t.Errorf("%d letters are logged: %.2000s", got, logged.String())
	}
}

func TestListFilters(t *testing.T) {
	h := newHarness(t)
	h.send("c", newCommit("g", 0, 1))
	for _, test := range []struct {
		states, types []string
		want          int
	}{{nil, nil, 1}, {[]string{"Dead", "EMPTY"}, nil, 1}, {[]string{"Dead"}, nil, 0}, {nil, []string{"Classic"}, 1}, {nil, []string{"share"}, 0}} {
		req := kmsg.NewPtrListGroupsRequest()
		req.Version, req.StatesFilter, req.TypesFilter = 5, test.states, test.types
		if got := len((*h.send("c", req)).(*kmsg.ListGroupsResponse).Groups); got != test.want {
			t.Errorf("states %v, types %v: %d groups, want %d", test.states, test.types, got, test.want)
		}
	}
}
