package membership

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"balsa/internal/archive/lease"
	"balsa/internal/human"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/partition"
	"balsa/server/peer"
)

// A node whose data directory is empty or rolled back joins its cluster again without --join, unless that
// would lose records. Its admission shuts its previous directory out, which may only be unmounted.

// rollback says what the next start must do with a directory that has forgotten writes.
type rollback struct {
	// DropMetadata is set if the node may have elected a metadata leader of its own. Otherwise that log is
	// a prefix of the cluster's, and may be needed for a recovery.
	DropMetadata bool `json:"drop_metadata,omitempty"`
}

// NoteForgotten makes the node's next start that of a joiner. The node must have stopped serving.
func (m *Members) NoteForgotten() error {
	n := m.node
	id := n.identity
	if m.serving() {
		id.ClusterID = n.ClusterID()
	}
	id.RolledBack = &rollback{DropMetadata: id.ClusterID == "" || len(m.metadata.Voters()) == 1}
	return writeIdentity(n.fs, n.settings.DataDir, id)
}

// rejoin carries out identity.RolledBack. After a crash it begins again.
func (n *Node) rejoin() error {
	dir := n.settings.DataDir
	logs, err := partition.StoredLogs(n.fs, dir)
	if err != nil {
		return err
	}
	if err := raft.Rejoin(dir, logs); err != nil {
		return err
	}
	if n.identity.RolledBack.DropMetadata {
		if err := raft.DropMetadata(filepath.Join(dir, MetadataDir)); err != nil {
			return err
		}
	}
	if err := n.fs.RemoveAll(filepath.Join(dir, lease.RecordFile)); err != nil { // it would fence the node
		return err
	}
	n.identity.RolledBack, n.identity.Joining, n.identity.Unasked = nil, true, true
	return writeIdentity(n.fs, dir, n.identity)
}

// isKnown reports whether another broker knows this node, which has no data. The node must then join. The
// error says why that needs --join. Brokers that do not answer are ignored: they notice the loss later.
func isKnown(d peer.Dialer, self placement, others []string) (known bool, err error) {
	answers, _ := askAbout(context.Background(), d, self, others)
	for address, answer := range answers {
		if answer.Registered && !answer.Rebuilds {
			why := cmp.Or(answer.Obstacle, "that node runs an earlier release")
			return false, fmt.Errorf("node %d is or was a member of cluster %s (says %s), but has no data, and %s. "+
				"Check the node id and the volume. If the data is lost, start it with --join %s",
				self.node, answer.ClusterID, address, why, address)
		}
		known = known || answer.Registered
	}
	return known, nil
}

// obstacle returns the reason why only an operator may replace the directory of a node, or "". A question
// gets only lasting reasons, because they end the node.
func (j *joins) obstacle(image *cluster.Image, r joinRequest) string {
	var held, thin, degraded int64
	for _, t := range image.Topics {
		if image.Routing.Queue(t.Name).IsExclusive() {
			continue // it has ended with its connection
		}
		for number, p := range t.Partitions {
			voters := p.Original()
			if !slices.Contains(voters, r.Node) {
				continue
			}
			lacks := func(n raft.NodeID) bool { return n == r.Node || !j.inSync(n, t.ID, int32(number)) }
			switch held++; {
			case len(voters) < 3:
				thin++
			case !r.Ask && 2*len(slices.DeleteFunc(slices.Clone(voters), lacks)) <= len(voters):
				degraded++
			}
		}
	}
	switch b, registered := image.Brokers[r.Node]; {
	case image.Unregistered[r.Node] && held == 0:
		return "it was removed from the cluster"
	case j.awaitsRestore(image, r.Node) && thin > 0:
		return "only `balsa restore` brings back its " + human.Plural(thin, "partition") + " with one or two replicas"
	case !registered: // it is new, or a recovery has shut its directory out
		return ""
	case b.PeerAddress != r.PeerAddress:
		return "the cluster knows it at another address, " + b.PeerAddress
	case thin > 0:
		return "the others cannot rebuild its " + human.Plural(thin, "partition") + " with one or two replicas"
	case degraded > 0:
		return "the others have no majority in sync for " + human.Plural(degraded, "partition") + " at present"
	}
	return ""
}

// awaitsRestore reports whether a node of a restored cluster has replicas of a topic, although it has
// never registered. Such a node must not begin their groups empty.
func (j *joins) awaitsRestore(image *cluster.Image, node raft.NodeID) bool {
	if _, registered := image.Brokers[node]; !j.fromBackup || registered || image.Unregistered[node] {
		return false
	}
	holds := func(p cluster.Partition) bool { return slices.Contains(p.Original(), node) }
	for _, t := range image.Topics {
		if !t.Internal() && slices.ContainsFunc(t.Partitions, holds) {
			return true
		}
	}
	return false
}

// Obstacle returns the reason why this node waits for an operator before it joins, or "".
func (m *Members) Obstacle() string {
	if err := m.joins.refusal.Load(); err != nil && !m.joins.host.Directory().Listed {
		return (*err).Error()
	}
	return ""
}

// refused returns the error for the obstacle in an answer to this node's request to join.
func (j *joins) refused(obstacle string) error {
	err := fmt.Errorf("the data directory of node %d is empty or an older copy, and %s: "+
		"mount the right volume, or start the node with --join to give its data up", j.node, obstacle)
	j.refusal.Store(&err)
	return err
}
