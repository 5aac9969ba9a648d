package partition

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"path"

	"balsa/raft"
)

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
		changed, _ := m.FS.ModTime(path.Join(dir, name))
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
