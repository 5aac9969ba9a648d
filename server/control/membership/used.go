package membership

import (
	"os"
	"path/filepath"
	"slices"

	"balsa/raft"
	"balsa/server/partition"
)

// Used reports whether the node has been a member of a cluster with its data directory, see
// raft.HostConfig.Used. A first start that crashed does not count.
func (n *Node) Used() (bool, error) {
	dir := n.settings.DataDir
	hasBytes := func(path ...string) bool {
		info, err := os.Stat(filepath.Join(dir, filepath.Join(path...))) // bbolt's files are outside log/vfs
		return err == nil && info.Size() > 0
	}
	// The term store is complete before the metadata is created.
	lostTerms := hasBytes(MetadataDir, raft.MetadataFile) && !hasBytes(raft.StableFile)
	logs, err := partition.StoredLogs(n.fs, dir)
	return n.identity.ClusterID != "" || len(logs) > 0 || lostTerms, err
}

// KnowsOthers reports whether the settings or the data directory name another node.
func (n *Node) KnowsOthers() bool { return len(n.knownOthers()) > 0 }

// knownOthers returns the peer addresses of those nodes.
func (n *Node) knownOthers() []string {
	others := n.namedOthers()
	for id, address := range n.book.lastSaved().Peers {
		if id != n.id && !slices.Contains(others, address) {
			others = append(others, address)
		}
	}
	return others
}
