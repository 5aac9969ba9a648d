package group

import (
	"iter"
	"maps"
	"slices"
	"time"
)

// Floor is the lowest offset of a partition that a group still needs.
type Floor struct {
	Topic     [16]byte
	Partition int32
	Offset    int64
}

// floorTopic is a topic for which Floors was called.
type floorTopic struct {
	id         topicID
	name       string
	partitions int32
}

// Floors returns the offsets from which groups need the records of topics, which are given by id.
// There is one Floor for each group and partition:
//
//   - A group that subscribes to a topic needs all records that it has not committed. A group that
//     no longer subscribes needs them too if it has committed offsets in the topic, because it may
//     return.
//   - A group whose consumers assign partitions themselves needs only the partitions that it has
//     committed.
//   - A share group needs all records of a partition until its share partition exists there. From
//     then on, the share partition knows which records are needed. This also holds for the new
//     partitions of a topic that has grown while the group had no members.
//
// A subscription counts only if the user of a member allows it (Keeper). Offsets and share groups
// count only if Environment.Keeps says so.
func (l *Leader) Floors(now time.Time, topics [][16]byte) []Floor {
	var held []floorTopic
	known := l.env.Topics()
	for _, id := range topics {
		if name, partitions, ok := known.ByID(id); ok {
			held = append(held, floorTopic{id, name, partitions})
		}
	}
	if len(held) == 0 {
		return nil
	}
	var floors []Floor
	for group := range l.ids() {
		if g := l.shares[group]; g != nil {
			for i := range held {
				if l.keeps(group, held[i].name) {
					floors = g.appendFloors(floors, &held[i])
				}
			}
			continue
		}
		s, reads := l.state.groups[group], l.reads(group, now)
		for i := range held {
			topic := held[i].name
			if subscribes := reads(topic) && l.membersMayKeep(group, topic); subscribes || l.keeps(group, topic) {
				floors = s.appendFloors(floors, &held[i], subscribes)
			}
		}
	}
	return floors
}

func (l *Leader) keeps(group, topic string) bool {
	return l.env.Keeps == nil || l.env.Keeps(group, topic)
}

// ids iterates over the ids of all groups, including new ones that State does not have yet.
func (l *Leader) ids() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, known := range []iter.Seq[string]{maps.Keys(l.classics), maps.Keys(l.consumers), maps.Keys(l.shares), maps.Keys(l.streams)} {
			for id := range known {
				if l.state.groups[id] == nil && !yield(id) {
					return
				}
			}
		}
		for id := range l.state.groups {
			if !yield(id) {
				return
			}
		}
	}
}

// reads returns a function that reports whether a group has consumers that read a topic, or may
// read it.
func (l *Leader) reads(group string, now time.Time) func(topic string) bool {
	if g := l.epochGroup(group); g != nil {
		return g.subscribes(l.env.Topics(), now)
	}
	g := l.classics[group] // a group that is not in memory has no members
	switch {
	case g == nil || len(g.members) == 0 || !g.isConsumer():
		return func(string) bool { return false }
	case g.state == statePreparingRebalance:
		topics := g.offeredTopics() // a rebalance may last for minutes, and must not stop other queues
		return func(topic string) bool { return topics == nil || topics.has(topic) }
	}
	return g.isSubscribed
}

// appendFloors adds the floors of a group that is not a share group. reads is set if its members
// read the topic.
func (g *stored) appendFloors(floors []Floor, t *floorTopic, reads bool) []Floor {
	everything := reads || g.mayReturn(t)
	if !everything && (g == nil || len(g.offsets[t.name])+len(g.pending[t.name]) == 0) {
		return floors
	}
	for partition := range t.partitions {
		o, committed := g.offset(t.name, partition)
		switch {
		case committed && o.TopicID == t.id:
			floors = append(floors, Floor{t.id, partition, o.Offset})
		case everything || g.commits(t, partition):
			floors = append(floors, Floor{t.id, partition, 0})
		}
	}
	return floors
}

// mayReturn reports whether a group may read all of a topic again: it has committed an offset of
// it, maybe in an open transaction, and its consumers do not assign partitions themselves.
func (g *stored) mayReturn(t *floorTopic) bool {
	if g == nil || g.simple() {
		return false
	}
	for _, o := range g.offsets[t.name] {
		if o.TopicID == t.id {
			return true
		}
	}
	for partition := range g.pending[t.name] {
		if g.commits(t, partition) {
			return true
		}
	}
	return false
}

// commits reports whether an open transaction has an offset of a partition.
func (g *stored) commits(t *floorTopic, partition int32) bool {
	return g != nil && slices.ContainsFunc(g.pending[t.name][partition], func(o pendingOffset) bool { return o.offset.TopicID == t.id })
}

// appendFloors adds the floors of a share group.
func (g *shareGroup) appendFloors(floors []Floor, t *floorTopic) []Floor {
	initialized := g.partitions[shareInitialized]
	if len(initialized[t.id]) == 0 && !g.reads(t.name) {
		return floors
	}
	for partition := range t.partitions {
		if !initialized.has(t.id, partition) {
			floors = append(floors, Floor{t.id, partition, 0})
		}
	}
	return floors
}
