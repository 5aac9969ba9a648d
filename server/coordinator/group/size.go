package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The metadata of members stays in memory while they are in their group, and the leader of a
// classic group gets all of it in one response. So it is limited for each member and for each
// group. For all groups of a shard see tallies.

// protocolsSize returns the size of the protocols in a JoinGroup, in bytes.
func protocolsSize(requested []kmsg.JoinGroupRequestProtocol) (n int) {
	for i := range requested {
		n += len(requested[i].Name) + len(requested[i].Metadata)
	}
	return n
}

func storedSize(protocols []protocol) (n int) {
	for i := range protocols {
		n += len(protocols[i].name) + len(protocols[i].metadata)
	}
	return n
}

// stringBytes is the memory that a string takes besides its bytes.
const stringBytes = 16

func namesSize(names []string) (n int) {
	for _, name := range names {
		n += len(name) + stringBytes
	}
	return n
}

// size returns the size of the members' metadata in bytes, without that of one member.
func (g *classicGroup) size(without string) (n int) {
	for _, m := range g.members {
		if m.id != without {
			n += m.size()
		}
	}
	return n
}

func (m *member) size() int { return storedSize(m.protocols) }

func (g *consumerGroup) size(without string) (n int) {
	for id, m := range g.members {
		if id != without {
			n += m.size()
		}
	}
	return n
}

func (m *consumerMember) size() int {
	n := len(m.regex) + namesSize(m.topics)
	if m.classic != nil {
		n += storedSize(m.classic.protocols)
	}
	return n
}

func (g *shareGroup) size(without string) (n int) {
	for id, m := range g.members {
		if id != without {
			n += namesSize(m.topics)
		}
	}
	return n
}

func (g *streamsGroup) size(without string) (n int) {
	for id, m := range g.members {
		if id != without {
			n += m.size()
		}
	}
	return n
}

func (m *streamsMember) size() (n int) {
	for key, value := range m.tags {
		n += len(key) + len(value) + 2*stringBytes
	}
	return n
}

func tagsSize(tags []kmsg.StreamsGroupHeartbeatRequestClientTag) (n int) {
	for i := range tags {
		n += len(tags[i].Key) + len(tags[i].Value) + 2*stringBytes
	}
	return n
}

// topologySize returns the size of the names and configs in a topology, in bytes.
func topologySize(t *kmsg.StreamsGroupHeartbeatRequestTopology) (n int) {
	if t == nil {
		return 0
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		n += len(s.SubtopologyID) + namesSize(s.SourceTopics) + namesSize(s.RepartitionSinkTopics)
		for _, topics := range [][]kmsg.TopicInfo{s.StateChangelogTopics, s.RepartitionSourceTopics} {
			for j := range topics {
				n += len(topics[j].Topic) + stringBytes
				for _, config := range topics[j].Configs {
					n += len(config.Key) + len(config.Value) + 2*stringBytes
				}
			}
		}
	}
	return n
}
