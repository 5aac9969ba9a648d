package membership

import (
	"encoding/json/v2"
	"path/filepath"
	"slices"

	"balsa/internal/jsonform"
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
// with --join. archive is that of their cluster. It deletes the remains of a restore that did not finish,
// and refuses other data. The caller holds the directory's lock.
func JoinInstead(fsys vfs.FS, dir string, node raft.NodeID, archive string) error {
	if err := BeginRestore(fsys, dir); err != nil {
		return err
	}
	id := identity{Version: identityVersion, NodeID: node, Joining: true, SkippedFor: archive}
	if err := writeIdentity(fsys, dir, id); err != nil {
		return err
	}
	if err := fsys.Remove(filepath.Join(dir, unfinishedFile)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// SkippedRestoreAdvice is for a node that finds no cluster after JoinInstead.
const SkippedRestoreAdvice = "The node has skipped its restore, because its archive is that of a cluster that has " +
	"run. If all nodes have lost their data, restore them with another, empty archive"

// SkippedRestore reports whether the node had still to join at its start, after JoinInstead.
func (n *Node) SkippedRestore() bool { return n.identity.SkippedFor != "" }

// SkippedFor returns the archive of JoinInstead if the data directory is still waiting for that cluster,
// and has no partition. Otherwise it returns "".
func SkippedFor(fsys vfs.FS, dir string) string {
	var id identity
	b, err := fsys.ReadFile(filepath.Join(dir, identityFile))
	if err != nil || json.Unmarshal(b, &id, jsonform.Lenient) != nil ||
		isUsed(fsys, filepath.Join(dir, partition.LogsDir)) {
		return ""
	}
	return id.SkippedFor
}

// UndoSkip makes a directory for which SkippedFor has an archive count as the remains of a restore. The
// caller holds the directory's lock.
func UndoSkip(fsys vfs.FS, dir string) error { return writeJSON(fsys, dir, unfinishedFile, struct{}{}) }
