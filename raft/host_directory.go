package raft

import (
	"cmp"
	"maps"
	"slices"

	"balsa/internal/wire"
	"balsa/log"
)

var (
	// ErrReplaced means that a node has joined the cluster with another data directory, or that an
	// operator has declared it lost.
	ErrReplaced = errReplaced
	// ErrForgot means that a data directory lacks entries or votes that its node has stored before. It is an
	// older copy, or it is empty and the node has started as a founder.
	ErrForgot = errForgot
)

// refusalNews is how long a refused peer counts as such. One that still runs calls again sooner.
const refusalNews = dialTimeout + 2*redialMax

// openDirectory reads the roster and the stamps.
func (h *Host) openDirectory(c HostConfig) error {
	id, err := newIncarnation()
	if err != nil {
		return err
	}
	withPeer := func(f func(*peer)) func(int32) {
		return func(node int32) {
			if p := h.peer(NodeID(node)); p != nil {
				f(p)
			}
		}
	}
	h.directory, err = openKeeper(keeperConfig{
		node: int32(h.node), incarnation: h.endpoint.incarnation, newID: directoryID(id),
		stable: directoryBucketOf{h.stable}, hasPeers: c.Listener != nil, strangerTimeout: 2 * refusalNews,
		cluster: h.cluster, learnsCluster: c.Cluster != nil, judged: h.followRefusal,
		peerRefused: withPeer(func(p *peer) { p.refused.set() }),
		// The new directory's process may have been taken for a copy.
		peerReplaced: withPeer(func(p *peer) { p.duplicates.clear() }),
	})
	if err == nil {
		h.updateWithdrawn()
	}
	return err
}

// followRefusal withdraws the replicas of a node that is refused, and drops its links.
func (h *Host) followRefusal(began bool) {
	if h.updateWithdrawn(); !began {
		return
	}
	h.mu.Lock()
	peers := slices.Collect(maps.Values(h.peers))
	h.mu.Unlock()
	for _, p := range peers {
		if s := p.current(); s != nil {
			s.conns[classControl].close()
		}
	}
}

// Refusal returns the reason why the cluster refuses this node's data directory at present, or nil. It wraps
// ErrReplaced or ErrForgot. Meanwhile the node has no links, and its replicas neither lead nor vote. To give
// the directory's state up, close the host and call Rejoin.
func (h *Host) Refusal() error { return h.directory.refused() }

// RefusedPeers returns the nodes that run, but with a data directory that the cluster refuses.
func (h *Host) RefusedPeers() (nodes []NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for node, p := range h.peers {
		if p.refused.isSet() && !p.refused.longAgo(refusalNews) && !p.beats.alive() {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Replaced returns a channel that is closed when Refusal first wraps ErrReplaced.
//
// Deprecated: use Refusal, which also shows when the refusal ends.
func (h *Host) Replaced() <-chan struct{} {
	replaced, _ := h.directory.everRefused()
	return replaced
}

// Forgot returns a channel that is closed when Refusal first wraps ErrForgot.
//
// Deprecated: use Refusal, which also shows when the refusal ends.
func (h *Host) Forgot() <-chan struct{} {
	_, forgot := h.directory.everRefused()
	return forgot
}

// Admitted returns a channel that is closed when the data directory is a member of its cluster: it is
// a founder, or the metadata group has admitted it. A joining node must found no group before that.
func (h *Host) Admitted() <-chan struct{} { return h.directory.admitted() }

// Directory describes a node's data directory.
type Directory struct {
	ID      uint64 `json:"id"`
	Joining bool   `json:"joining,omitempty"`
	// Listed says that the roster names this directory, so the node's earlier ones are refused.
	//
	// Deprecated: use Joining, which says whether the directory is admitted.
	Listed bool   `json:"listed,omitempty"`
	Term   uint64 `json:"term,omitempty"` // the latest one in the roster
	// Refused says that Host.Refusal is not nil. Forked adds that the directory's metadata may have entries
	// that the cluster's never had. Without it, that log is only shorter.
	Refused bool `json:"refused,omitempty"`
	Forked  bool `json:"forked,omitempty"`
	// Lost says that the refusal comes from a recovery. Objector is the peer that refuses, or NoNode.
	Lost     bool   `json:"-"`
	Objector NodeID `json:"-"`
}

// Directory returns that of this node.
func (h *Host) Directory() Directory {
	r := h.directory.currentRoster()
	d := Directory{ID: uint64(r.id), Joining: r.state != directoryMember, Objector: NoNode}
	if refusal := h.directory.verdict(); refusal != nil {
		d.Refused, d.Forked, d.Objector = true, refusal.forked, NodeID(refusal.by)
		d.Lost = refusal.lost()
	}
	for _, e := range r.joined {
		d.Listed, d.Term = d.Listed || e.id == r.id, max(d.Term, e.term)
	}
	return d
}

// ShutOut refuses all directories of some nodes, except the one with the given ID, which may be 0.
// The metadata group can admit new ones after the entry with term and index.
func (h *Host) ShutOut(cluster string, except map[NodeID]uint64, term uint64, index log.Index) error {
	entries := rosterEntries{}
	for node, id := range except {
		entry := rosterEntry{term: term, index: uint64(index), id: cmp.Or(directoryID(id), noDirectory)}
		entries[clusterNode{cluster: cluster, node: int32(node)}] = entry
	}
	return h.directory.mergeRoster(entries)
}

// directoryBucketOf is the directoryStore in a term store.
type directoryBucketOf struct{ *stableDB }

// readDirectory implements directoryStore.
func (d directoryBucketOf) readDirectory(key string, m wire.Message) error {
	if value, ok := d.content.Load().get(directoryBucket, []byte(key)); ok {
		return wire.Decode(value, m)
	}
	return nil
}

// writeDirectory implements directoryStore.
func (d directoryBucketOf) writeDirectory(values directoryValues) error {
	return d.change(func(tx *stableTx) {
		for key, value := range values {
			tx.put(directoryBucket, []byte(key), value)
		}
	})
}
