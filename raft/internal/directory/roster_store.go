package directory

import (
	"fmt"
	"sync/atomic"

	"balsa/internal/wire"
)

// The keys in a Store.
const (
	rosterKey = "roster"
	stampsKey = "stamps"
	pastsKey  = "past runs"
)

// Values are encoded values, by key.
type Values map[string][]byte

// rosterStore holds this node's roster. A change is durable before it is visible.
type rosterStore struct {
	self     func() Node
	stable   Store
	current  atomic.Pointer[Roster]
	writing  chan struct{} // holds a token during a change
	admitted chan struct{} // closed when the directory is a member
	changed  func()        // called after each change
}

// openRosterStore reads the roster. A directory without one gets the given id, which is stored with the
// first change.
func openRosterStore(self func() Node, stable Store, id ID, changed func(),
) (*rosterStore, error) {
	r := &Roster{ID: id, State: unopened}
	if err := stable.Read(rosterKey, r); err != nil {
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
func (s *rosterStore) change(f func(*Roster) *Roster) error {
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
		return fmt.Errorf("the roster has no room for %d node ids: reuse that of a removed node", len(next.Joined))
	}
	if err := s.stable.Write(Values{rosterKey: encoded}); err != nil {
		return fmt.Errorf("write the roster to the term store: %w", err)
	}
	s.publish(next)
	s.changed()
	return nil
}

// publish makes a roster visible. Calls must not overlap.
func (s *rosterStore) publish(r *Roster) {
	s.current.Store(r)
	if r.State == Member && s.checkSelf() == nil {
		select {
		case <-s.admitted:
		default:
			close(s.admitted)
		}
	}
}

// Advance raises the state of this node's directory.
func (k *Keeper) Advance(state State) error {
	return k.roster.change(func(r *Roster) *Roster { return r.withState(state) })
}

// Admit makes this node's directory a member, because the metadata group has admitted it at index.
// If the roster does not name the directory yet, it gets an entry for that admission.
func (k *Keeper) Admit(term, index uint64) error {
	s := k.roster
	self := s.self()
	err := s.change(func(r *Roster) *Roster {
		e, admission := r.Joined[self], Entry{Term: term, Index: index}
		if r.State != Member && e.ID != r.ID && admission.replaces(e) {
			r = r.withEntries(Entries{self: {term, index, r.ID}})
		}
		return r.withState(Member)
	})
	if err != nil {
		return err
	}
	return s.checkSelf()
}

// Merge adds entries to this node's roster, durably.
func (k *Keeper) Merge(entries Entries) error {
	before := k.roster.current.Load()
	if err := k.roster.change(func(r *Roster) *Roster { return r.withEntries(entries) }); err != nil {
		return err
	}
	for n, e := range k.roster.current.Load().Joined {
		if e.ID != before.Joined[n].ID {
			k.PeerReplaced(n.Node)
		}
	}
	return nil
}

// Admitted returns a channel that is closed when the directory is a member of its cluster.
func (k *Keeper) Admitted() <-chan struct{} { return k.roster.admitted }

// Roster returns this node's roster.
func (k *Keeper) Roster() *Roster { return k.roster.current.Load() }
