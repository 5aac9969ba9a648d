package raft

import (
	"fmt"
	"sync/atomic"

	"balsa/internal/wire"
)

// The keys of directoryBucket.
const (
	rosterKey = "roster"
	stampsKey = "stamps"
	pastsKey  = "past runs"
)

// directoryValues are encoded values of directoryBucket, by key.
type directoryValues map[string][]byte

// readDirectory decodes a key of directoryBucket. It leaves m unchanged if there is no such key.
func (d *stableDB) readDirectory(key string, m wire.Message) error {
	if value, ok := d.content.Load().get(directoryBucket, []byte(key)); ok {
		return wire.Decode(value, m)
	}
	return nil
}

// writeDirectory stores keys of directoryBucket atomically and durably.
func (d *stableDB) writeDirectory(values directoryValues) error {
	return d.change(func(tx *stableTx) {
		for key, value := range values {
			tx.put(directoryBucket, []byte(key), value)
		}
	})
}

// rosterStore holds this node's roster. A change is durable before it is visible.
type rosterStore struct {
	self     func() clusterNode
	stable   *stableDB
	current  atomic.Pointer[roster]
	writing  chan struct{} // holds a token during a change
	admitted chan struct{} // closed when the directory is a member
	changed  func()        // called after each change
}

// openRosterStore reads the roster. A directory without one gets an id, which is stored with the
// first change.
func openRosterStore(self func() clusterNode, stable *stableDB, changed func()) (*rosterStore, error) {
	id, err := newIncarnation()
	if err != nil {
		return nil, err
	}
	r := &roster{id: directoryID(id), state: directoryUnopened}
	if err := stable.readDirectory(rosterKey, r); err != nil {
		return nil, fmt.Errorf("read the roster from the term store: %w", err)
	}
	s := &rosterStore{
		self: self, stable: stable, changed: changed, writing: make(chan struct{}, 1), admitted: make(chan struct{}),
	}
	s.publish(r)
	return s, nil
}

// checkSelf returns ErrReplaced if this node's directory was replaced.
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
func (s *rosterStore) advance(state directoryState) error {
	return s.change(func(r *roster) *roster { return r.withState(state) })
}

// admit makes this node's directory a member, because the metadata group has admitted it at index.
// If the roster does not name the directory yet, it gets an entry for that admission.
func (s *rosterStore) admit(term, index uint64) error {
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
func (h *Host) mergeRoster(entries rosterEntries) error {
	before := h.roster.current.Load()
	if err := h.roster.change(func(r *roster) *roster { return r.withEntries(entries) }); err != nil {
		return err
	}
	for n, e := range h.roster.current.Load().joined {
		if p := h.peer(n.node); p != nil && e.id != before.joined[n].id {
			p.duplicates.clear() // the new directory's process may have been taken for a copy
		}
	}
	return nil
}

// Admitted returns a channel that is closed when the data directory is a member of its cluster: it is
// a founder, or the metadata group has admitted it. A joining node must found no group before that.
func (h *Host) Admitted() <-chan struct{} { return h.roster.admitted }
