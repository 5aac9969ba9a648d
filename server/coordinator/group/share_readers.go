package group

import (
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	kafka "balsa/protocol"
	"balsa/protocol/tagged"
)

// indexReader updates s.readers after a group's share partitions in some topics have changed.
func (s *State) indexReader(group string, topics assignment) {
	var share *shareState
	if g := s.groups[group]; g != nil {
		share = g.share
	}
	for topic := range topics {
		switch {
		case share == nil || len(share.partitions[shareInitialized][topic]) == 0:
			if delete(s.readers[topic], group); len(s.readers[topic]) == 0 {
				delete(s.readers, topic)
			}
		case s.readers[topic] == nil:
			s.readers[topic] = map[string]struct{}{group: {}}
		default:
			s.readers[topic][group] = struct{}{}
		}
	}
}

// askedReaders returns the share groups that read the topics of a request's tagged.Readers. ok is
// false if the request asks for all groups, or if this node may not know the topics yet. The client then
// describes all groups, and waits if one of them reads an unknown topic.
func (l *Leader) askedReaders(req *kmsg.ListGroupsRequest) (groups map[string]*shareGroup, ok bool) {
	if !kafka.HasTag(&req.UnknownTags, tagged.Readers) || l.metadataLags() {
		return nil, false
	}
	topics, names := l.env.Topics(), map[string]struct{}{}
	for name := range strings.FieldsSeq(string(kafka.BytesTag(&req.UnknownTags, tagged.Readers))) {
		if id, _, exists := topics.ByName(name); exists {
			maps.Copy(names, l.state.readers[id])
		}
	}
	groups = map[string]*shareGroup{}
	for name := range names {
		if g := l.shares[name]; g != nil {
			groups[name] = g
		}
	}
	return groups, true
}
