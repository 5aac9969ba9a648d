package conversation

import "github.com/twmb/franz-go/pkg/kmsg"

// consumerGroupExchanges are about groups of the consumer protocol (KIP-848).
func consumerGroupExchanges() []Exchange {
	var at place
	exchanges := newTopic("n", 2, &at)
	exchanges = append(exchanges, oddHeartbeatExchanges()...)
	exchanges = append(exchanges, twoConsumerExchanges(&at)...)
	return append(exchanges, staticConsumerExchanges(&at)...)
}

type heartbeatCase struct {
	name   string
	change func(*kmsg.ConsumerGroupHeartbeatRequest)
}

// consumer makes the exchanges of one member of a group.
type consumer struct {
	group, id string
	epoch     int32
}

// join is the heartbeat with which a member joins. It has every field.
func (c *consumer) join(name string, change func(*kmsg.ConsumerGroupHeartbeatRequest)) Exchange {
	return c.heartbeat(name, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.MemberEpoch, r.RebalanceTimeoutMillis = 0, 30_000
		r.SubscribedTopicNames, r.Topics = []string{"n"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if change != nil {
			change(r)
		}
	})
}

func (c *consumer) heartbeat(name string, change func(*kmsg.ConsumerGroupHeartbeatRequest)) Exchange {
	return keep(later(name, 1, kmsg.NewPtrConsumerGroupHeartbeatRequest(), func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.Group, r.MemberID, r.MemberEpoch, r.RebalanceTimeoutMillis = c.group, c.id, c.epoch, -1
		if change != nil {
			change(r)
		}
	}), func(r *kmsg.ConsumerGroupHeartbeatResponse) {
		if r.ErrorCode == 0 && r.MemberEpoch >= 0 {
			c.epoch = r.MemberEpoch
		}
	})
}

// owns is a heartbeat that says which partitions the member has.
func (c *consumer) owns(name string, at *place, partitions ...int32) Exchange {
	return c.heartbeat(name, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if len(partitions) > 0 {
			r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: at.id, Partitions: partitions})
		}
	})
}

func oddHeartbeatExchanges() []Exchange {
	type request = kmsg.ConsumerGroupHeartbeatRequest
	var exchanges []Exchange
	for _, c := range []heartbeatCase{
		{"no group", func(r *request) { r.Group = "" }},
		{"a blank group", func(r *request) { r.Group = " " }},
		{"no member", func(r *request) { r.MemberID = "" }},
		{"no time to rebalance", func(r *request) { r.RebalanceTimeoutMillis = -1 }},
		{"no topics", func(r *request) { r.SubscribedTopicNames = nil }},
		{"an empty list of topics", func(r *request) { r.SubscribedTopicNames = []string{} }},
		{"no partitions owned", func(r *request) { r.Topics = nil }},
		{"partitions owned from the start", func(r *request) {
			r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{Partitions: []int32{0}})
		}},
		{"an empty instance", func(r *request) { r.InstanceID = ptr("") }},
		{"an empty rack", func(r *request) { r.RackID = ptr("") }},
		{"an unknown assignor", func(r *request) { r.ServerAssignor = ptr("best") }},
		{"an empty assignor", func(r *request) { r.ServerAssignor = ptr("") }},
		{"epoch -3", func(r *request) { r.MemberEpoch = -3 }},
		{"epoch -2 without an instance", func(r *request) { r.MemberEpoch = -2 }},
		{"leave an unknown group", func(r *request) { r.MemberEpoch = -1 }},
		{"go on in an unknown group", func(r *request) { r.MemberEpoch = 4 }},
		{"a bad pattern", func(r *request) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, ptr("(") }},
		{"a missing topic", func(r *request) { r.SubscribedTopicNames = []string{"missing"} }},
		{"an impossible topic", func(r *request) { r.SubscribedTopicNames = []string{"a b"} }},
		{"the same topic twice", func(r *request) { r.SubscribedTopicNames = []string{"n", "n"} }},
		{"an empty pattern", func(r *request) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, ptr("") }},
	} {
		exchanges = append(exchanges, (&consumer{group: "odd " + c.name, id: "m"}).join(c.name, c.change))
	}
	return exchanges
}

func twoConsumerExchanges(at *place) []Exchange {
	a, b := &consumer{group: "two", id: "a"}, &consumer{group: "two", id: "b"}
	describe := func(name string, version int16, groups ...string) Exchange {
		return exchange(name, version, kmsg.NewPtrConsumerGroupDescribeRequest(),
			func(r *kmsg.ConsumerGroupDescribeRequest) { r.Groups = groups })
	}
	commit := func(name string, epoch int32) Exchange {
		return commitOffset(name, 9, "two", at, func(r *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitRequestTopicPartition) {
			r.MemberID, r.Generation, r.Topics[0].Topic = "a", a.epoch+epoch, "n"
		})
	}
	offsets := func(name, id string, epoch int32) Exchange {
		return later(name, 9, kmsg.NewPtrOffsetFetchRequest(), func(r *kmsg.OffsetFetchRequest) {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.MemberID, g.MemberEpoch = "two", &id, a.epoch+epoch
			g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: "n", Partitions: []int32{0}})
			r.Groups = append(r.Groups, g)
		})
	}
	return []Exchange{
		a.join("two: a joins", nil),
		a.heartbeat("two: a heartbeat", nil),
		a.owns("two: a has both", at, 0, 1),
		a.join("two: a joins again", nil),
		describe("two: one member", 1, "two"),
		b.join("two: b joins", nil),
		describe("two: two members", 0, "two", "unknown", ""),
		b.heartbeat("two: b waits", nil),
		a.heartbeat("two: a has to give one up", nil),
		a.owns("two: a gave up one", at, 0),
		b.owns("two: b gets it", at),
		b.owns("two: b has it", at, 1),
		describe("two: settled", 1, "two"),
		a.heartbeat("two: an epoch of the future", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch += 5 }),
		a.heartbeat("two: an old epoch", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch -= 2 }),
		a.heartbeat("two: somebody else", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "c" }),
		commit("two: commit", 0),
		commit("two: commit of an old epoch", -1),
		commit("two: commit of the future", 1),
		offsets("two: offsets", "a", 0),
		offsets("two: offsets of an old epoch", "a", -1),
		offsets("two: offsets of somebody else", "c", 0),
		(&member{group: "two"}).join("two: a classic member", 9, func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name, r.Protocols[1].Name = "x", "y" }),
		(&member{group: "two", id: "a", generation: 2}).heartbeat("two: a classic heartbeat", 4, nil),
		(&member{group: "two", id: "a", generation: 2}).sync("two: a classic sync", 5, nil),
		exchange("two: described as a classic group", 6, kmsg.NewPtrDescribeGroupsRequest(),
			func(r *kmsg.DescribeGroupsRequest) { r.Groups = []string{"two"} }),
		a.heartbeat("two: other topics", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = []string{"missing"} }),
		a.heartbeat("two: a pattern as well", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = ptr("n.*") }),
		a.heartbeat("two: a leaves", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 }),
		a.heartbeat("two: a leaves again", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 }),
		b.heartbeat("two: b is alone", nil),
		exchange("two: delete the group", 2, kmsg.NewPtrDeleteGroupsRequest(), func(r *kmsg.DeleteGroupsRequest) {
			r.Groups = []string{"two"}
		}),
		exchange("two: delete an offset in use", 0, kmsg.NewPtrOffsetDeleteRequest(),
			func(r *kmsg.OffsetDeleteRequest) {
				r.Group = "two"
				r.Topics = append(r.Topics, kmsg.OffsetDeleteRequestTopic{
					Topic: "n", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}},
				})
			}),
		b.heartbeat("two: b leaves", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 }),
		describe("two: empty", 1, "two"),
	}
}

func staticConsumerExchanges(at *place) []Exchange {
	i := ptr("i")
	instance := func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = i }
	first, second := &consumer{group: "still", id: "first"}, &consumer{group: "still", id: "second"}
	return []Exchange{
		first.join("static: join", instance),
		second.join("static: the instance is taken", instance),
		first.heartbeat("static: without the instance", nil),
		first.heartbeat("static: another instance", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = ptr("j") }),
		first.heartbeat("static: go for a while", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID, r.MemberEpoch = i, -2 }),
		first.heartbeat("static: heartbeat while away", instance),
		second.join("static: come back", instance),
		first.heartbeat("static: the one before is fenced", instance),
		second.heartbeat("static: heartbeat", instance),
		second.heartbeat("static: leave", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID, r.MemberEpoch = i, -1 }),
		second.owns("static: after leaving", at, 0),
	}
}
