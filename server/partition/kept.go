package partition

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"

	"balsa/raft"
)

// KeptLog is a log that the metadata does not assign to this node, although it records neither a deletion
// nor a move of it, or a log that a recovery has passed over. It may be the only copy of its records, so only
// an operator deletes it.
type KeptLog struct {
	Dir   string
	Bytes int64
	moved bool // the metadata records a move, but see Manager.awaitsLeader
}

// KeptLogs returns the kept logs, the largest first. It does not touch the disk. The caller must not
// change the result.
func (m *Manager) KeptLogs() []KeptLog {
	if kept := m.kept.Load(); kept != nil {
		return *kept
	}
	return nil
}

// setKept replaces the kept logs, and fills in their sizes. The caller holds m.syncing.
func (m *Manager) setKept(kept []KeptLog) {
	before := map[string]int64{}
	for _, k := range m.KeptLogs() {
		before[k.Dir] = k.Bytes
	}
	for i := range kept {
		k := &kept[i]
		bytes, known := before[k.Dir]
		if !known {
			bytes = m.sizeOf(k.Dir)
		}
		switch k.Bytes = bytes; {
		case known:
		case k.moved:
			m.Logger.Info("keeping the log of a moved replica until its partition has a leader", "dir", k.Dir)
		default:
			m.Logger.Warn("keeping a log that the metadata does not explain: see `balsa doctor`",
				"dir", k.Dir, "bytes", k.Bytes)
		}
	}
	slices.SortStableFunc(kept, func(a, b KeptLog) int { return cmp.Compare(b.Bytes, a.Bytes) })
	m.kept.Store(&kept)
}

// keptChanged reports whether a kept log has been deleted by hand, assigned to this node, or may go now.
func (m *Manager) keptChanged() bool {
	return slices.ContainsFunc(m.KeptLogs(), func(k KeptLog) bool {
		id, _ := raft.ParseGroupID(path.Base(k.Dir))
		_, err := m.FS.ReadDir(k.Dir)
		image := m.image.Load()
		return errors.Is(err, fs.ErrNotExist) || assigned(image, id, m.Node) || k.moved && !m.awaitsLeader(image, id)
	})
}

// sizeOf returns the bytes of the readable files in dir.
func (m *Manager) sizeOf(dir string) (bytes int64) {
	names, _ := m.FS.ReadDir(dir)
	for _, name := range names {
		if f, err := m.FS.OpenFile(path.Join(dir, name), false); err == nil {
			size, _ := f.Size()
			bytes += size
			_ = f.Close() // nothing was written
		}
	}
	return bytes
}
