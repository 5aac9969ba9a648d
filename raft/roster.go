package raft

import (
	"cmp"
	"fmt"
	"maps"

	"balsa/internal/wire"
)

// directoryID is a random number that identifies a data directory.
type directoryID uint64

// noDirectory is the id in the roster for a node that is lost. Real ids are odd.
const noDirectory directoryID = 2

// directoryState says whether the replicas in a data directory may count in their groups.
type directoryState uint8

const (
	// directoryUnopened: the node has not decided between the next two states yet.
	directoryUnopened directoryState = iota
	// directoryJoining: the metadata group has not admitted the directory. All its replicas are joiners.
	directoryJoining
	// directoryMember: the directory founded the cluster, or was admitted.
	directoryMember
)

// roster is a node's record of its own data directory, and of the latest directory with which each
// node has joined. Nodes store it and send it to each other. docs/internals/adr/0037-directories.md argues why
// that keeps a replaced directory out of every majority.
//
// A roster is immutable. Its methods return the same pointer if nothing changes.
type roster struct {
	id     directoryID
	state  directoryState
	joined rosterEntries // a founder has no entry until it is replaced
}

// rosterEntries has the latest directory of each node.
type rosterEntries map[clusterNode]rosterEntry

// clusterNode is a node of one cluster. A node without data accepts peers of any cluster, so its roster
// can have entries that must not affect the cluster that it joins.
type clusterNode struct {
	cluster string
	node    int32
}

func (n clusterNode) compare(other clusterNode) int {
	return cmp.Or(cmp.Compare(n.cluster, other.cluster), cmp.Compare(n.node, other.node))
}

func (n *clusterNode) fields(f *wire.Fields) {
	f.Str(&n.cluster)
	wire.Fixed32(f, &n.node)
}

// rosterEntry is a directory that has joined the cluster.
type rosterEntry struct {
	term, index uint64 // of the metadata log at its admission
	id          directoryID
}

// replaces reports whether e joined later than other. The term comes first, because a recovery
// may shorten the log. The ids only break a tie.
func (e rosterEntry) replaces(other rosterEntry) bool {
	return cmp.Or(cmp.Compare(e.term, other.term), cmp.Compare(e.index, other.index), cmp.Compare(e.id, other.id)) > 0
}

const (
	rosterVersion  = 2
	rosterEntryLen = 1 + 4 + 8 + 8 // without the cluster's id and the term
	// maxRosterLen bounds an encoded roster. It is enough for 5,000 node ids.
	maxRosterLen = 256 << 10
)

// Fields implements wire.Message.
func (r *roster) Fields(f *wire.Fields) {
	version := uint8(rosterVersion)
	if wire.Byte(f, &version); version < 1 || version > rosterVersion {
		f.Fail(fmt.Errorf("unknown version %d of a roster", version))
	}
	wire.Fixed64(f, &r.id)
	if wire.Byte(f, &r.state); r.state > directoryMember {
		f.Fail(fmt.Errorf("unknown state %d of a data directory", r.state))
	}
	wire.Map(f, &r.joined, rosterEntryLen, clusterNode.compare, func(n *clusterNode, e *rosterEntry) {
		if n.fields(f); version > 1 {
			wire.Uint(f, &e.term)
		}
		wire.Fixed64(f, &e.index)
		wire.Fixed64(f, &e.id)
	})
}

// withEntries returns a roster with the later entry of each node.
func (r *roster) withEntries(entries rosterEntries) *roster {
	next := r
	for node, e := range entries {
		if !e.replaces(r.joined[node]) {
			continue
		}
		if next == r {
			next = &roster{id: r.id, state: r.state, joined: rosterEntries{}}
			maps.Copy(next.joined, r.joined)
		}
		next.joined[node] = e
	}
	return next
}

// withState returns a roster whose state is at least the given one. A member never joins again: some
// of its replicas may have votes.
func (r *roster) withState(state directoryState) *roster {
	if state <= r.state {
		return r
	}
	return &roster{id: r.id, state: state, joined: r.joined}
}

// givenUpError is errReplaced for a node that has no other directory yet.
type givenUpError struct{}

func (givenUpError) Error() string {
	return "`balsa cluster recover` has given its data directory up as lost"
}
func (givenUpError) Unwrap() error { return errReplaced }

// check returns an error if a node must be refused. theirs is that node's roster.
func (r *roster) check(n clusterNode, theirs *roster) error {
	switch e, joined := r.joined[n]; {
	case !joined:
		return nil
	case theirs.state == directoryMember && e.id == noDirectory:
		return fmt.Errorf("node %d: %w", n.node, givenUpError{})
	case theirs.state == directoryMember && theirs.id != e.id:
		return fmt.Errorf("node %d: %w", n.node, errReplaced)
	}
	return nil
}
