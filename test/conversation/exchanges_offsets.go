package conversation

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// offsetExchanges test the offsets of groups without members.
func offsetExchanges() []Exchange {
	var at place
	exchanges := newTopic("o", 2, &at)
	for version := int16(2); version <= 10; version++ {
		exchanges = append(exchanges, commitOffset("a commit", version, fmt.Sprintf("g%d", version), &at, nil))
	}
	for _, c := range oddCommits() {
		for _, version := range []int16{7, 10} {
			exchanges = append(exchanges, commitOffset(c.name, version, "some", &at, c.change))
		}
	}
	exchanges = append(exchanges, fetchOffsetExchanges(&at)...)
	return append(exchanges, deleteOffsetExchanges()...)
}

func commitOffset(
	name string, version int16, group string, at *place,
	change func(*kmsg.OffsetCommitRequest, *kmsg.OffsetCommitRequestTopicPartition),
) Exchange {
	return later(name, version, kmsg.NewPtrOffsetCommitRequest(), func(r *kmsg.OffsetCommitRequest) {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Offset, p.LeaderEpoch, p.Metadata = 5, 0, ptr("m")
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic, t.TopicID, t.Partitions = "o", at.id, append(t.Partitions, p)
		r.Group, r.Generation, r.Topics = group, -1, append(r.Topics, t)
		if change != nil {
			change(r, &r.Topics[0].Partitions[0])
		}
	})
}

type commitCase struct {
	name   string
	change func(*kmsg.OffsetCommitRequest, *kmsg.OffsetCommitRequestTopicPartition)
}

func oddCommits() []commitCase {
	type (
		request   = kmsg.OffsetCommitRequest
		partition = kmsg.OffsetCommitRequestTopicPartition
	)
	return []commitCase{
		{"no group", func(r *request, _ *partition) { r.Group = "" }},
		{"a generation without a member", func(r *request, _ *partition) { r.Generation = 3 }},
		{"a member that is not there", func(r *request, _ *partition) { r.MemberID, r.Generation = "nobody", 1 }},
		{"a member without a generation", func(r *request, _ *partition) { r.MemberID = "nobody" }},
		{"an instance that is not there", func(r *request, _ *partition) { r.InstanceID = ptr("nobody") }},
		{"offset 0", func(_ *request, p *partition) { p.Offset = 0 }},
		{"offset -1", func(_ *request, p *partition) { p.Offset = -1 }},
		{"offset -5", func(_ *request, p *partition) { p.Offset = -5 }},
		{"far beyond the end", func(_ *request, p *partition) { p.Offset = 1 << 60 }},
		{"epoch -1", func(_ *request, p *partition) { p.LeaderEpoch = -1 }},
		{"epoch -7", func(_ *request, p *partition) { p.LeaderEpoch = -7 }},
		{"an epoch of the future", func(_ *request, p *partition) { p.LeaderEpoch = 1 << 20 }},
		{"no metadata", func(_ *request, p *partition) { p.Metadata = nil }},
		{"empty metadata", func(_ *request, p *partition) { p.Metadata = ptr("") }},
		{"4096 bytes of metadata", func(_ *request, p *partition) { p.Partition, p.Metadata = 1, ptr(strings.Repeat("m", 4096)) }},
		{"4097 bytes of metadata", func(_ *request, p *partition) { p.Partition, p.Metadata = 1, ptr(strings.Repeat("m", 4097)) }},
		{"a missing partition", func(_ *request, p *partition) { p.Partition = 2 }},
		{"partition -1", func(_ *request, p *partition) { p.Partition = -1 }},
		{"a missing topic", func(r *request, _ *partition) { r.Topics[0].Topic, r.Topics[0].TopicID = "missing", [16]byte{9} }},
		{"no topics", func(r *request, _ *partition) { r.Topics = nil }},
		{"no partitions", func(r *request, _ *partition) { r.Topics[0].Partitions = nil }},
		{"one good, one missing partition", func(r *request, p *partition) {
			other := *p
			other.Partition = 7
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, other)
		}},
		{"the same partition twice", func(r *request, p *partition) {
			other := *p
			other.Offset = 6
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, other)
		}},
	}
}

func fetchOffsetExchanges(at *place) []Exchange {
	type groupTopic = kmsg.OffsetFetchRequestGroupTopic
	type group struct {
		name   string
		topics []groupTopic
	}
	fetch := func(name string, version int16, stable bool, groups ...group) Exchange {
		return later(name, version, kmsg.NewPtrOffsetFetchRequest(), func(r *kmsg.OffsetFetchRequest) {
			r.RequireStable = stable
			for _, asked := range groups {
				g := kmsg.NewOffsetFetchRequestGroup()
				g.Group, g.MemberEpoch = asked.name, -1
				r.Group = asked.name
				for _, t := range asked.topics {
					if t.Topic == "o" {
						t.TopicID = at.id
					}
					g.Topics = append(g.Topics, t)
					r.Topics = append(r.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
				}
				if asked.topics != nil && len(asked.topics) == 0 {
					g.Topics, r.Topics = []groupTopic{}, []kmsg.OffsetFetchRequestTopic{}
				}
				r.Groups = append(r.Groups, g)
			}
		})
	}
	o := func(partitions ...int32) groupTopic { return groupTopic{Topic: "o", Partitions: partitions} }
	// Answers are sorted as text, and this id has its place behind the ids that brokers choose.
	missing := groupTopic{Topic: "missing", TopicID: [16]byte{99, 99}, Partitions: []int32{0}}
	var exchanges []Exchange
	for version := int16(1); version <= 10; version++ {
		exchanges = append(exchanges,
			fetch("an offset", version, false, group{"some", []groupTopic{o(0, 1, 2)}}),
			fetch("an unknown group", version, false, group{"unknown", []groupTopic{o(0)}}))
		if version >= 2 {
			exchanges = append(exchanges, fetch("everything", version, false, group{"some", nil}))
		}
	}
	for _, version := range []int16{7, 9, 10} {
		exchanges = append(exchanges,
			fetch("stable offsets", version, true, group{"some", []groupTopic{o(0)}}),
			fetch("a missing topic", version, false, group{"some", []groupTopic{o(0), missing}}),
			fetch("no topics", version, false, group{"some", []groupTopic{}}),
			fetch("no partitions", version, false, group{"some", []groupTopic{o()}}),
			fetch("the same partition twice", version, false, group{"some", []groupTopic{o(0, 0)}}),
			fetch("no group", version, false, group{"", []groupTopic{o(0)}}))
	}
	return append(exchanges,
		fetch("three groups", 8, false, group{"some", nil}, group{"g2", []groupTopic{o(0)}}, group{"unknown", []groupTopic{o(1)}}),
		fetch("none", 8, false))
}

func deleteOffsetExchanges() []Exchange {
	del := func(name, group, topic string, partitions ...int32) Exchange {
		return exchange(name, 0, kmsg.NewPtrOffsetDeleteRequest(), func(r *kmsg.OffsetDeleteRequest) {
			r.Group = group
			t := kmsg.OffsetDeleteRequestTopic{Topic: topic}
			for _, p := range partitions {
				t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: p})
			}
			if topic != "" {
				r.Topics = append(r.Topics, t)
			}
		})
	}
	groups := func(name string, version int16, groups ...string) Exchange {
		return exchange(name, version, kmsg.NewPtrDeleteGroupsRequest(), func(r *kmsg.DeleteGroupsRequest) {
			r.Groups = groups
		})
	}
	return []Exchange{
		del("an offset that is not there", "g2", "o", 1),
		del("a missing partition", "g2", "o", 9),
		del("a missing topic", "g2", "missing", 0),
		del("no topics", "g2", ""),
		del("no partitions", "g2", "o"),
		del("an unknown group", "unknown", "o", 0),
		del("no group", "", "o", 0),
		del("the same partition twice", "g3", "o", 0, 0),
		del("the last offset of a group", "g2", "o", 0),
		del("the group is gone with its last offset", "g2", "o", 0),
		groups("a group", 0, "g4"),
		groups("a group, an unknown one and none", 2, "g5", "unknown", ""),
		groups("the same group twice", 2, "g6", "g6"),
		groups("no groups", 2),
		groups("an unknown group and none", 3, "unknown", ""),
	}
}
