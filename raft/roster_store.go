package raft

import (
	"fmt"
	"sync/atomic"

	"balsa/internal/wire"
)

// The keys in a directoryStore.
const (
	rosterKey = "roster"
	stampsKey = "stamps"
	pastsKey  = "past runs"
)

// directoryValues are encoded values, by key.
type directoryValues map[string][]byte

// rosterStore holds this node's roster. A change is durable before it is visible.
type rosterStore struct {
	self     func() clusterNode
	stable   directoryStore
	current  atomic.Pointer[roster]
	writing  chan struct{} // holds a token during a change
	admitted chan struct{} // closed when the directory is a member
	changed  func()        // called after each change
}

// openRosterStore reads the roster. A directory without one gets the given id, which is stored with the
// first change.
func openRosterStore(self func() clusterNode, stable directoryStore, id directoryID, changed func(),
) (*rosterStore, error) {
	r := &roster{id: id, state: directoryUnopened}
	if err := stable.readDirectory(rosterKey, r); err != nil {
		return nil, fmt.Errorf("read the roster from the term store: %w", err)
	}
	s := &rosterStore{
		self: self, stable: stable, changed: changed, writing: make(chan struct{}, 1), admitted: make(chan struct{}),
	}
	s.publish(r)
	return s, nil
}

// checkSelf returns errReplaced if this node's directory was replaced.
func (s *rosterStore) checkSelf() error {
	r := s.current.Load()
	return r.check(s.self(), r)
}

// change stores the result of f, which must be pure.
func (s *rosterStore) change(f func(*roster) *roster) error {
	if r := s.current.Load(); f(r) == r {
		return nil // without waiting for a disk that may hang
	}
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	before := s.current.Load()
	next := f(before)
	if next == before {
		return nil
	}
	encoded := wire.Append(nil, next)
	if len(encoded) > maxRosterLen {
		return fmt.Errorf("the roster has no room for %d node ids: reuse that of a removed node", len(next.joined))
	}
	if err := s.stable.writeDirectory(directoryValues{rosterKey: encoded}); err != nil {
		return fmt.Errorf("write the roster to the term store: %w", err)
	}
	s.publish(next)
	s.changed()
	return nil
}

// publish makes a roster visible. Calls must not overlap.
func (s *rosterStore) publish(r *roster) {
	s.current.Store(r)
	if r.state == directoryMember && s.checkSelf() == nil {
		closeOnce(s.admitted)
	}
}

// closeOnce closes a channel that may be closed already. Calls for one channel must not overlap.
func closeOnce(c chan struct{}) {
	select {
	case <-c:
	default:
		close(c)
	}
}

// advance raises the state of this node's directory.
func (k *keeper) advance(state directoryState) error {
	return k.roster.change(func(r *roster) *roster { return r.withState(state) })
}

// admit makes this node's directory a member, because the metadata group has admitted it at index.
// If the roster does not name the directory yet, it gets an entry for that admission.
func (k *keeper) admit(term, index uint64) error {
	s := k.roster
	self := s.self()
	err := s.change(func(r *roster) *roster {
		e, admission := r.joined[self], rosterEntry{term: term, index: index}
		if r.state != directoryMember && e.id != r.id && admission.replaces(e) {
			r = r.withEntries(rosterEntries{self: {term, index, r.id}})
		}
		return r.withState(directoryMember)
	})
	if err != nil {
		return err
	}
	return s.checkSelf()
}

// mergeRoster adds entries to this node's roster, durably.
func (k *keeper) mergeRoster(entries rosterEntries) error {
	before := k.roster.current.Load()
	if err := k.roster.change(func(r *roster) *roster { return r.withEntries(entries) }); err != nil {
		return err
	}
	for n, e := range k.roster.current.Load().joined {
		if e.id != before.joined[n].id {
			k.peerReplaced(n.node)
		}
	}
	return nil
}

// admitted returns a channel that is closed when the directory is a member of its cluster.
func (k *keeper) admitted() <-chan struct{} { return k.roster.admitted }

// currentRoster returns this node's roster.
func (k *keeper) currentRoster() *roster { return k.roster.current.Load() }
