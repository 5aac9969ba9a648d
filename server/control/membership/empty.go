package membership

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"balsa/raft"
	"balsa/server/metadata"
)

// CheckEmpty decides whether a node joins an existing cluster if its data directory is empty. It changes
// nothing.
//
// It returns an error if the cluster knows the node, and the settings do not ask to join. The volume may only
// be missing, and the admission of an empty directory would shut the real one out. Brokers that do not answer
// are ignored: the node waits for them later (founding.go).
//
// A node that was added to the peers of a running cluster joins it. As a founder, it could begin a second
// cluster with other added nodes.
func CheckEmpty(c NodeConfig) (joins bool, err error) {
	if c.Settings.Join != "" {
		return true, nil
	}
	if has, err := c.FS.Exists(filepath.Join(c.Settings.DataDir, identityFile)); has || err != nil {
		return false, err
	}
	if has, err := HasData(c.FS, c.Settings.DataDir); has || err != nil {
		return false, err
	}
	n := &Node{id: raft.NodeID(c.Settings.NodeID), settings: c.Settings}
	answers, _ := askAbout(context.Background(), c.Dialer, n.placement(), n.otherPeers())
	newcomer := false
	for _, address := range slices.Sorted(maps.Keys(answers)) {
		a := answers[address]
		newcomer = newcomer || a.Newcomer
		problem := fmt.Sprintf("data directory %s is empty, but node %d is or was a member of the cluster at %s",
			c.Settings.DataDir, n.id, address)
		switch {
		case a.NeedsRestore:
			return false, fmt.Errorf("%s. Only `balsa restore` brings back its partitions with one or two replicas. "+
				"To give them up, start it with --join %s", problem, address)
		case a.Registered && !c.Settings.JoinIfEmpty:
			return false, fmt.Errorf("%s. %s", problem, n.emptyRemedies())
		}
		joins = joins || a.Registered
	}
	if joins {
		c.Logger.Warn("the data directory is empty, and join-if-empty is set: the other nodes will rebuild it",
			"dir", c.Settings.DataDir)
	}
	return joins || newcomer, nil
}

// emptyRemedies names both ways out for a known node without data.
func (n *Node) emptyRemedies() string {
	return strings.TrimSpace("If its volume is missing, mount it, or correct --data-dir and --node-id. " +
		"If its data is lost, start it with --join " + strings.Join(n.otherPeers(), ","))
}

// awaitsRestore reports whether a node of a restored cluster has replicas of a topic, although it has never
// registered. Such a node must not begin their groups empty. needed says that the other nodes cannot rebuild
// all of them.
func (j *joins) awaitsRestore(image *metadata.Image, node raft.NodeID) (awaits, needed bool) {
	if _, registered := image.Brokers[node]; !j.fromBackup || registered || image.Unregistered[node] {
		return false, false
	}
	for _, t := range image.Topics() {
		for _, p := range t.Partitions {
			if voters := p.Original(); !t.Internal() && slices.Contains(voters, node) {
				awaits, needed = true, needed || len(voters) < 3
			}
		}
	}
	return awaits, needed
}
