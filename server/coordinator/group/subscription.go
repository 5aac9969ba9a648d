package group

// topicSet is a set of topic names.
type topicSet struct{ names map[string]bool }

func (s *topicSet) has(topic string) bool { return s.names[topic] }

// subscribedTopics returns the topics that the members subscribe to; nil if they are not known.
func (g *classicGroup) subscribedTopics() *topicSet {
	if !g.isConsumer() {
		return nil
	}
	set := &topicSet{names: map[string]bool{}}
	for _, m := range g.members {
		topics, err := parseSubscription(m.subscription(g.protocol))
		if err != nil {
			return nil
		}
		for _, t := range topics {
			set.names[t] = true
		}
	}
	return set
}

// offeredTopics is subscribedTopics during a rebalance, when no protocol is chosen. It returns the
// topics of all protocols that the members have last offered.
func (g *classicGroup) offeredTopics() *topicSet {
	set := &topicSet{names: map[string]bool{}}
	for _, m := range g.members {
		for _, p := range m.protocols {
			topics, err := parseSubscription(p.metadata)
			if err != nil {
				return nil
			}
			for _, t := range topics {
				set.names[t] = true
			}
		}
	}
	return set
}
