package group

import (
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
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

// A log may have any number of offsets.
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

// Members join while their topic is small. Then it grows, and no request says so.
func TestAssignmentsThatGrowHaveALimit(t *testing.T) {
	for name, member := range map[string]func(h *harness, group string) (beat func() string){
		"consumer": func(h *harness, group string) func() string {
			c := h.consumer("m")
			c.group, c.regex = group, text("t")
			return c.beat
		},
		"share": func(h *harness, group string) func() string {
			c := h.sharer("m", "t")
			c.group = group
			return c.beat
		},
		"streams": func(h *harness, group string) func() string {
			c := h.streams("m", "p")
			c.topology.Subtopologies = []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"t"}},
			}
			return func() string {
				req := c.request()
				req.Group = group
				return c.take(req, (*h.send("m", req)).(*kmsg.StreamsGroupHeartbeatResponse))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			h.limit()
			var beats []func() string
			for i := range 60 {
				beats = append(beats, member(h, fmt.Sprint("a-", i)))
				h.expect("a join", beats[i](), "ok")
			}
			other := member(h, "b-0")
			h.expect("a join", other(), "ok")
			h.advance(10 * time.Second) // the initial rebalance delay of streams groups
			resize := func(partitions int32) {
				h.topics.partitions["t"] = partitions
				h.topics.version++
			}
			resize(80)
			answers := map[string]int{}
			for _, beat := range beats {
				answers[beat()]++
			}
			if answers["ok"] == 0 || answers["GROUP_MAX_SIZE_REACHED"] == 0 || len(answers) != 2 {
				t.Errorf("after the topic has grown: %v", answers)
			}
			h.expect("a group that has its partitions", beats[0](), "ok")
			h.topics.remove("t")
			h.expect("after the topic was deleted", beats[len(beats)-1](), "ok")
			h.topics.create("t", 20)
			h.expect("another user", other(), "ok")
		})
	}
}

func TestRefusedSubscriptionDoesNotStopTheGroup(t *testing.T) {
	for name, before := range map[string]func(greedy, other *consumer){
		"a new member":     func(_, _ *consumer) {},
		"a running member": func(greedy, other *consumer) { converge(greedy, other) },
		"a static member that returns": func(greedy, other *consumer) {
			greedy.instance = text("static")
			converge(greedy, other)
			greedy.leave(staticLeftEpoch)
		},
	} {
		h := newHarness(t)
		h.topics.create("wide", 10_000)
		h.limit()
		other, greedy := h.consumer("other", "t"), h.consumer("greedy", "t")
		converge(other)
		before(greedy, other)
		greedy.topics, greedy.full = []string{"wide"}, true
		h.expect(name, greedy.beat(), "GROUP_MAX_SIZE_REACHED")
		for range 3 { // until its session has ended
			h.expect("beside "+name, other.beat(), "ok")
			h.advance(30 * time.Second)
		}
		converge(other)
		h.expect("after "+name, other.has(), "t0 t1 t2")
	}
}

// A log may have assignments of any size.
func TestAssignmentBeyondTheLimit(t *testing.T) {
	h := newHarness(t)
	h.topics.create("wide", 14_000)
	staying, leaving := h.consumer("staying", "wide"), h.consumer("leaving", "wide")
	converge(staying, leaving)
	h.limit()
	leaving.leave(leftEpoch)
	h.expect("after a member has left", staying.beat(), "ok")
	staying.leave(leftEpoch)
	h.advance(time.Minute)
	h.expect("after the group was empty", staying.beat(), "GROUP_MAX_SIZE_REACHED")
}

func TestEmptyGroupKeepsNoMatches(t *testing.T) {
	h := newHarness(t)
	c := h.consumer("c")
	c.regex = text("t|u")
	converge(c)
	c.leave(leftEpoch)
	if matches := h.leader.consumers["g"].topics.matches; len(matches) > 0 {
		t.Errorf("the group keeps %v", matches)
	}
}

func TestDifferentPatternsHaveALimit(t *testing.T) {
	h := newHarness(t)
	h.limit() // two
	member := func(name, pattern string, topics ...string) *consumer {
		c := h.consumer(name, topics...)
		c.regex = &pattern
		return c
	}
	first, second := member("1", "t"), member("2", "u")
	converge(first, second)
	h.expect("a third pattern", member("3", "t|u").beat(), "GROUP_MAX_SIZE_REACHED")
	h.expect("a known pattern with other names", member("4", "t", "u").beat(), "GROUP_MAX_SIZE_REACHED")
	h.expect("a known pattern", member("5", "t").beat(), "ok")
	h.expect("no pattern", h.consumer("6", "u").beat(), "ok")
	second.regex, second.full = text("u.*"), true
	h.expect("a pattern in place of another", second.beat(), "ok")
}

// An assignment must not take memory for each pair of a member and a topic.
func TestManyMembersWithOnePattern(t *testing.T) {
	const members, topics = 2000, 2000
	h := newHarness(t)
	g := h.leader.newConsumerGroup("g", newConsumerState())
	for i := range members {
		id := fmt.Sprint(i)
		g.members[id] = &consumerMember{memberSubscription: memberSubscription{id: id, regex: "x.*"}}
	}
	for i := range topics {
		h.topics.create(fmt.Sprint("x", i), 1)
	}
	for _, name := range []string{assignorUniform, assignorRange} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		in, _ := g.assignorInput(h.topics, h.now)
		assigned := 0
		for _, target := range assignorNamed(name)(in) {
			assigned += target.count()
		}
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; assigned != topics || used > 4*members*topics {
			t.Errorf("%s: %d partitions assigned with %d bytes", name, assigned, used)
		}
	}
}
