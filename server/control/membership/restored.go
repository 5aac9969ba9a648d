package membership

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/partition"
)

// unfinishedFile exists in a data directory while a restore writes it.
const unfinishedFile = "restore-unfinished"

// ErrHasData means that a restore would overwrite the data of a node.
var ErrHasData = errors.New("the data directory has the data of a node")

// BeginRestore prepares a data directory for a restore. It deletes the remains of one that did not
// finish, and nothing else. The caller holds the directory's lock.
func BeginRestore(fsys vfs.FS, dir string) error {
	again, err := fsys.Exists(filepath.Join(dir, unfinishedFile))
	if err != nil {
		return err
	}
	for _, name := range []string{identityFile, partition.LogsDir, MetadataDir, raft.StableFile} {
		path := filepath.Join(dir, name)
		if again {
			err = fsys.RemoveAll(path)
		} else if isUsed(fsys, path) {
			err = fmt.Errorf("%w: %s exists", ErrHasData, path)
		}
		if err != nil {
			return err
		}
	}
	if err := writeJSON(fsys, dir, unfinishedFile, struct{}{}); err != nil {
		return err
	}
	return errors.Join(fsys.MkdirAll(filepath.Join(dir, MetadataDir)), fsys.MkdirAll(filepath.Join(dir, partition.LogsDir)))
}

// isUsed reports whether there is a file, or a directory that is not empty.
func isUsed(fsys vfs.FS, path string) bool {
	names, err := fsys.ReadDir(path)
	return len(names) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist)
}

// FinishRestore makes a restored data directory that of a node of a cluster. announce says that its
// first start must be announced, see Node.FirstStart.
func FinishRestore(fsys vfs.FS, dir string, node raft.NodeID, clusterID string, announce bool) error {
	id := identity{Version: identityVersion, NodeID: node, ClusterID: clusterID, FromBackup: true}
	if announce {
		id.Restored = rand.Text()
	}
	if err := writeIdentity(fsys, dir, id); err != nil {
		return err
	}
	if err := fsys.Remove(filepath.Join(dir, unfinishedFile)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// FirstStart calls announce if the data directory is restored and has never run. After a crash it
// calls it again, with the same token. It must return before the node opens a replica.
func (n *Node) FirstStart(announce func(cluster, token string) error) error {
	if n.identity.Restored == "" {
		return nil
	}
	if err := announce(n.identity.ClusterID, n.identity.Restored); err != nil {
		return err
	}
	n.identity.Restored = ""
	return writeIdentity(n.fs, n.settings.DataDir, n.identity)
}

func checkRestored(fsys vfs.FS, dir string) error {
	unfinished, err := fsys.Exists(filepath.Join(dir, unfinishedFile))
	if unfinished {
		return fmt.Errorf("the restore into data directory %s did not finish: run `balsa restore` again, or empty the directory", dir)
	}
	return err
}
