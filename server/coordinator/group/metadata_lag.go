package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// metadataLags reports whether this node's metadata is older than that of an earlier leader, as it
// can be after a restart. A topic that seems deleted may then be a new one.
func (l *Leader) metadataLags() bool { return l.env.Topics().Version() < l.state.metadata }

// isDeleted reports whether a topic that a group has used is certain to be gone.
func (l *Leader) isDeleted(topic topicID) bool {
	if l.metadataLags() { // first, because the node may catch up at any moment
		return false
	}
	_, _, exists := l.env.Topics().ByID(topic)
	return !exists
}

// knowsDeleted reports whether a topic that the metadata lacks was deleted. Otherwise the metadata may be
// an older copy, and the groups must keep their state until the right one is back.
func (l *Leader) knowsDeleted(topic [16]byte) bool {
	return l.env.Deleted == nil || topic == [16]byte{} || l.env.Deleted(topic)
}

// awaitsMetadata reports whether a group has offsets in partitions that this node may not know yet.
// An answer without them would tell the client that the group has none.
func (l *Leader) awaitsMetadata(group string) bool {
	if !l.metadataLags() {
		return false
	}
	if g := l.shares[group]; g != nil {
		return g.hasUnknownPartitions(l.env.Topics())
	}
	s := l.state.groups[group]
	return s != nil && len(s.orphans(group, l.env.Topics(), func([16]byte) bool { return true })) > 0
}

func (g *shareGroup) hasUnknownPartitions(topics Topics) bool {
	for _, a := range g.partitions {
		for topic, partitions := range a {
			_, known, _ := topics.ByID(topic)
			if slices.ContainsFunc(partitions, func(p int32) bool { return p >= known }) {
				return true
			}
		}
	}
	return false
}

// refuseForMetadata tells a client to try again when this node has caught up.
func refuseForMetadata() *refusal {
	return refuse(kerr.CoordinatorLoadInProgress, "The coordinator does not have the latest metadata yet.")
}
