package raft

import (
	"cmp"
	"maps"
	"slices"

	"balsa/log"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

var (
	// ErrReplaced means that a node has joined the cluster with another data directory, or that an
	// operator has declared it lost.
	ErrReplaced = directory.ErrReplaced
	// ErrForgot means that a data directory lacks entries or votes that its node has stored before. It is an
	// older copy, or it is empty and the node has started as a founder.
	ErrForgot = directory.ErrForgot
)

// Folder is a part of a data directory that has a stamp of its own, in its StampFile.
type Folder = directory.Folder

// StampFile is the file in a Folder by which a Host notices an older copy. An empty one accepts any copy.
const StampFile = directory.StampFile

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
	h.directory, err = directory.Open(directory.Config{
		Node: int32(h.node), Incarnation: h.endpoint.Incarnation, NewID: directory.ID(id),
		Store: h.stable, HasPeers: c.Listener != nil, StrangerTimeout: 2 * refusalNews,
		Folders: [...]Folder{directory.Logs: c.Logs, directory.Metadata: c.Metadata},
		Cluster: h.cluster, LearnsCluster: c.Cluster != nil, Judged: h.followRefusal,
		PeerRefused: withPeer(func(p *peer) { p.refused.set() }),
		// The new directory's process may have been taken for a copy.
		PeerReplaced: withPeer(func(p *peer) { p.duplicates.clear() }),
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
			s.conns[link.ClassControl].Close()
		}
	}
}

// Refusal returns the reason why the cluster refuses this node's data directory at present, or nil. It wraps
// ErrReplaced or ErrForgot. Meanwhile the node has no links, and its replicas neither lead nor vote. To give
// the directory's state up, close the host and call Rejoin.
func (h *Host) Refusal() error { return h.directory.Refused() }

// OlderFolders returns the paths of the folders that are older than the rest of the data directory. If there
// are any, the Refusal lasts as long as the Host.
func (h *Host) OlderFolders() []string { return h.directory.OlderFolders() }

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

// Admitted returns a channel that is closed when the data directory is a member of its cluster: it is
// a founder, or the metadata group has admitted it. A joining node must found no group before that.
func (h *Host) Admitted() <-chan struct{} { return h.directory.Admitted() }

// Directory describes a node's data directory.
type Directory struct {
	ID      uint64 `json:"id"`
	Joining bool   `json:"joining,omitzero"`
	Term    uint64 `json:"term,omitzero"` // the latest one in the roster
	// Refused says that Host.Refusal is not nil. Forked adds that the directory's metadata may have entries
	// that the cluster's never had. Without it, that log is only shorter.
	Refused bool `json:"refused,omitzero"`
	Forked  bool `json:"forked,omitzero"`
	// Lost says that the refusal comes from a recovery. Objector is the peer that refuses, or NoNode.
	Lost     bool   `json:"-"`
	Objector NodeID `json:"-"`
}

// Directory returns that of this node.
func (h *Host) Directory() Directory {
	r := h.directory.Roster()
	d := Directory{ID: uint64(r.ID), Joining: r.State != directory.Member, Objector: NoNode}
	if refusal := h.directory.Verdict(); refusal != nil {
		d.Refused, d.Forked, d.Objector = true, refusal.Forked, NodeID(refusal.By)
		d.Lost = refusal.Lost()
	}
	for _, e := range r.Joined {
		d.Term = max(d.Term, e.Term)
	}
	return d
}

// ShutOut refuses all directories of some nodes, except the one with the given ID, which may be 0.
// The metadata group can admit new ones after the entry with term and index.
func (h *Host) ShutOut(cluster string, except map[NodeID]uint64, term uint64, index log.Index) error {
	entries := directory.Entries{}
	for node, id := range except {
		entry := directory.Entry{Term: term, Index: uint64(index), ID: cmp.Or(directory.ID(id), directory.LostID)}
		entries[directory.Node{Cluster: cluster, Node: int32(node)}] = entry
	}
	return h.directory.Merge(entries)
}

// ClaimTime is the time in which a running node calls a peer that has come back.
const ClaimTime = 2 * redialMax

// Claims returns a channel with the nodes of other clusters that list this node as a member.
func (h *Host) Claims() <-chan NodeID { return h.claims }
