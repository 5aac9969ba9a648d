package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/wire"
)

// StampInterval is the time between two stamps of a node that writes. It also bounds how long a node
// keeps the stamps of its peers only in memory.
const StampInterval = time.Second

// stampStore keeps the stamps in the term store. Only Keeper.Run writes them, so no request waits for
// the disk because of a stamp.
type stampStore struct {
	wrote  atomic.Bool   // a replica has stored an entry or a vote since the last stamp
	urgent chan struct{} // a peer has begun a run, whose stamp is stored at once

	mu sync.Mutex // guards the fields below
	stamps
	accepted bool // a peer has got the own stamp, and has not contradicted it
	unsaved  bool // known has changed
}

// openStamps reads the stamps, and begins a run if the node can have peers.
func (k *Keeper) openStamps() error {
	s := &k.stamps
	s.urgent = make(chan struct{}, 1)
	err := errors.Join(k.Store.Read(stampsKey, &s.stamps), k.Store.Read(pastsKey, pasts{&s.stamps}))
	if err != nil {
		return fmt.Errorf("read the stamps from the term store: %w", err)
	}
	if s.known == nil {
		s.known = map[Node]stamp{}
	}
	if !k.HasPeers {
		return nil
	}
	s.own = s.own.restarted(k.roster.current.Load().ID, k.Incarnation)
	return k.Store.Write(s.encoded())
}

// encoded returns the stamps as the term store has them.
func (s *stamps) encoded() Values {
	return Values{stampsKey: wire.Append(nil, s), pastsKey: wire.Append(nil, pasts{s})}
}

// NoteWrite is called after a replica has stored an entry or a vote.
func (k *Keeper) NoteWrite() {
	if s := &k.stamps; !s.wrote.Load() { // cheaper than a store on each append
		s.wrote.Store(true)
	}
}

// Run saves the stamps, and lets objections expire, until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	ticker := time.NewTicker(StampInterval)
	defer ticker.Stop()
	for last := false; !last; {
		select {
		case <-ticker.C:
		case <-k.stamps.urgent:
		case <-ctx.Done():
		}
		last = ctx.Err() != nil
		k.dropStrangers()
		k.saveStamps()
	}
}

// saveStamps raises the own stamp if that is due, and stores all changes. The stamp rises only after a
// peer has accepted the last one, so a node that is alone cannot count past the evidence against it.
func (k *Keeper) saveStamps() {
	s, folders := &k.stamps, k.raiseFolders()
	s.mu.Lock()
	next := stamps{s.own, s.known}
	raises := s.accepted && k.Refused() == nil && (s.wrote.Swap(false) || !s.own.confirmed())
	if raises {
		next.own.count++
	}
	if !raises && !s.unsaved && len(folders) == 0 {
		s.mu.Unlock()
		return
	}
	encoded := next.encoded()
	s.unsaved = false
	s.mu.Unlock()

	maps.Copy(encoded, folders)
	err := k.Store.Write(encoded)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil: // the next call tries again, and other writes report the disk's fault
		s.unsaved = true
		k.NoteWrite()
	case raises:
		s.own, s.accepted = next.own, false
	}
}

// ownStamp returns the stamp for the peers. A directory has none before it is a member of a known cluster.
func (k *Keeper) ownStamp() stamp {
	if k.roster.current.Load().State != Member || k.LacksCluster() {
		return stamp{}
	}
	k.stamps.mu.Lock()
	defer k.stamps.mu.Unlock()
	return k.stamps.own
}

// LacksCluster reports whether the node has yet to learn the id of its cluster.
func (k *Keeper) LacksCluster() bool { return k.LearnsCluster && k.Cluster() == "" }

// stampsToSend returns a copy of the stamps.
func (k *Keeper) stampsToSend() stamps {
	own := k.ownStamp()
	k.stamps.mu.Lock()
	defer k.stamps.mu.Unlock()
	return stamps{own, maps.Clone(k.stamps.known)}
}

// mergeStamps learns the stamps of a peer that has passed Keeper.examine.
func (k *Keeper) mergeStamps(peer Node, theirs stamps) {
	s, r := &k.stamps, k.roster.current.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.learn(r, peer, theirs.own)
	for n, one := range theirs.known {
		if n.Node != k.Node {
			s.learn(r, n, one)
		}
	}
	if theirs.known[Node{peer.Cluster, k.Node}].same(s.own) {
		s.accepted = true
	}
}

// learn keeps a stamp of another node if it is later than the known one. The caller holds s.mu.
func (s *stampStore) learn(r *Roster, n Node, is stamp) {
	was, known := s.known[n]
	fits := known || len(s.known) < maxStamps && len(n.Cluster) <= maxClusterID
	if is.same(was) || !fits || !r.isCurrent(n, is) || r.isCurrent(n, was) && !is.covers(was) {
		return
	}
	if is.run == was.run {
		is.past = cmp.Or(is.past, was.past)
	}
	if s.known[n], s.unsaved = is, true; is.run != was.run {
		select {
		case s.urgent <- struct{}{}:
		default:
		}
	}
}
