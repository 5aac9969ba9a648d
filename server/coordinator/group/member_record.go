package group

import (
	"maps"

	"balsa/internal/wire"
)

// This file has the records about members, which consumer, share and streams groups have in common.
// G is the state of such a group: *consumerState, *shareState or *streamsState.

// epochRecord is a record of a group whose state is a G.
type epochRecord[G any] interface {
	record
	// applyTo changes the state of the record's group.
	applyTo(state G)
	// member returns the id of the member whose partitions may change; "" if there is none.
	member() string
}

// memberKinds are the kinds of the records about members in one type of group.
type memberKinds struct{ stored, target, assignment, removed recordKind }

// rostered is a state with a roster.
type rostered interface {
	comparable
	kinds() memberKinds // it works on nil
	hasMember(id string) bool
	removeMember(id string)
}

// roster is the members of a group and their target assignments, by member id.
type roster[M any, K comparable] struct {
	members map[string]*M
	target  map[string]partitionSet[K] // without empty ones
}

func newRoster[M any, K comparable]() roster[M, K] {
	return roster[M, K]{map[string]*M{}, map[string]partitionSet[K]{}}
}

func (r *roster[M, K]) clone() roster[M, K] {
	return roster[M, K]{maps.Clone(r.members), maps.Clone(r.target)}
}

func (r *roster[M, K]) hasMember(id string) bool { return r.members[id] != nil }

// editMember adds a member, or replaces it by a copy, because clones share their members.
func (r *roster[M, K]) editMember(id string) *M {
	m := new(M)
	if old := r.members[id]; old != nil {
		*m = *old
	}
	r.members[id] = m
	return m
}

func (r *roster[M, K]) removeMember(id string) {
	delete(r.members, id)
	delete(r.target, id)
}

func (r *roster[M, K]) setTarget(id string, target partitionSet[K]) {
	if r.target[id] = target; len(target) == 0 {
		delete(r.target, id)
	}
}

// memberStored sets the subscription of a member, and adds the member if it is new.
type memberStored[G rostered, S interface {
	memberID() string
	storeIn(state G)
}] struct {
	group        string
	subscription S
}

// targetStored sets the target assignment of a member.
type targetStored[G interface {
	rostered
	setTarget(id string, target partitionSet[K])
}, K topicID | taskKind] struct {
	group, id string
	target    partitionSet[K]
}

// assignmentStored sets the current assignment of a member.
type assignmentStored[G interface {
	rostered
	setAssignment(id string, a A)
}, A any] struct {
	group, id  string
	assignment A
}

// memberRemoved removes a member.
type memberRemoved[G rostered] struct{ group, id string }

func (r memberStored[G, S]) applyTo(state G) { r.subscription.storeIn(state) }
func (r targetStored[G, K]) applyTo(state G) { state.setTarget(r.id, r.target) }
func (r memberRemoved[G]) applyTo(state G)   { state.removeMember(r.id) }

func (r assignmentStored[G, A]) applyTo(state G) {
	if state.hasMember(r.id) {
		state.setAssignment(r.id, r.assignment)
	}
}

func (r memberStored[G, S]) member() string     { return r.subscription.memberID() }
func (r targetStored[G, K]) member() string     { return "" }
func (r assignmentStored[G, A]) member() string { return r.id }
func (r memberRemoved[G]) member() string       { return r.id }

func (r memberStored[G, S]) apply(s *State)     { applyIn(s, r.group, r.applyTo) }
func (r targetStored[G, K]) apply(s *State)     { applyIn(s, r.group, r.applyTo) }
func (r assignmentStored[G, A]) apply(s *State) { applyIn(s, r.group, r.applyTo) }
func (r memberRemoved[G]) apply(s *State)       { applyIn(s, r.group, r.applyTo) }

// applyIn changes the state of a group, if the group exists and has a G.
func applyIn[G rostered](s *State, group string, change func(G)) {
	if g := s.groups[group]; g != nil {
		for _, state := range [...]any{g.consumer, g.share, g.streams} {
			if state, _ := state.(G); state != *new(G) {
				change(state)
			}
		}
	}
}

func kindsOf[G rostered]() memberKinds { return G.kinds(*new(G)) }

func (r memberStored[G, S]) fields(f *wire.Fields) record {
	head(f, kindsOf[G]().stored, &r.group)
	memberFields(f, &r.subscription)
	return result(f, r)
}

func (r targetStored[G, K]) fields(f *wire.Fields) record {
	head(f, kindsOf[G]().target, &r.group)
	f.Str(&r.id)
	memberFields(f, &r.target)
	return result(f, r)
}

func (r assignmentStored[G, A]) fields(f *wire.Fields) record {
	head(f, kindsOf[G]().assignment, &r.group)
	f.Str(&r.id)
	memberFields(f, &r.assignment)
	return result(f, r)
}

func (r memberRemoved[G]) fields(f *wire.Fields) record {
	head(f, kindsOf[G]().removed, &r.group)
	f.Str(&r.id)
	return result(f, r)
}

// memberFields is the layout of a subscription, a target or an assignment. A method of a type
// parameter would move f to the heap, for records of all kinds.
func memberFields(f *wire.Fields, part any) {
	switch part := part.(type) {
	case *memberSubscription:
		part.fields(f)
	case *shareSubscription:
		part.fields(f)
	case *streamsSubscription:
		part.fields(f)
	case *assignment:
		byTopic().set(f, part)
	case *taskSet:
		byTask().set(f, part)
	case *memberAssignment:
		byTopic().assignment(f, part)
	case *heldAssignment[taskKind]:
		byTask().assignment(f, part)
	case *shareAssignment:
		wire.Int(f, &part.epoch)
		wire.Int(f, &part.previousEpoch)
		byTopic().set(f, &part.assigned)
	}
}
