package queuestate

import (
	"maps"
	"slices"
	"strings"

	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/flow"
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
// group has not begun, and in a stream, all stored messages are ready.
type Queue struct {
	// Known is false unless the leaders of all partitions have answered. Then the other fields are zero.
	Known bool
	Length
	Group  string      // whose length it is; empty: there is none
	Leader raft.NodeID // of the first partition

	Published routing.Count // Total counts since the queue was created
	Counts    flow.Counts   // each Total counts since the leader's start
	// Idle is the time for which no client has asked for messages or held one: see Options.Use.
	Idle flow.Idle
	// With a leader of release 0.5, Old is set, and Idle is not known. If OnlyLength is set too, nor are
	// Published and Counts. See old_release.go.
	Old, OnlyLength bool
}

// appendQuestions appends the questions about a topic's own partitions, and then those about its
// subscriptions.
func (s *Service) appendQuestions(
	all []question, image *cluster.Image, own *cluster.Topic, sees func(string) bool,
) []question {
	add := func(t *cluster.Topic, q question) {
		for p := range int32(len(t.Partitions)) {
			q.TopicPartition = cluster.TopicPartition{Topic: t.ID, Partition: p}
			all = append(all, q)
		}
	}
	if !s.Resolver.IsQueue(image, own.Name) {
		add(own, question{})
		return all
	}
	add(own, question{group: own.Name, orOthers: true})
	for config := range image.GroupConfigs[own.Name] {
		name, subscribes := strings.CutPrefix(config, cluster.ShareFilterPrefix)
		if t := image.TopicsByName[name]; subscribes && t != nil && name != own.Name && (sees == nil || sees(name)) {
			add(t, question{group: own.Name})
		}
	}
	return all
}

// sum adds up the answers to the questions of appendQuestions.
func sum(t *cluster.Topic, all answers) Queue {
	if len(all) == 0 || slices.ContainsFunc(all, func(a answer) bool { return !a.known }) {
		return Queue{}
	}
	q := Queue{Known: true, Leader: all[0].leader, Idle: all[0].idle}
	var stored int64
	groups := map[string]*group{} // Ready lacks stored, until the end
	for i, a := range all {
		q.Old, q.OnlyLength = q.Old || a.old, q.OnlyLength || a.onlyLength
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
			g.length.Ready -= a.stored
			groups[g.name].length.add(g.length)
			groups[g.name].counts.Add(g.counts)
		}
	}
	if own := groups[t.Name]; own != nil {
		groups = map[string]*group{t.Name: own}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		if q.Counts.Add(g.counts); q.Group == "" || g.length.Ready+g.length.InFlight > q.Ready+q.InFlight {
			q.Group, q.Length = name, g.length
		}
	}
	q.Ready += stored
	return q
}
