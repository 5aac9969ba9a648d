package membership

import (
	"errors"
	"path/filepath"

	"balsa/raft"
	"balsa/server/archive/lease"
	"balsa/server/partition"
)

// A node whose data directory the cluster refuses waits, because the operator may still put the right one
// back. With the operator's consent the directory becomes a joiner's. It keeps each log until a leader has
// proven a majority without it.

// rejoinOrder says what the next start must do with a directory that is given up.
type rejoinOrder struct {
	// DropMetadata is set if the node's metadata may have entries that the cluster's never had. Otherwise that
	// log is a prefix of the cluster's, and may be needed for a recovery.
	DropMetadata bool `json:"drop_metadata,omitzero"`
}

// mayRejoin reports whether the node gives its refused data directory up without `balsa cluster recover`.
//
// --join gives up no older copy: the snapshots of the other nodes may be reverted next. But a node that keeps
// --join in its settings is replaced whenever it starts without its volume. The same setting undoes that, if
// ask shows that the replacement has ended.
func (m *Members) mayRejoin(refusal error, d raft.Directory, ask func() map[string]joinAnswer) bool {
	n := m.node
	joins := n.settings.Join != ""
	if n.ClusterID() == "" { // it was empty, and no peer answered CheckEmpty
		return joins || n.settings.JoinIfEmpty
	}
	return joins && n.identity.LastStart == withJoin && errors.Is(refusal, raft.ErrReplaced) && !d.Lost &&
		n.isVacant(ask())
}

// isVacant reports whether the cluster has a majority without this node, hears no other process of it, and
// expects it at its present address. A replacement on another machine may only be restarting.
func (n *Node) isVacant(answers map[string]joinAnswer) (vacant bool) {
	for _, a := range answers {
		if a.ClusterID != n.ClusterID() || !a.Led {
			continue
		}
		if vacant = a.Unheard && a.Peers[n.id] == n.settings.PeerAddress(); !vacant {
			return false
		}
	}
	return vacant
}

// orderRejoin makes the node's next start that of a joiner. The node must have stopped serving. forked is
// raft.Directory.Forked.
func (m *Members) orderRejoin(forked bool) error {
	n := m.node
	id := n.identity
	if m.serving() {
		id.ClusterID = n.ClusterID()
	}
	if !n.Founding() {
		id.Founding, id.Founders = "", n.founding.storedFounders()
	}
	id.Rejoin = &rejoinOrder{DropMetadata: forked || id.ClusterID == "" || len(m.metadata.Voters()) == 1}
	return writeIdentity(n.fs, n.settings.DataDir, id)
}

// rejoin carries out identity.Rejoin. After a crash it begins again.
func (n *Node) rejoin() error {
	dir := n.settings.DataDir
	logs, err := partition.StoredLogs(n.fs, dir)
	if err != nil {
		return err
	}
	if err := raft.Rejoin(dir, logs); err != nil {
		return err
	}
	if n.identity.Rejoin.DropMetadata {
		if err := raft.DropMetadata(filepath.Join(dir, MetadataDir)); err != nil {
			return err
		}
	}
	if err := n.fs.RemoveAll(filepath.Join(dir, lease.RecordFile)); err != nil { // it would fence the node
		return err
	}
	n.identity.Rejoin, n.identity.Joining, n.identity.Unasked, n.identity.Founding = nil, true, false, ""
	return writeIdentity(n.fs, dir, n.identity)
}
