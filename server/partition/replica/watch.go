package replica

import (
	"slices"
	"sync"
	"sync/atomic"

	"balsa/raft"
)

// Feed tells Watches which replicas of a node have changed, so that an idle one costs no work. The
// zero value is ready. It is safe for concurrent use.
type Feed struct {
	mu      sync.Mutex // guards watches
	watches []*Watch
}

// Bell announces the changes of one replica. It is safe for concurrent use. A nil Bell announces none.
type Bell struct {
	feed *Feed
	id   raft.GroupID

	armed atomic.Bool // len(calls) > 0: a change takes no lock while nobody waits
	mu    sync.Mutex  // guards calls
	calls []call
}

type call struct {
	caller any
	f      func()
}

// NewBell returns the Bell of a replica.
func (f *Feed) NewBell(id raft.GroupID) *Bell { return &Bell{feed: f, id: id} }

// Once has the next Ring call f, which must not block. It replaces an earlier call of the same caller.
func (b *Bell) Once(caller any, f func()) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls = append(slices.DeleteFunc(b.calls, func(c call) bool { return c.caller == caller }), call{caller, f})
	b.armed.Store(true)
}

// Ring announces a change of the replica's log or View.
func (b *Bell) Ring() {
	if b == nil || !b.armed.Load() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.calls {
		c.f()
	}
	b.calls = nil
	b.armed.Store(false) // last, so that a concurrent Ring waits for the calls
}

// Moved announces that the replica was opened or closed, or has another leader.
func (b *Bell) Moved() {
	if b == nil {
		return
	}
	b.feed.mu.Lock()
	defer b.feed.mu.Unlock()
	for _, w := range b.feed.watches {
		w.note(b.id)
	}
}

// Source is the replicas of a node.
type Source struct {
	Feed *Feed
	// All returns the replicas that the node leads, and One returns one of them.
	All func() []Leader
	One func(raft.GroupID) (_ Leader, leads bool)
}

// Without returns the source as if the node did not lead some replicas.
func (s Source) Without(leftOut func(Leader) bool) Source {
	return Source{
		Feed: s.Feed,
		All:  func() []Leader { return slices.DeleteFunc(s.All(), leftOut) },
		One: func(id raft.GroupID) (Leader, bool) {
			l, leads := s.One(id)
			return l, leads && !leftOut(l)
		},
	}
}

// Watch follows the replicas that a node leads. One goroutine at a time calls Take and Close.
type Watch struct {
	Source
	begun bool

	mu      sync.Mutex // guards changed
	changed map[raft.GroupID]struct{}
}

func (w *Watch) note(id raft.GroupID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = map[raft.GroupID]struct{}{}
	}
	w.changed[id] = struct{}{}
}

// Take returns the replicas that may have changed since the last call: those that the node leads,
// and the others. The first call returns all that it leads. A later change is in the next result.
func (w *Watch) Take() (led []Leader, others []raft.GroupID) {
	if !w.begun {
		w.begun = true
		w.Feed.mu.Lock()
		w.Feed.watches = append(w.Feed.watches, w)
		w.Feed.mu.Unlock()
		for _, l := range w.All() {
			w.note(l.ID)
		}
	}
	w.mu.Lock()
	changed := w.changed
	w.changed = nil
	w.mu.Unlock()
	for id := range changed {
		if l, leads := w.One(id); leads {
			l.Bell.Once(w, func() { w.note(id) })
			led = append(led, l)
		} else {
			others = append(others, id)
		}
	}
	return led, others
}

// Close ends the watch. A further Take begins anew.
func (w *Watch) Close() {
	w.Feed.mu.Lock()
	defer w.Feed.mu.Unlock()
	w.Feed.watches, w.begun = slices.DeleteFunc(w.Feed.watches, func(other *Watch) bool { return other == w }), false
}
