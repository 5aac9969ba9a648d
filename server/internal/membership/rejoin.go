package membership

import (
	"errors"
	"path/filepath"

	"balsa/internal/archive/lease"
	"balsa/raft"
	"balsa/server/partition"
)

// A node whose data directory the cluster refuses waits, because the operator may still put the right one
// back. With the operator's consent the directory becomes a joiner's. It keeps each log until a leader has
// proven a majority without it.

// rejoinOrder says what the next start must do with a directory that is given up.
type rejoinOrder struct {
	// DropMetadata is set if the node's metadata may have entries that the cluster's never had. Otherwise that
	// log is a prefix of the cluster's, and may be needed for a recovery.
	DropMetadata bool `json:"drop_metadata,omitempty"`
}

// mayRejoin reports whether the settings consent to giving up the data directory after a refusal.
//
// A --join that the node has had all along is no consent: it was not given with this refusal in mind. Nodes
// that were added to a cluster often keep that setting, and their snapshots may be reverted in turn.
//
// Nor does --join give up a directory that has gone on separately, or that a recovery has named as lost. It may have
// the only copy of some records, so the operator must see the plan of a recovery, or move it away.
func (m *Members) mayRejoin(refusal error, d raft.Directory) bool {
	n := m.node
	joins := n.settings.Join != ""
	if n.ClusterID() == "" { // it was empty, and no peer answered CheckEmpty
		return joins || n.settings.JoinIfEmpty
	}
	return joins && n.joinWouldConsent(refusal, d)
}

// joinWouldConsent reports whether a start with --join would give up the refused directory.
func (n *Node) joinWouldConsent(refusal error, d raft.Directory) bool {
	forgot := errors.Is(refusal, raft.ErrForgot)
	switch {
	case d.Lost, forgot && d.Forked:
		return false
	case n.identity.LastStart == "":
		return forgot && len(n.settings.Peers) > 0
	}
	return n.identity.LastStart == withoutJoin
}

// orderRejoin makes the node's next start that of a joiner. The node must have stopped serving. forked is
// raft.Directory.Forked.
func (m *Members) orderRejoin(forked bool) error {
	n := m.node
	id := n.identity
	if m.serving() {
		id.ClusterID = n.ClusterID()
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
	n.identity.Rejoin, n.identity.Joining, n.identity.Unasked = nil, true, false
	return writeIdentity(n.fs, dir, n.identity)
}
