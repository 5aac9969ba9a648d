package raft

import (
	"fmt"
	"slices"
)

// groupView is the input of nextStep: the group as its leader sees it.
type groupView struct {
	self     NodeID
	target   Target
	members  []Member
	replicas map[NodeID]replicaView // of all members and all nodes in target
	// compacted means that the log may lack entries that a returning replica needs, see
	// StateMachine.Compacted.
	compacted bool
	// short contains the nodes whose disks are nearly full.
	short map[NodeID]bool
}

type replicaView struct {
	report
	caughtUp bool
}

// serves reports whether a replica is in service: it is a full member and has nearly all entries.
func (v replicaView) serves() bool { return v.condition >= full && v.caughtUp }

type stepKind uint8

const (
	stepWait stepKind = iota
	stepDone
	stepAdd      // add node as a learner
	stepAdmit    // admit a joining learner
	stepPromote  // make a learner a voter
	stepRemove   // remove a member
	stepRebuild  // rebuild a replica without a vote that is damaged, or whose log cannot be continued
	stepTransfer // hand the leadership to node, because this replica is unreadable or must be removed
)

func (k stepKind) String() string {
	return [...]string{"wait", "done", "add", "admit", "promote", "remove", "rebuild", "transfer"}[k]
}

type step struct {
	kind        stepKind
	node        NodeID
	incarnation uint64 // the replica's, for stepAdmit and stepRebuild
	why         string // the reason for stepWait
	// catchingUp means that stepWait waits for a replica that is receiving the entries that it
	// lacks.
	catchingUp bool
}

// nextStep decides on the next step. The order makes changes safe and fast:
//  1. A voter that lost its memory is removed.
//  2. All nodes of target are added, and catch up at the same time.
//  3. Learners that are not in target are removed, for example those of a canceled reassignment.
//  4. Only when all nodes of target are in service are unreadable voters rebuilt, and others removed.
//
// An unreadable leader first hands over, because no replica could catch up from it.
func nextStep(o groupView) step {
	for _, m := range o.members {
		if o.replicas[o.self].condition == unreadable && m.Voter && o.intact(m.Node) && !o.short[m.Node] {
			return step{kind: stepTransfer, node: m.Node}
		}
	}
	if s, ok := o.removeForgetful(); ok {
		return s
	}
	wait := step{}
	for _, n := range slices.Concat(o.target.Voters, o.target.Learners) {
		s := o.bringIn(n)
		if s.kind != stepWait && s.kind != stepDone {
			return s
		}
		if s.kind == stepWait && (wait.why == "" || s.catchingUp) {
			wait = s // preferably for a node that catches up: callers wait longer for that
		}
	}
	for _, m := range o.members {
		if !m.Voter && !o.target.has(m.Node) {
			return step{kind: stepRemove, node: m.Node} // a learner of an earlier target
		}
	}
	if wait.why != "" && !(o.target.Majority && o.majorityServes()) {
		return wait
	}
	if i := slices.IndexFunc(o.target.Voters, o.canReplace); i >= 0 && wait.why == "" {
		return step{kind: stepRemove, node: o.target.Voters[i]}
	}
	if s := o.removeOthers(); s.kind != stepDone || wait.why == "" {
		return s
	}
	return wait // the other voters are gone, but a node of target is still missing
}

// intact reports whether a node's replica is in service, and has no known damage.
func (o groupView) intact(n NodeID) bool {
	return o.replicas[n].condition == full && o.replicas[n].caughtUp
}

// canReplace reports whether a replica is unreadable, and its log can be deleted. The leader may have
// damage that is not known yet, so another copy must be intact too.
func (o groupView) canReplace(n NodeID) bool {
	another := func(m Member) bool { return m.Node != o.self && o.intact(m.Node) }
	return o.replicas[n].condition == unreadable && o.intact(o.self) && slices.ContainsFunc(o.members, another)
}

// majorityServes reports whether a majority of target's voters have a vote and are in service.
func (o groupView) majorityServes() bool {
	serving := 0
	for _, m := range o.members {
		if m.Voter && slices.Contains(o.target.Voters, m.Node) && o.replicas[m.Node].serves() {
			serving++
		}
	}
	return 2*serving > len(o.target.Voters)
}

// removeForgetful returns the step for a voter that lost its memory: its replica is damaged, or
// started with nothing without having been removed. Such a replica does not vote, so the group has
// one voter less than it seems. It is removed, and later joins like any other replica.
//
// The removal makes its acknowledgements void. So a majority of the other voters must be in
// service: they have every acknowledged entry, and the removal cannot be committed without them.
func (o groupView) removeForgetful() (step, bool) {
	for _, m := range o.members {
		v := o.replicas[m.Node]
		if !m.Voter || m.Node == o.self || v.condition != damaged && v.condition != joining && v.condition != admitted {
			continue
		}
		others, serving, out := 0, 0, NoNode
		for _, other := range o.members {
			switch {
			case !other.Voter || other.Node == m.Node:
				continue
			case o.replicas[other.Node].serves():
				serving++
			default:
				out = other.Node
			}
			others++
		}
		if 2*serving <= others {
			why := fmt.Sprintf("the replica on node %d has to be rebuilt, but the one on node %d is not in service", m.Node, out)
			return step{kind: stepWait, why: why}, true
		}
		return step{kind: stepRemove, node: m.Node}, true
	}
	return step{}, false
}

// bringIn returns the step that makes n the member that target asks for. It returns stepDone if n
// is that member already.
func (o groupView) bringIn(n NodeID) step {
	v := o.replicas[n]
	i := slices.IndexFunc(o.members, func(m Member) bool { return m.Node == n })
	waiting := step{kind: stepWait, why: fmt.Sprintf("the replica on node %d is %s", n, v.condition)}
	switch v.condition {
	case unreachable, absent, broken:
		return waiting
	case damaged:
		return step{kind: stepRebuild, node: n, incarnation: v.incarnation} // it has no vote, see removeForgetful
	}
	switch {
	case i < 0 && (o.compacted && v.entries || o.canReplace(n)):
		return step{kind: stepRebuild, node: n, incarnation: v.incarnation}
	case i < 0:
		return step{kind: stepAdd, node: n}
	case v.condition == joining:
		return step{kind: stepAdmit, node: n, incarnation: v.incarnation}
	case !v.serves():
		waiting.why, waiting.catchingUp = fmt.Sprintf("the replica on node %d is catching up", n), true
		if o.short[n] {
			waiting.why += ", and its disk is nearly full"
		}
		return waiting
	case slices.Contains(o.target.Voters, n) && !o.members[i].Voter:
		return step{kind: stepPromote, node: n}
	}
	return step{kind: stepDone}
}

// removeOthers returns the step that removes a voter that is not in target. All of target's voters
// have a vote and are in service.
func (o groupView) removeOthers() step {
	leaves := false
	for _, m := range o.members {
		switch {
		case !m.Voter || slices.Contains(o.target.Voters, m.Node):
		case o.intact(m.Node) && !slices.ContainsFunc(o.target.Voters, o.intact):
			return step{kind: stepWait, why: "all replicas that would remain have damaged records"}
		case m.Node == o.self:
			leaves = true
		default:
			return step{kind: stepRemove, node: m.Node}
		}
	}
	if leaves {
		for _, n := range o.target.Voters { // this node is not one of them
			if o.intact(n) || o.replicas[n].serves() && !o.intact(o.self) {
				return step{kind: stepTransfer, node: n}
			}
		}
	}
	return step{kind: stepDone}
}
