package operator

import (
	"fmt"
	"maps"
	"slices"

	"balsa/internal/human"
	"balsa/protocol/rules/nodestate"
)

// Outage is the part of a cluster's health that one node knows without asking another. The zero
// value is no proof of health: Health also examines the replicas, the other disks and the archive.
type Outage struct {
	Node         int32 // the node whose view this is
	Isolated     bool
	NoController bool
	DiskFull     bool    // of Node
	Down         []int32 // sorted
	States       map[int32]nodestate.State
	// Leaderless counts partitions of users' topics, and InternalLeaderless the coordinator shards.
	Leaderless, InternalLeaderless int
	SchemasLeaderless              bool
}

// Problems returns a sentence for each problem, the causes first.
func (o Outage) Problems() (problems []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	down := nodeList(o.Down, ", ")
	for _, node := range slices.Sorted(maps.Keys(o.States)) {
		disk := o.States[node].Disk
		add(disk != nodestate.Healthy, "The disk of node %d %s.", node, disk.Predicate())
	}
	if o.Isolated && o.States[o.Node].Disk.Broken() {
		return append(problems, "Use the console of another node.")
	}
	if o.Isolated { // the other nodes may serve, so nothing else is sure
		add(true, "Node %d has no contact with a majority of its cluster, or with the controller.", o.Node)
		add(len(o.Down) == 1, "It does not hear node %s.", down)
		add(len(o.Down) > 1, "It does not hear nodes %s.", down)
		return problems
	}
	for _, node := range o.Down {
		add(true, "Node %d is down%s.", node, o.States[node].Since())
	}
	add(o.DiskFull, "The disk of node %d is full: producing there is refused.", o.Node)
	add(o.NoController, "There is no controller.")
	add(o.Leaderless > 0, "There is no leader for %s.", human.Plural(int64(o.Leaderless), "partition"))
	add(o.InternalLeaderless > 0, "Some groups and transactions have no coordinator.")
	add(o.SchemasLeaderless, "The schema registry answers only the ids that it knows.")
	return problems
}

// Remedy says how to end the first of Problems. It is empty if there is none.
func (o Outage) Remedy() string {
	for _, node := range slices.Sorted(maps.Keys(o.States)) {
		if disk := o.States[node].Disk; disk != nodestate.Healthy {
			return disk.Remedy()
		}
	}
	leaderless := o.NoController || o.Leaderless+o.InternalLeaderless > 0 || o.SchemasLeaderless
	quorum := Quorum{Stopped: len(o.Down) > 0, Leaderless: leaderless}
	switch {
	case o.Isolated:
		return isolationRemedy()
	case len(o.Down) == 1:
		return StoppedRemedy
	case o.DiskFull && !quorum.Stopped:
		return nodestate.Full.Remedy()
	case quorum != Quorum{}:
		return quorum.PartitionRemedy()
	}
	return ""
}
