package conversation

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupExchanges test groups of the classic protocol with one member. With a second member, one
// would have to wait for the other.
func groupExchanges() []Exchange {
	var at place
	exchanges := newTopic("c", 2, &at)
	for version := int16(0); version <= 9; version++ {
		exchanges = append(exchanges, lifeOfMember(version, &at)...)
	}
	exchanges = append(exchanges, oddJoinExchanges()...)
	exchanges = append(exchanges, staticMemberExchanges()...)
	return append(exchanges, describeGroupExchanges()...)
}

// member makes the exchanges of one member of a group.
type member struct {
	group      string
	id         string
	generation int32
	instance   *string
}

func (m *member) join(name string, version int16, change func(*kmsg.JoinGroupRequest)) Exchange {
	return keep(later(name, version, kmsg.NewPtrJoinGroupRequest(), func(r *kmsg.JoinGroupRequest) {
		r.Group, r.MemberID, r.InstanceID, r.ProtocolType = m.group, m.id, m.instance, "consumer"
		r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 30_000, 30_000
		r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte("one")}, {Name: "sticky", Metadata: []byte("two")}}
		if change != nil {
			change(r)
		}
	}), func(r *kmsg.JoinGroupResponse) {
		if r.MemberID != "" {
			m.id = r.MemberID
		}
		if r.ErrorCode == 0 {
			m.generation = r.Generation
		}
	})
}

func (m *member) sync(name string, version int16, change func(*kmsg.SyncGroupRequest)) Exchange {
	return later(name, version, kmsg.NewPtrSyncGroupRequest(), func(r *kmsg.SyncGroupRequest) {
		r.Group, r.MemberID, r.Generation, r.InstanceID = m.group, m.id, m.generation, m.instance
		r.ProtocolType, r.Protocol = ptr("consumer"), ptr("range")
		r.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: m.id, MemberAssignment: []byte("yours")}}
		if change != nil {
			change(r)
		}
	})
}

func (m *member) heartbeat(name string, version int16, change func(*kmsg.HeartbeatRequest)) Exchange {
	return later(name, version, kmsg.NewPtrHeartbeatRequest(), func(r *kmsg.HeartbeatRequest) {
		r.Group, r.MemberID, r.Generation, r.InstanceID = m.group, m.id, m.generation, m.instance
		if change != nil {
			change(r)
		}
	})
}

func (m *member) leave(name string, version int16, change func(*kmsg.LeaveGroupRequest)) Exchange {
	return later(name, version, kmsg.NewPtrLeaveGroupRequest(), func(r *kmsg.LeaveGroupRequest) {
		r.Group, r.MemberID = m.group, m.id
		r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.instance}}
		if change != nil {
			change(r)
		}
	})
}

// lifeOfMember runs the same exchanges in every version of the requests.
func lifeOfMember(version int16, at *place) []Exchange {
	m := &member{group: fmt.Sprintf("life%d", version)}
	exchanges := []Exchange{m.join("join", version, nil)}
	if version >= 4 {
		exchanges = append(exchanges, m.join("join with the id that was given", version, nil))
	}
	commit := func(r *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitRequestTopicPartition) {
		r.MemberID, r.Generation, r.Topics[0].Topic = m.id, m.generation, "c"
	}
	return append(exchanges,
		m.heartbeat("heartbeat before the assignment", min(version, 4), nil),
		m.sync("sync", min(version, 5), nil),
		m.sync("sync again", min(version, 5), nil),
		m.heartbeat("heartbeat", min(version, 4), nil),
		commitOffset("commit of a member", max(version, 2), m.group, at, commit),
		m.join("join again", version, nil),
		m.leave("leave", min(version, 5), nil),
		m.leave("leave again", min(version, 5), nil),
		m.heartbeat("heartbeat of nobody", min(version, 4), nil),
	)
}

func oddJoinExchanges() []Exchange {
	var exchanges []Exchange
	for _, c := range []struct {
		name   string
		change func(*kmsg.JoinGroupRequest)
	}{
		{"no group", func(r *kmsg.JoinGroupRequest) { r.Group = "" }},
		{"too short a session", func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 5999 }},
		{"too long a session", func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 1_800_001 }},
		{"no protocols", func(r *kmsg.JoinGroupRequest) { r.Protocols = nil }},
		{"no type of protocol", func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "" }},
		{"a member that is not there", func(r *kmsg.JoinGroupRequest) { r.MemberID = "nobody" }},
	} {
		for _, version := range []int16{3, 5, 9} {
			exchanges = append(exchanges, (&member{group: "odd"}).join(c.name, version, c.change))
		}
	}
	m := &member{group: "strict"}
	return append(exchanges,
		m.join("strict: join", 3, nil),
		m.sync("strict: a wrong generation", 5, func(r *kmsg.SyncGroupRequest) { r.Generation++ }),
		m.sync("strict: a wrong member", 5, func(r *kmsg.SyncGroupRequest) { r.MemberID = "nobody" }),
		m.sync("strict: a wrong type of protocol", 5, func(r *kmsg.SyncGroupRequest) { r.ProtocolType = ptr("connect") }),
		m.sync("strict: a wrong protocol", 5, func(r *kmsg.SyncGroupRequest) { r.Protocol = ptr("sticky") }),
		m.sync("strict: no protocol", 5, func(r *kmsg.SyncGroupRequest) { r.ProtocolType, r.Protocol = nil, nil }),
		m.sync("strict: no group", 3, func(r *kmsg.SyncGroupRequest) { r.Group = "" }),
		m.sync("strict: an unknown group", 3, func(r *kmsg.SyncGroupRequest) { r.Group = "unknown" }),
		m.sync("strict: nothing for the member", 3, func(r *kmsg.SyncGroupRequest) { r.GroupAssignment = nil }),
		m.heartbeat("strict: heartbeat of a wrong generation", 4, func(r *kmsg.HeartbeatRequest) { r.Generation-- }),
		m.heartbeat("strict: heartbeat without a member", 4, func(r *kmsg.HeartbeatRequest) { r.MemberID = "" }),
		m.heartbeat("strict: heartbeat without a group", 4, func(r *kmsg.HeartbeatRequest) { r.Group = "" }),
		m.heartbeat("strict: heartbeat in an unknown group", 4, func(r *kmsg.HeartbeatRequest) { r.Group = "unknown" }),
		(&member{group: "strict"}).join("strict: another type of protocol", 3, func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" }),
		(&member{group: "strict"}).join("strict: other protocols", 3, func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name, r.Protocols[1].Name = "x", "y" }),
		m.leave("strict: somebody else leaves", 5, func(r *kmsg.LeaveGroupRequest) { r.Members[0].MemberID = "nobody" }),
		m.leave("strict: nobody leaves", 5, func(r *kmsg.LeaveGroupRequest) { r.Members = nil }),
		m.leave("strict: two leave, one is not there", 5, func(r *kmsg.LeaveGroupRequest) {
			r.Members = append(r.Members, kmsg.LeaveGroupRequestMember{MemberID: "nobody"})
		}),
		m.leave("strict: leave without a group", 5, func(r *kmsg.LeaveGroupRequest) { r.Group = "" }),
		m.leave("strict: leave an unknown group", 5, func(r *kmsg.LeaveGroupRequest) { r.Group = "unknown" }),
	)
}

// staticMemberExchanges are about members that come back under their instance id (KIP-345).
func staticMemberExchanges() []Exchange {
	first := &member{group: "static", instance: ptr("i")}
	second := &member{group: "static", instance: ptr("i")}
	return []Exchange{
		first.join("static: join", 5, nil),
		first.sync("static: sync", 5, nil),
		first.join("static: join again", 5, nil),
		first.sync("static: sync again", 5, nil),
		second.join("static: come back", 9, nil),
		second.sync("static: what it had", 5, nil),
		first.heartbeat("static: the one before is fenced", 4, nil),
		first.sync("static: the one before syncs", 5, nil),
		first.join("static: the one before joins", 5, nil),
		second.heartbeat("static: heartbeat", 4, nil),
		second.heartbeat("static: heartbeat of another instance", 4, func(r *kmsg.HeartbeatRequest) { r.InstanceID = ptr("j") }),
		second.leave("static: another instance leaves", 5, func(r *kmsg.LeaveGroupRequest) { r.Members[0].InstanceID = ptr("j") }),
		second.leave("static: leave by instance alone", 5, func(r *kmsg.LeaveGroupRequest) { r.Members[0].MemberID = "" }),
		second.heartbeat("static: heartbeat after leaving", 4, nil),
	}
}

func describeGroupExchanges() []Exchange {
	m := &member{group: "seen"}
	describe := func(name string, version int16, groups ...string) Exchange {
		return exchange(name, version, kmsg.NewPtrDescribeGroupsRequest(), func(r *kmsg.DescribeGroupsRequest) {
			r.Groups = groups
		})
	}
	list := func(name string, version int16, states, types []string) Exchange {
		return exchange(name, version, kmsg.NewPtrListGroupsRequest(), func(r *kmsg.ListGroupsRequest) {
			r.StatesFilter, r.TypesFilter = states, types
		})
	}
	del := exchange("seen: delete a group with members", 2, kmsg.NewPtrDeleteGroupsRequest(),
		func(r *kmsg.DeleteGroupsRequest) { r.Groups = []string{"seen"} })
	exchanges := []Exchange{
		m.join("seen: join", 3, nil), describe("seen: before the assignment", 5, "seen"),
		m.sync("seen: sync", 3, nil), del,
	}
	for version := int16(0); version <= 6; version++ {
		exchanges = append(exchanges, describe("seen: stable", version, "seen"),
			describe("seen: unknown and none", version, "unknown", ""))
	}
	for version := int16(0); version <= 5; version++ {
		exchanges = append(exchanges, list("seen: list", version, nil, nil))
	}
	for _, filter := range []string{"Stable", "stable", "Empty", "Dead", "Nonsense", ""} {
		exchanges = append(exchanges, list(fmt.Sprintf("seen: list state %q", filter), 5, []string{filter}, nil))
	}
	for _, filter := range []string{"Classic", "classic", "consumer", "nonsense", ""} {
		exchanges = append(exchanges, list(fmt.Sprintf("seen: list type %q", filter), 5, nil, []string{filter}))
	}
	return exchanges
}
