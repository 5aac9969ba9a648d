package partition

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"maps"
	"path"
	"slices"

	"balsa/log"
	"balsa/log/vfs"
	"balsa/raft"
)

// fileChecks is the number of intact replicas whose files one sweep checks.
const fileChecks = 200

// checkFiles stops the replicas whose files were deleted or replaced while the node runs. They open again
// when the files are back, or are rebuilt if the other voters can do that. It goes on after the replica at
// which its last call has stopped.
func (m *Manager) checkFiles() {
	if mounted, _ := m.FS.Exists(m.logsDir); !mounted {
		return // the volume may only be unmounted, and the whole node withdraws
	}
	if len(m.unchecked) == 0 {
		m.mu.RLock()
		m.unchecked = slices.Collect(maps.Keys(m.replicas))
		m.mu.RUnlock()
	}
	for intact := 0; intact < fileChecks && len(m.unchecked) > 0; m.unchecked = m.unchecked[1:] {
		if r := m.lookup(m.unchecked[0]); r != nil && m.hasFiles(r) {
			intact++
		}
	}
}

// CheckAllFiles stops all replicas whose files are missing or were replaced. Call it before a node serves
// again whose LogsDir was away.
func (m *Manager) CheckAllFiles() {
	for _, r := range m.allReplicas() {
		m.hasFiles(r)
	}
}

// hasFiles reports whether a replica goes on with its files. It stops one that has lost some.
func (m *Manager) hasFiles(r *localReplica) bool {
	if r.takenOut() || r.plog.Ephemeral() {
		return false
	}
	reason := r.plog.CheckFiles()
	if !errors.Is(reason, log.ErrCorrupt) {
		return true
	}
	_ = r.group.Outdate(reason) // it fails only for an ephemeral replica
	return false
}

// checkPresent returns an error if opening a replica would create files in place of missing ones. Those
// would be in the way when the originals come back.
func (m *Manager) checkPresent(r *localReplica) error {
	if mounted, err := m.FS.Exists(m.logsDir); err == nil && !mounted {
		return fmt.Errorf("%s: %w", m.logsDir, fs.ErrNotExist)
	}
	names, err := m.FS.ReadDir(r.dir)
	if (errors.Is(err, fs.ErrNotExist) || err == nil && len(names) == 0) && m.Host.NeedsLog(r.id) {
		return fmt.Errorf("%s: %w", r.dir, raft.ErrLostLog)
	}
	return nil
}

// filesOf returns a checksum of the names and times of a replica's files. It is never 0.
func (m *Manager) filesOf(id raft.GroupID) uint64 {
	dir, sum := path.Join(m.logsDir, id.String()), fnv.New64a()
	names, _ := m.FS.ReadDir(dir)
	for _, name := range names {
		changed, _ := vfs.ModTime(m.FS, path.Join(dir, name))
		_, _ = fmt.Fprintln(sum, name, changed.UnixNano())
	}
	return sum.Sum64() | 1
}

// filesWatch tells when a damaged replica is worth another attempt. An attempt may read a whole segment.
type filesWatch struct{ seen, tried uint64 }

// due reports whether the files differ from those of the last attempt. They must not have changed since the
// last call, because opening a log cuts off the end of a file that is still being copied.
func (w *filesWatch) due(files uint64) bool {
	due := files == w.seen && files != w.tried
	if w.seen = files; due {
		w.tried = files
	}
	return due
}
