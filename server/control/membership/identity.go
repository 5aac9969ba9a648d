package membership

import (
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"balsa/internal/jsonform"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/partition"
	"balsa/server/platform"
)

// identityFile says to which node and cluster the data directory belongs. A replica's votes and
// acknowledgements bind its node, so another node must not use the directory.
const identityFile = "node.json"

// MetadataDir is the metadata group's directory in the data directory.
const MetadataDir = "metadata"

// RequiredFiles names the files and folders of a data directory without which a node forgets its votes or
// acknowledgements.
func RequiredFiles() []string {
	return []string{raft.StableFile, filepath.Join(MetadataDir, raft.MetadataFile), partition.LogsDir}
}

type identity struct {
	Version int         `json:"version"`
	NodeID  raft.NodeID `json:"node_id"`
	// Joining is set in a new directory while its node joins a cluster and does not have the
	// metadata yet. The cluster may know the node from before its disk was lost, so all its
	// replicas have to join their groups anew.
	Joining bool `json:"joining,omitzero"`
	// Founding is a random token while a new directory waits for the other founders. Afterwards Founders has
	// their tokens. See founding.go.
	Founding string `json:"founding,omitempty"`
	Founders tokens `json:"founders,omitempty"`
	// Unasked says that the node has begun to join without the operator's consent. It is only read.
	Unasked bool `json:"unasked,omitzero"`
	// Rejoin is set from the operator's consent to give a refused directory up until it is a joiner's.
	Rejoin *rejoinOrder `json:"rolled_back,omitzero"`
	// LastStart says whether the node had --join when it last started. It may be empty.
	LastStart string `json:"last_start,omitempty"`
	// ClusterID is empty until the node is registered for the first time. A stored identity
	// without it gets it at the next start.
	ClusterID string `json:"cluster_id,omitempty"`
	// FromBackup says that a restore has made the directory.
	FromBackup bool `json:"from_backup,omitzero"`
	// SkippedFor is the archive because of which the node joins in place of a restore. It is set until the
	// node has joined. See JoinInstead.
	SkippedFor string `json:"restore_skipped_for,omitempty"`
	// Restored is a random token from a restore until the first start. See Node.FirstStart.
	Restored string `json:"restored,omitempty"`
}

const identityVersion = 1

// The values of identity.LastStart.
const (
	withJoin    = "with join"
	withoutJoin = "without join"
)

// assignDataDir assigns a new data directory to this node. It returns an error if the directory
// belongs to another node or is incomplete. joins says whether this node joins an existing cluster,
// and hasPeers whether it would found one together with other nodes.
func assignDataDir(fs vfs.FS, dir string, node raft.NodeID, joins, hasPeers bool) (identity, error) {
	var id identity
	if err := checkRestored(fs, dir); err != nil {
		return id, err
	}
	path := filepath.Join(dir, identityFile)
	b, err := fs.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		if err := checkComplete(fs, dir); err != nil {
			return id, err
		}
		hasMetadata, err := fs.Exists(filepath.Join(dir, MetadataDir, raft.MetadataFile))
		if err != nil {
			return id, fmt.Errorf("read data directory: %w", err)
		}
		joins = joins && !hasMetadata // a directory may have data but no identity
		id = identity{Version: identityVersion, NodeID: node, Joining: joins}
		if hasPeers && !joins && !hasMetadata {
			id.Founding = rand.Text()
		}
		return id, writeIdentity(fs, dir, id)
	}
	if err != nil {
		return id, fmt.Errorf("read %s: %w", path, err)
	}
	if err := json.Unmarshal(b, &id, jsonform.Lenient); err != nil {
		return id, fmt.Errorf("%s is damaged (%q): %w", path, b, err)
	}
	if id.Version != identityVersion {
		return id, fmt.Errorf("data directory %s has format version %d, this balsa reads version %d: "+
			"start the balsa that wrote it, or use another --data-dir", dir, id.Version, identityVersion)
	}
	if id.NodeID != node {
		return id, &otherNodeError{dir: dir, owner: id.NodeID, node: node}
	}
	return id, checkComplete(fs, dir)
}

// otherNodeError means that a data directory belongs to another node.
type otherNodeError struct {
	dir         string
	owner, node raft.NodeID
	clustered   bool // the node's settings name other nodes
}

func (e *otherNodeError) Error() string {
	problem := fmt.Sprintf("data directory %s belongs to node %d, this is node %d: ", e.dir, e.owner, e.node)
	if !e.clustered {
		return problem + fmt.Sprintf("use --node-id %d or another --data-dir", e.owner)
	}
	// The owner's id would be wrong advice: another machine of the cluster has it.
	return problem + fmt.Sprintf("if this machine ran balsa alone before, move the directory away, and it starts empty "+
		"as node %d. If the directory is that of node %d of this cluster, correct node-id or data-dir", e.node, e.owner)
}

func writeIdentity(fs vfs.FS, dir string, id identity) error {
	return writeJSON(fs, dir, identityFile, id)
}

// writeJSON replaces a file atomically and durably.
func writeJSON(fs vfs.FS, dir, name string, content any) error {
	path := filepath.Join(dir, name)
	b, err := json.Marshal(content, jsonform.Stable)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return platform.ReplaceFile(fs, path, b)
}

// checkComplete returns an error if the directory has partition logs, but not the metadata or the
// Raft terms and votes. Without the metadata all logs would look deleted. Without the votes a
// replica might vote twice in one term.
func checkComplete(fs vfs.FS, dir string) error {
	metadata, stable := filepath.Join(dir, MetadataDir, raft.MetadataFile), filepath.Join(dir, raft.StableFile)
	hasMetadata, err := fs.Exists(metadata)
	if err != nil {
		return fmt.Errorf("read data directory: %w", err)
	}
	hasStable, err := fs.Exists(stable) // created before the metadata
	if err != nil {
		return fmt.Errorf("read data directory: %w", err)
	}
	if hasMetadata && !hasStable {
		return fmt.Errorf("data directory %s has metadata but no %s: restore it, or start with an empty directory and --join", dir, stable)
	}
	logs, err := fs.ReadDir(filepath.Join(dir, partition.LogsDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read data directory: %w", err)
	}
	if len(logs) == 0 {
		return nil
	}
	for part, exists := range map[string]bool{metadata: hasMetadata, stable: hasStable} {
		if !exists {
			return fmt.Errorf("data directory %s has %d partition logs but no %s: restore it, or start with an empty directory and --join",
				dir, len(logs), part)
		}
	}
	return nil
}
