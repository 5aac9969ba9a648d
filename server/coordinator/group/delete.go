package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteGroup answers DeleteGroups for one group, req.Groups[0].
func (l *Leader) deleteGroup(req *kmsg.DeleteGroupsRequest, reply Reply) {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	rg := kmsg.NewDeleteGroupsResponseGroup()
	rg.Group = req.Groups[0]
	done := func(err *kerr.Error) {
		rg.ErrorCode = code(err)
		resp.Groups = append(resp.Groups, rg)
		reply(resp)
	}
	consumers, application, g := l.consumers[rg.Group], l.streams[rg.Group], l.findClassic(rg.Group)
	switch {
	case l.shares[rg.Group] != nil:
		l.deleteShareGroup(rg.Group, done)
	case consumers == nil && application == nil && g == nil:
		done(kerr.GroupIDNotFound)
	case consumers != nil && len(consumers.members) > 0, application != nil && len(application.members) > 0, g != nil && g.state != stateEmpty:
		done(kerr.NonEmptyGroup)
	default:
		l.removeGroup(rg.Group, func(_ time.Time, err *kerr.Error) { done(err) })
	}
}

// removeGroup deletes an empty group. For the Leader it no longer exists at once, although State
// still has it. Its offsets are deleted by records of their own, which readers of the offsets topic
// need.
func (l *Leader) removeGroup(id string, done func(now time.Time, err *kerr.Error)) {
	if g := l.consumers[id]; g != nil {
		l.dropConsumerGroup(g)
	}
	if g := l.classics[id]; g != nil {
		l.dropClassicGroup(g)
	}
	if g := l.shares[id]; g != nil {
		l.dropShareGroup(g)
	}
	if g := l.streams[id]; g != nil {
		l.dropStreamsGroup(g)
	}
	count(l.deleting, id, 1)
	var records []record
	if s := l.state.groups[id]; s != nil {
		for topic, partitions := range sorted(s.offsets) {
			for partition := range sorted(partitions) {
				records = append(records, offsetDeleted{id, topic, partition})
			}
		}
	}
	l.write(id, append(records, groupDeleted{id}), false, func(now time.Time, err *kerr.Error) {
		count(l.deleting, id, -1)
		done(now, err)
	})
}

func (l *Leader) deleteOffsets(now time.Time, req *kmsg.OffsetDeleteRequest, reply Reply) {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	subscribed, err := l.validateOffsetDelete(now, req.Group)
	if err != nil {
		resp.ErrorCode = err.Code
		reply(resp)
		return
	}
	var records []record
	topics := l.env.Topics()
	for _, rt := range req.Topics {
		if len(rt.Partitions) == 0 {
			continue // as in Kafka, the response leaves the topic out
		}
		_, partitions, _ := topics.ByName(rt.Topic)
		t := kmsg.NewOffsetDeleteResponseTopic()
		t.Topic = rt.Topic
		for _, rp := range rt.Partitions {
			p := kmsg.NewOffsetDeleteResponseTopicPartition()
			p.Partition = rp.Partition
			s := l.state.groups[req.Group]
			_, committed := s.offset(rt.Topic, rp.Partition)
			switch {
			case rp.Partition < 0 || rp.Partition >= partitions:
				p.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case subscribed(rt.Topic):
				p.ErrorCode = kerr.GroupSubscribedToTopic.Code
			case committed || s.unstable(rt.Topic, rp.Partition) || l.writing[req.Group] > 0: // a write in progress may be a commit of this partition
				records = append(records, offsetDeleted{req.Group, rt.Topic, rp.Partition})
			}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	if len(records) == 0 {
		reply(resp)
		return
	}
	done := whenDurable(req, resp, reply)
	l.write(req.Group, records, true, func(_ time.Time, err *kerr.Error) { done(err) })
}

// validateOffsetDelete returns a function that reports whether the group subscribes to a topic.
// Offsets of such topics cannot be deleted. If a group has members that are not consumers, their
// topics are not known, and no offset can be deleted.
func (l *Leader) validateOffsetDelete(now time.Time, id string) (subscribed func(topic string) bool, err *kerr.Error) {
	if id == "" {
		return nil, kerr.InvalidGroupID
	}
	if g := l.epochGroup(id); g != nil {
		return g.subscribes(l.env.Topics(), now), nil
	}
	g := l.findClassic(id)
	switch {
	case g == nil:
		return nil, kerr.GroupIDNotFound
	case g.state != stateEmpty && !g.isConsumer():
		return nil, kerr.NonEmptyGroup
	}
	return g.isSubscribed, nil
}
