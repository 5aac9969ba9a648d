package directory

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A node stays out of its cluster while a peer objects to its data directory. Objections are never stored,
// and each ends when its author no longer makes it. So a mistake that is undone leaves no trace
// (docs/internals/adr/0037-directories.md).

var (
	// ErrReplaced means that a node has joined the cluster with another data directory, or that an
	// operator has declared it lost.
	ErrReplaced = errors.New("its data directory was replaced by another")
	// ErrForgot means that a data directory lacks entries or votes that its node has stored before. It is an
	// older copy, or it is empty and the node has started as a founder.
	ErrForgot = errors.New("its data directory is older than the cluster remembers it")

	errForked          = errors.New("it belongs to a copy of this cluster, which has gone on separately")
	errRefusedByOthers = errors.New("another node refuses its data directory")
)

// isRefusal reports whether an error says that a node must stay out of the cluster.
func isRefusal(err error) bool {
	return errors.Is(err, ErrReplaced) || errors.Is(err, ErrForgot) || errors.Is(err, errForked) ||
		errors.Is(err, errRefusedByOthers)
}

// objection is a peer's evidence against this node's directory. It proves nothing if the directory turns
// out to be a joiner, because then it concerns the previous one.
type objection struct {
	self    Node   // this node, in the peer's cluster
	process uint64 // of the peer
	// heard is when a peer objected that this node has not reached itself. It is zero if it has.
	heard  time.Time
	entry  Entry // names another directory for this node; may be zero
	stamp  stamp // is not covered by this node's own; may be zero
	forked bool  // this directory has gone on since it parted from the one with that stamp
}

// Refusal is the result of the objections.
type Refusal struct {
	err    error
	Forked bool  // the directory may have entries that the cluster never had
	By     int32 // the peer that objects, or -1
}

// judge returns the refusal that follows from an objection, or nil. own is this node's roster, and cluster
// the id of its cluster.
func (o objection) judge(own *Roster, cluster string) *Refusal {
	replaced := o.entry.replaces(own.Joined[o.self])
	switch {
	case own.State != Member, cluster != "" && cluster != o.self.Cluster:
		return nil
	case replaced && cluster == o.self.Cluster:
		return &Refusal{err: own.withEntries(Entries{o.self: o.entry}).check(o.self, own), Forked: true}
	case replaced, own.isCurrent(o.self, o.stamp): // a directory without a cluster is new, and not a replaced one
		return &Refusal{err: fmt.Errorf("node %d: %w", o.self.Node, ErrForgot), Forked: o.forked}
	}
	return nil
}

// objections has the latest objection of each peer.
type objections struct {
	verdict atomic.Pointer[Refusal] // nil: the directory is accepted

	mu sync.Mutex // guards the fields below, and changes of verdict
	by map[int32]objection
}

// examine returns a peer's evidence against this node's directory, which is usually none. It returns an
// error instead if the peer deserves no belief, because its own directory is refused or is a copy.
func (k *Keeper) examine(peer Node, theirs RosterFrame) (objection, error) {
	own, self := k.roster.current.Load(), Node{peer.Cluster, k.Node}
	merged := own.withEntries(theirs.Joined)
	if err := merged.check(peer, theirs.Roster); err != nil {
		return objection{}, err
	}
	s := &k.stamps
	s.mu.Lock()
	defer s.mu.Unlock()
	// Within a run the peer must judge by itself, because its messages can overtake each other.
	was, is := s.known[peer], theirs.stamps.own
	if merged.isCurrent(peer, was) && is.id != 0 && is.run != was.run && !is.covers(was) {
		return objection{}, fmt.Errorf("node %d: %w", peer.Node, ErrForgot)
	}
	// A node that has joined a copy of the cluster has a new directory, so only its stamps of others give it away.
	for n, one := range theirs.stamps.known {
		if merged != own && merged.isCurrent(n, one) && one.forks(s.of(n, self)) {
			return objection{}, fmt.Errorf("node %d: %w", peer.Node, errForked)
		}
	}
	said := objection{self: self}
	if e := theirs.Joined[self]; e.ID != own.ID {
		said.entry = e
	}
	if told := theirs.stamps.known[self]; merged.isCurrent(self, told) && !s.own.covers(told) {
		said.stamp, said.forked = told, !told.covers(s.own.lastConfirmed())
	}
	return said, nil
}

// hear records the result of examine. member says that the peer's directory belongs to a cluster.
//
// A peer that falls silent takes nothing back: this node and a lagging one could then elect a leader. Only
// another process of that peer can, and only with data. So an empty disk does not. But see dropStrangers.
func (k *Keeper) hear(from int32, said objection, member bool) {
	o := &k.objections
	o.mu.Lock()
	before, objected := o.by[from]
	objects := said.stamp.id != 0 || said.entry.replaces(k.roster.current.Load().Joined[said.self])
	switch {
	case objects:
		if objected && before.process == said.process && before.heard.IsZero() {
			said.heard = time.Time{}
		}
		o.by[from] = said
	case member && before.process != said.process:
		delete(o.by, from)
	}
	o.mu.Unlock()
	if objects || objected {
		k.weighObjections()
	}
}

// dropStrangers ends the objections of silent callers that this node has never reached at a known address. They
// are copies with addresses of their own, or nodes that were added after a snapshot, and nobody would take their
// objections back.
func (k *Keeper) dropStrangers() {
	o := &k.objections
	o.mu.Lock()
	before := len(o.by)
	maps.DeleteFunc(o.by, func(_ int32, said objection) bool {
		return !said.heard.IsZero() && time.Since(said.heard) > k.StrangerTimeout
	})
	dropped := len(o.by) < before
	o.mu.Unlock()
	if dropped {
		k.weighObjections()
	}
}

// weighObjections computes the refusal, and reports it.
func (k *Keeper) weighObjections() { k.Judged(k.updateRefusal()) }

// updateRefusal reports whether a refusal has begun.
func (k *Keeper) updateRefusal() bool {
	o := &k.objections
	o.mu.Lock()
	defer o.mu.Unlock()
	var verdict *Refusal
	if err := k.checkFolders(); err != nil {
		verdict = &Refusal{err: err, By: -1}
	}
	if err := k.roster.checkSelf(); err != nil { // it was overtaken while it joined
		verdict = &Refusal{err: err, Forked: true, By: -1}
	}
	for _, from := range slices.Sorted(maps.Keys(o.by)) {
		r := o.by[from].judge(k.roster.current.Load(), k.Cluster())
		if r != nil && (verdict == nil || !verdict.Forked) {
			verdict, r.By = r, from
		}
	}
	return o.verdict.Swap(verdict) == nil && verdict != nil
}

// Refused returns the reason why the cluster refuses this node's directory at present, or nil. It wraps
// ErrReplaced or ErrForgot.
func (k *Keeper) Refused() error {
	if r := k.objections.verdict.Load(); r != nil {
		return r.err
	}
	return nil
}

// Verdict returns the details of the present refusal, or nil.
func (k *Keeper) Verdict() *Refusal { return k.objections.verdict.Load() }

// Lost reports whether the refusal comes from a recovery.
func (r *Refusal) Lost() bool { return errors.Is(r.err, givenUpError{}) }
