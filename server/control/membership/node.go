package membership

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// NodeConfig describes a starting broker.
type NodeConfig struct {
	Settings *config.Config
	FS       vfs.FS
	Dialer   peer.Dialer
	Image    func() *metadata.Image
	Logger   *slog.Logger
	// Joins says that a new data directory joins an existing cluster. It is the result of CheckEmpty.
	Joins bool
}

// Node is this broker as a member of its cluster. It is safe for concurrent use.
type Node struct {
	Dialer peer.Dialer

	id       raft.NodeID
	settings *config.Config
	fs       vfs.FS
	image    func() *metadata.Image
	logger   *slog.Logger
	identity identity // as the data directory had it at the start
	book     *addressBook
	names    *names
	founding founding
}

// OpenNode assigns a new data directory to this broker. It returns an error if the directory
// belongs to another node, or has lost data. The caller must hold the directory's lock.
func OpenNode(c NodeConfig) (*Node, error) {
	n := &Node{
		Dialer:   c.Dialer,
		id:       raft.NodeID(c.Settings.NodeID),
		settings: c.Settings,
		fs:       c.FS,
		image:    c.Image,
		logger:   c.Logger,
		book:     newAddressBook(),
		names:    newNames(c.Logger),
	}
	var err error
	n.identity, err = assignDataDir(c.FS, c.Settings.DataDir, n.id, c.Joins, len(n.otherPeers()) > 0)
	if err == nil && n.identity.Founding != "" {
		err = n.resumeFounding(c.Joins)
	}
	if err == nil && n.identity.Rejoin != nil {
		if err = n.rejoin(); err != nil {
			err = fmt.Errorf("prepare data directory %s to join again: %w", c.Settings.DataDir, err)
		}
	}
	if other, ok := errors.AsType[*otherNodeError](err); ok {
		other.clustered = len(n.namedOthers()) > 0
	}
	if err != nil {
		return n, err
	}
	if n.identity.Unasked && c.Settings.Join == "" && !c.Settings.JoinIfEmpty {
		return n, fmt.Errorf("data directory %s was empty or an older copy, and has not finished joining. %s",
			c.Settings.DataDir, n.emptyRemedies())
	}
	n.loadAddresses()
	n.founding.token, n.founding.founders = n.identity.Founding, n.identity.Founders
	n.founding.called = make(chan struct{}, 1)
	return n, nil
}

// resumeFounding looks at a directory that has waited for its founders. It is as good as empty, so it may
// still join. But the last release does not wait, and may have used it.
func (n *Node) resumeFounding(joins bool) error {
	switch used, err := n.Used(); {
	case err != nil:
		return err
	case used:
		n.identity.Founding = ""
	case joins:
		n.identity.Rejoin = &rejoinOrder{DropMetadata: true}
	}
	return nil
}

func (n *Node) placement() placement { return placement{node: n.id, address: n.settings.PeerAddress()} }

// seeds returns the addresses of the brokers that this node asks when it has to join.
func (n *Node) seeds() []string {
	switch {
	case n.settings.Join != "":
		return n.settings.JoinAddresses()
	case n.Joining(): // the founder of a cluster that has grown has no peers in its settings
		return n.knownOthers()
	}
	return n.otherPeers()
}

// Joining reports whether the node started without data in a cluster that may know it.
func (n *Node) Joining() bool { return n.identity.Joining }

// ClusterID returns the id of the cluster to which this node's data belongs, or an empty string if
// it is not known yet.
//
// The id in the metadata alone is not enough. After a start the node applies most of its metadata
// only when a leader has told it which entries are committed. Without the stored id it might accept
// the leader of another cluster.
func (n *Node) ClusterID() string { return cmp.Or(n.identity.ClusterID, n.image().ClusterID) }

// Founders returns the first members of the metadata group, or nil if this node joins an existing
// group.
func (n *Node) Founders() (members []raft.NodeID) {
	if n.Joining() || len(n.settings.Peers) == 0 && n.settings.Join != "" {
		return nil
	}
	for _, id := range n.settings.Brokers() {
		members = append(members, raft.NodeID(id))
	}
	return members
}
