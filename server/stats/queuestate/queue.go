package queuestate

import (
	"maps"
	"slices"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/flow"
)

// Length counts the messages that a group has not finished. Each is in one of the numbers.
type Length struct {
	Ready, InFlight, Delayed int64
	DeadLettering            int64 // given up; the dead letter is not written yet
}

func (l *Length) add(other Length) {
	l.Ready += other.Ready
	l.InFlight += other.InFlight
	l.Delayed += other.Delayed
	l.DeadLettering += other.DeadLettering
}

// Queue is the state of a queue or a stream.
//
// Its length is that of the group with its name, with that group's subscriptions. If there is no such
// group, it is that of the group that is furthest behind, and the counts are those of all groups. Where a
// group has not begun, in a stream, and for a user who sees no group, all stored messages are ready.
type Queue struct {
	// Known is false unless the leaders of all partitions have answered. Then the other fields are zero.
	Known bool
	Length
	Group  string      // whose length it is; empty: there is none
	Leader raft.NodeID // of the first partition
	// Empty says that all messages are finished or in flight. Without a group of the queue's name, that
	// holds for each group. It does not depend on the user's rights on groups.
	Empty bool

	Published routing.Count // Total counts since the queue was created
	Counts    flow.Counts   // each Total counts since the leader's start
	// Idle is the time for which no client has asked for messages or held one: see Options.Use.
	Idle flow.Idle
}

// appendQuestions appends the questions about a topic's own partitions, and then those about its
// subscriptions.
func (s *Service) appendQuestions(all []question, image *metadata.Image, own *metadata.Topic, o Options) []question {
	add := func(t *metadata.Topic, q question) {
		for p := range int32(len(t.Partitions)) {
			q.TopicPartition = metadata.TopicPartition{Topic: t.ID, Partition: p}
			all = append(all, q)
		}
	}
	if !s.Resolver.IsQueue(image, own.Name) {
		add(own, question{})
		return all
	}
	add(own, question{group: own.Name, orOthers: true})
	for name := range image.Subscriptions(own.Name) {
		if t := image.Topic(name); t != nil && routing.SeesTopic(o.Rights, name) {
			add(t, question{group: own.Name})
		}
	}
	return all
}

// sum adds up the answers to the questions of appendQuestions.
func sum(t *metadata.Topic, all answers, o Options) Queue {
	if len(all) == 0 || slices.ContainsFunc(all, func(a answer) bool { return !a.known }) {
		return Queue{}
	}
	q := Queue{Known: true, Leader: all[0].leader, Idle: all[0].idle}
	var stored int64
	groups := map[string]*group{} // Ready lacks stored, until the end
	for i, a := range all {
		if i < len(t.Partitions) {
			q.Published, q.Idle = q.Published.Plus(a.published), q.Idle.Min(a.idle)
			stored += a.stored
		} else {
			a.stored = 0 // a subscription gets only later messages
		}
		for _, g := range a.groups {
			if groups[g.name] == nil {
				groups[g.name] = new(group)
			}
			if g.length.InFlight > 0 { // this also covers the subscriptions
				q.Idle.All = 0
			}
			g.length.Ready -= a.stored
			groups[g.name].length.add(g.length)
			groups[g.name].counts.Add(g.counts)
		}
	}
	if own := groups[t.Name]; own != nil {
		groups = map[string]*group{t.Name: own}
	}
	q.Empty = len(groups) > 0 || stored == 0
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		q.Empty = q.Empty && stored+g.length.Ready+g.length.Delayed+g.length.DeadLettering == 0
		if !routing.SeesGroup(o.Rights, name) {
			continue
		}
		if q.Counts.Add(g.counts); q.Group == "" || g.length.Ready+g.length.InFlight > q.Ready+q.InFlight {
			q.Group, q.Length = name, g.length
		}
	}
	q.Ready += stored
	return q
}
