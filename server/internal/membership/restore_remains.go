package membership

import (
	"path/filepath"
	"slices"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/partition"
)

// HasData reports whether BeginRestore would refuse a data directory.
func HasData(fsys vfs.FS, dir string) (bool, error) {
	if unfinished, err := fsys.Exists(filepath.Join(dir, unfinishedFile)); unfinished || err != nil {
		return false, err
	}
	return slices.ContainsFunc([]string{identityFile, partition.LogsDir, MetadataDir, raft.StableFile},
		func(name string) bool { return isUsed(fsys, filepath.Join(dir, name)) }), nil
}

// JoinInstead makes an empty data directory that of a node which joins its peers, as after a start
// with --join. It deletes the remains of a restore that did not finish, and refuses other data. The
// caller holds the directory's lock.
func JoinInstead(fsys vfs.FS, dir string, node raft.NodeID) error {
	if err := BeginRestore(fsys, dir); err != nil {
		return err
	}
	if err := writeIdentity(fsys, dir, identity{Version: identityVersion, NodeID: node, Joining: true}); err != nil {
		return err
	}
	if err := fsys.Remove(filepath.Join(dir, unfinishedFile)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
