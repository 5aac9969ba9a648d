package raft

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
	// errReplaced means that a node has joined the cluster with another data directory, or that an
	// operator has declared it lost.
	errReplaced = errors.New("its data directory was replaced by another")
	// errForgot means that a data directory lacks entries or votes that its node has stored before. It is an
	// older copy, or it is empty and the node has started as a founder.
	errForgot = errors.New("its data directory is older than the cluster remembers it")

	errForked          = errors.New("it belongs to a copy of this cluster, which has gone on separately")
	errRefusedByOthers = errors.New("another node refuses its data directory")
)

// isRefusal reports whether an error says that a node must stay out of the cluster.
func isRefusal(err error) bool {
	return errors.Is(err, errReplaced) || errors.Is(err, errForgot) || errors.Is(err, errForked) ||
		errors.Is(err, errRefusedByOthers)
}

// objection is a peer's evidence against this node's directory. It proves nothing if the directory turns
// out to be a joiner, because then it concerns the previous one.
type objection struct {
	self    clusterNode // this node, in the peer's cluster
	process uint64      // of the peer
	// heard is when a peer objected that this node has not reached itself. It is zero if it has.
	heard  time.Time
	entry  rosterEntry // names another directory for this node; may be zero
	stamp  stamp       // is not covered by this node's own; may be zero
	forked bool        // this directory has gone on since it parted from the one with that stamp
}

// refusal is the result of the objections.
type refusal struct {
	err    error
	forked bool  // the directory may have entries that the cluster never had
	by     int32 // the peer that objects, or -1
}

// judge returns the refusal that follows from an objection, or nil. own is this node's roster, and cluster
// the id of its cluster.
func (o objection) judge(own *roster, cluster string) *refusal {
	replaced := o.entry.replaces(own.joined[o.self])
	switch {
	case own.state != directoryMember, cluster != "" && cluster != o.self.cluster:
		return nil
	case replaced && cluster == o.self.cluster:
		return &refusal{err: own.withEntries(rosterEntries{o.self: o.entry}).check(o.self, own), forked: true}
	case replaced, own.isCurrent(o.self, o.stamp): // a directory without a cluster is new, and not a replaced one
		return &refusal{err: fmt.Errorf("node %d: %w", o.self.node, errForgot), forked: o.forked}
	}
	return nil
}

// objections has the latest objection of each peer.
type objections struct {
	verdict atomic.Pointer[refusal] // nil: the directory is accepted

	mu               sync.Mutex // guards the fields below, and changes of verdict
	by               map[int32]objection
	replaced, forgot chan struct{} // see keeper.everRefused
}

// examine returns a peer's evidence against this node's directory, which is usually none. It returns an
// error instead if the peer deserves no belief, because its own directory is refused or is a copy.
func (k *keeper) examine(peer clusterNode, theirs rosterFrame) (objection, error) {
	own, self := k.roster.current.Load(), clusterNode{peer.cluster, k.node}
	merged := own.withEntries(theirs.joined)
	if err := merged.check(peer, theirs.roster); err != nil {
		return objection{}, err
	}
	s := &k.stamps
	s.mu.Lock()
	defer s.mu.Unlock()
	// Within a run the peer must judge by itself, because its messages can overtake each other.
	was, is := s.known[peer], theirs.stamps.own
	if merged.isCurrent(peer, was) && is.id != 0 && is.run != was.run && !is.covers(was) {
		return objection{}, fmt.Errorf("node %d: %w", peer.node, errForgot)
	}
	// A node that has joined a copy of the cluster has a new directory, so only its stamps of others give it away.
	for n, one := range theirs.stamps.known {
		if merged != own && merged.isCurrent(n, one) && one.forks(s.of(n, self)) {
			return objection{}, fmt.Errorf("node %d: %w", peer.node, errForked)
		}
	}
	said := objection{self: self}
	if e := theirs.joined[self]; e.id != own.id {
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
func (k *keeper) hear(from int32, said objection, member bool) {
	o := &k.objections
	o.mu.Lock()
	before, objected := o.by[from]
	objects := said.stamp.id != 0 || said.entry.replaces(k.roster.current.Load().joined[said.self])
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
func (k *keeper) dropStrangers() {
	o := &k.objections
	o.mu.Lock()
	before := len(o.by)
	maps.DeleteFunc(o.by, func(_ int32, said objection) bool {
		return !said.heard.IsZero() && time.Since(said.heard) > k.strangerTimeout
	})
	dropped := len(o.by) < before
	o.mu.Unlock()
	if dropped {
		k.weighObjections()
	}
}

// weighObjections computes the refusal, and reports it.
func (k *keeper) weighObjections() { k.judged(k.updateRefusal()) }

// updateRefusal reports whether a refusal has begun.
func (k *keeper) updateRefusal() bool {
	o := &k.objections
	o.mu.Lock()
	defer o.mu.Unlock()
	var verdict *refusal
	if err := k.roster.checkSelf(); err != nil { // it was overtaken while it joined
		verdict = &refusal{err: err, forked: true, by: -1}
	}
	for _, from := range slices.Sorted(maps.Keys(o.by)) {
		r := o.by[from].judge(k.roster.current.Load(), k.cluster())
		if r != nil && (verdict == nil || !verdict.forked) {
			verdict, r.by = r, from
		}
	}
	before := o.verdict.Swap(verdict)
	switch {
	case verdict == nil:
	case errors.Is(verdict.err, errReplaced):
		closeOnce(o.replaced)
	default:
		closeOnce(o.forgot)
	}
	return before == nil && verdict != nil
}

// refused returns the reason why the cluster refuses this node's directory at present, or nil. It wraps
// errReplaced or errForgot.
func (k *keeper) refused() error {
	if r := k.objections.verdict.Load(); r != nil {
		return r.err
	}
	return nil
}

// verdict returns the details of the present refusal, or nil.
func (k *keeper) verdict() *refusal { return k.objections.verdict.Load() }

// lost reports whether the refusal comes from a recovery.
func (r *refusal) lost() bool { return errors.Is(r.err, givenUpError{}) }

// everRefused returns the channels that are closed when the refusal first wraps errReplaced, and errForgot.
func (k *keeper) everRefused() (replaced, forgot <-chan struct{}) {
	return k.objections.replaced, k.objections.forgot
}
