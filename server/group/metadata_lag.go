package group

import "slices"

// metadataLags reports whether this node's metadata is older than that of an earlier leader, as it
// can be after a restart. A topic that seems deleted may then be a new one.
func (l *Leader) metadataLags() bool { return l.env.Topics().Version() < l.state.metadata }

// isDeleted reports whether a topic that a group has used is certain to be gone.
func (l *Leader) isDeleted(topic topicID) bool {
	return !l.knows(topic) && !l.metadataLags()
}

func (l *Leader) knows(topic topicID) bool {
	_, _, ok := l.env.Topics().ByID(topic)
	return ok
}

// awaitsMetadata reports whether a group has offsets in a topic that this node may not know yet. An
// answer without them would tell the client that the group has none.
func (l *Leader) awaitsMetadata(group string) bool {
	if !l.metadataLags() {
		return false
	}
	if g := l.shares[group]; g != nil {
		return slices.ContainsFunc(g.topics(), func(topic topicID) bool { return !l.knows(topic) })
	}
	s := l.state.groups[group]
	return s != nil && len(s.orphans(group, l.env.Topics())) > 0
}
