package raft

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/wire"
)

// ErrForgot means that a data directory lacks entries or votes that its node has stored before. It is an
// older copy, or it is empty and the node has started as a founder.
var ErrForgot = errors.New("its data directory is older than the cluster remembers it")

// stampInterval is the time between two stamps of a node that writes. It also bounds how long a node
// keeps the stamps of its peers only in memory.
const stampInterval = time.Second

var stampsKey = []byte("stamps")

// stampStore keeps the stamps in the term store. Only Host.keepStamps writes them, so no request waits for
// the disk because of a stamp.
type stampStore struct {
	wrote  atomic.Bool   // a replica has stored an entry or a vote since the last stamp
	urgent chan struct{} // a peer has begun a run, whose stamp is stored at once
	forgot chan struct{} // see Host.Forgot

	mu sync.Mutex // guards the fields below
	stamps
	accepted bool // a peer has got the own stamp, and has not contradicted it
	unsaved  bool // known has changed
	// evidence has stamps of this node that its own does not cover. They prove nothing if the directory
	// turns out to be a joiner.
	evidence map[clusterNode]stamp
}

// openStamps reads the stamps, and begins a run if the node can have peers.
func (h *Host) openStamps() error {
	s := &h.stamps
	s.urgent, s.forgot, s.evidence = make(chan struct{}, 1), make(chan struct{}), map[clusterNode]stamp{}
	if err := h.stable.readDirectory(stampsKey, &s.stamps); err != nil {
		return fmt.Errorf("read the stamps from the term store: %w", err)
	}
	if s.known == nil {
		s.known = map[clusterNode]stamp{}
	}
	if h.listener == nil {
		return nil
	}
	s.own = s.own.restarted(h.roster.current.Load().id, h.incarnation)
	return h.stable.writeDirectory(stampsKey, wire.Append(nil, &s.stamps))
}

// noteWrite is called after a replica has stored an entry or a vote.
func (s *stampStore) noteWrite() {
	if !s.wrote.Load() { // cheaper than a store on each append
		s.wrote.Store(true)
	}
}

// keepStamps saves the stamps until ctx ends.
func (h *Host) keepStamps(ctx context.Context) {
	ticker := time.NewTicker(stampInterval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		select {
		case <-ticker.C:
		case <-h.stamps.urgent:
		case <-ctx.Done():
		}
		h.saveStamps()
	}
}

// saveStamps raises the own stamp if that is due, and stores all changes. The stamp rises only after a
// peer has accepted the last one, so a node that is alone cannot count past the evidence against it.
func (h *Host) saveStamps() {
	s := &h.stamps
	s.mu.Lock()
	next := stamps{s.own, s.known}
	raises := s.accepted && (s.wrote.Swap(false) || !s.own.confirmed())
	if raises {
		next.own.count++
	}
	if !raises && !s.unsaved {
		s.mu.Unlock()
		return
	}
	encoded := wire.Append(nil, &next)
	s.unsaved = false
	s.mu.Unlock()

	err := h.stable.writeDirectory(stampsKey, encoded)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil: // the next call tries again, and other writes report the disk's fault
		s.unsaved = true
		s.noteWrite()
	case raises:
		s.own, s.accepted = next.own, false
	}
}

// ownStamp returns the stamp for the peers. A directory has none before it is a member of a known cluster.
func (h *Host) ownStamp() stamp {
	if h.roster.current.Load().state != directoryMember || h.lacksCluster() {
		return stamp{}
	}
	h.stamps.mu.Lock()
	defer h.stamps.mu.Unlock()
	return h.stamps.own
}

func (h *Host) lacksCluster() bool { return h.learnsCluster && h.cluster() == "" }

// stampsToSend returns a copy of the stamps.
func (h *Host) stampsToSend() stamps {
	own := h.ownStamp()
	h.stamps.mu.Lock()
	defer h.stamps.mu.Unlock()
	return stamps{own, maps.Clone(h.stamps.known)}
}

// mergeStamps learns the stamps of a peer. It returns ErrForgot, and learns nothing, if that peer is an
// image of the past: it may belong to a copy of the cluster, whose stamps have counted on.
func (h *Host) mergeStamps(peer clusterNode, theirs stamps) error {
	s, r, self := &h.stamps, h.roster.current.Load(), clusterNode{peer.cluster, h.node}
	defer h.weighEvidence()
	s.mu.Lock()
	defer s.mu.Unlock()
	// Within a run the peer must judge by itself, because its messages can overtake each other.
	was, is := s.known[peer], theirs.own
	if r.isCurrent(peer, was) && is.id != 0 && is.run != was.run && !is.covers(was) {
		return fmt.Errorf("node %d: %w", peer.node, ErrForgot)
	}
	s.learn(r, peer, theirs.own)
	for n, one := range theirs.known {
		if n.node != h.node {
			s.learn(r, n, one)
		}
	}
	switch told, e := theirs.known[self], r.joined[self]; {
	case r.isCurrent(self, told) && !s.own.covers(told):
		s.evidence[self] = told
	case h.lacksCluster() && e.id != 0 && e.id != r.id: // it is new, so it cannot have been replaced
		s.evidence[self] = stamp{id: e.id}
	case told == s.own:
		s.accepted = true
	}
	return nil
}

// learn keeps a stamp of another node if it is later than the known one. The caller holds s.mu.
func (s *stampStore) learn(r *roster, n clusterNode, is stamp) {
	was, known := s.known[n]
	fits := known || len(s.known) < maxStamps && len(n.cluster) <= maxClusterID
	if is == was || !fits || !r.isCurrent(n, is) || r.isCurrent(n, was) && !is.covers(was) {
		return
	}
	if s.known[n], s.unsaved = is, true; is.run != was.run {
		select {
		case s.urgent <- struct{}{}:
		default:
		}
	}
}

// weighEvidence closes the channel of Forgot if a peer has contradicted this directory, and it is a member.
func (h *Host) weighEvidence() {
	s, r := &h.stamps, h.roster.current.Load()
	if r.state != directoryMember || h.roster.checkSelf() != nil {
		return
	}
	cluster := h.cluster()
	s.mu.Lock()
	defer s.mu.Unlock()
	for self, told := range s.evidence {
		if r.isCurrent(self, told) && (cluster == "" || cluster == self.cluster) && h.checkMemory() == nil {
			close(s.forgot)
		}
	}
}

// checkMemory returns ErrForgot if this directory is known to have forgotten writes.
func (h *Host) checkMemory() error {
	select {
	case <-h.stamps.forgot:
		return fmt.Errorf("node %d: %w", h.node, ErrForgot)
	default:
		return nil
	}
}

// Forgot returns a channel that is closed when a peer proves that the data directory has forgotten writes.
// The host then refuses all peers. The caller should close it, and call Rejoin.
func (h *Host) Forgot() <-chan struct{} { return h.stamps.forgot }
