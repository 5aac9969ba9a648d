package group

// Holds says whether a group holds a topic. A share group does if a member subscribes to the topic
// or it has share partitions there. Any other group does if it has offsets in the topic.
func (l *Leader) Holds(group, topic string) bool {
	if g := l.shares[group]; g != nil {
		id, _, exists := l.env.Topics().ByName(topic)
		for _, partitions := range g.partitions {
			if exists && len(partitions[id]) > 0 {
				return true
			}
		}
		return g.reads(topic)
	}
	s := l.state.groups[group]
	return s != nil && len(s.offsets[topic])+len(s.pending[topic]) > 0
}

// EachHold calls visit for every existing topic in which a group has share partitions (shared is
// set) or committed offsets. visit must be quick, because no request is answered meanwhile.
func (l *Leader) EachHold(visit func(group, topic string, shared bool)) {
	topics := l.env.Topics()
	for group, g := range l.shares {
		for _, id := range g.topics() {
			if name, _, exists := topics.ByID(id); exists {
				visit(group, name, true)
			}
		}
	}
	for group, s := range l.state.groups {
		for topic := range s.offsets {
			visit(group, topic, false)
		}
	}
}
