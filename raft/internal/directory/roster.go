package directory

import (
	"cmp"
	"fmt"
	"maps"

	"balsa/internal/wire"
)

// ID is a random number that identifies a data directory.
type ID uint64

// LostID is the id in the roster for a node that is lost. Real ids are odd.
const LostID ID = 2

// State says whether the replicas in a data directory may count in their groups.
type State uint8

const (
	// unopened means that the node has not decided between the next two states yet.
	unopened State = iota
	// Joining means that the cluster has not admitted the directory. All its replicas are joiners.
	Joining
	// Member means that the directory founded the cluster, or was admitted.
	Member
)

// Roster is a node's record of its own data directory, and of the latest directory with which each
// node has joined. Nodes store it and send it to each other. docs/internals/adr/0037-directories.md argues why
// that keeps a replaced directory out of every majority.
//
// A roster is immutable. Its methods return the same pointer if nothing changes.
type Roster struct {
	ID     ID
	State  State
	Joined Entries // a founder has no entry until it is replaced
}

// Entries has the latest directory of each node.
type Entries map[Node]Entry

// Node is a node of one cluster. A node without data accepts peers of any cluster, so its roster
// can have entries that must not affect the cluster that it joins.
type Node struct {
	Cluster string
	Node    int32
}

func (n Node) compare(other Node) int {
	return cmp.Or(cmp.Compare(n.Cluster, other.Cluster), cmp.Compare(n.Node, other.Node))
}

func (n *Node) fields(f *wire.Fields) {
	f.Str(&n.Cluster)
	wire.Fixed32(f, &n.Node)
}

// Entry is a directory that has joined the cluster.
type Entry struct {
	Term, Index uint64 // of the metadata log at its admission
	ID          ID
}

// replaces reports whether e joined later than other. The term comes first, because a recovery
// may shorten the log. The ids only break a tie.
func (e Entry) replaces(other Entry) bool {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index), cmp.Compare(e.ID, other.ID)) > 0
}

const (
	rosterVersion  = 2
	rosterEntryLen = 1 + 4 + 8 + 8 // without the cluster's id and the term
	// maxRosterLen bounds an encoded roster. It is enough for 5,000 node ids.
	maxRosterLen = 256 << 10
)

// Fields implements wire.Message.
func (r *Roster) Fields(f *wire.Fields) {
	version := uint8(rosterVersion)
	if wire.Byte(f, &version); version < 1 || version > rosterVersion {
		f.Fail(fmt.Errorf("unknown version %d of a roster", version))
	}
	wire.Fixed64(f, &r.ID)
	if wire.Byte(f, &r.State); r.State > Member {
		f.Fail(fmt.Errorf("unknown state %d of a data directory", r.State))
	}
	wire.Map(f, &r.Joined, rosterEntryLen, Node.compare, func(n *Node, e *Entry) {
		if n.fields(f); version > 1 {
			wire.Uint(f, &e.Term)
		}
		wire.Fixed64(f, &e.Index)
		wire.Fixed64(f, &e.ID)
	})
}

// withEntries returns a roster with the later entry of each node.
func (r *Roster) withEntries(entries Entries) *Roster {
	next := r
	for node, e := range entries {
		if !e.replaces(r.Joined[node]) {
			continue
		}
		if next == r {
			next = &Roster{ID: r.ID, State: r.State, Joined: Entries{}}
			maps.Copy(next.Joined, r.Joined)
		}
		next.Joined[node] = e
	}
	return next
}

// withState returns a roster whose state is at least the given one. A member never joins again: some
// of its replicas may have votes.
func (r *Roster) withState(state State) *Roster {
	if state <= r.State {
		return r
	}
	return &Roster{ID: r.ID, State: state, Joined: r.Joined}
}

// givenUpError is ErrReplaced for a node that has no other directory yet.
type givenUpError struct{}

func (givenUpError) Error() string {
	return "`balsa cluster recover` has given its data directory up as lost"
}
func (givenUpError) Unwrap() error { return ErrReplaced }

// check returns an error if a node must be refused. theirs is that node's roster.
func (r *Roster) check(n Node, theirs *Roster) error {
	switch e, joined := r.Joined[n]; {
	case !joined:
		return nil
	case theirs.State == Member && e.ID == LostID:
		return fmt.Errorf("node %d: %w", n.Node, givenUpError{})
	case theirs.State == Member && theirs.ID != e.ID:
		return fmt.Errorf("node %d: %w", n.Node, ErrReplaced)
	}
	return nil
}
