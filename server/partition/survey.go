package partition

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"balsa/log"
	"balsa/log/vfs"
	"balsa/raft"
)

// Remains describes the data that this node has of one group, for the recovery from a lost majority.
type Remains struct {
	raft.Standing
	Group raft.GroupID `json:"group"`
	End   log.Offset   `json:"end"`
	// LastRecord is the timestamp of the last record in ms, or 0 if it is unknown.
	LastRecord int64 `json:"last_record,omitzero"`
	// RecordEpoch is the leader epoch of the last record, or 0 if it is unknown.
	RecordEpoch log.Epoch `json:"record_epoch,omitzero"`
	// Unreadable is the reason why the log cannot be opened. Damaged says that it never can.
	Unreadable string `json:"unreadable,omitempty"`
	Damaged    bool   `json:"damaged,omitzero"`
}

// HasEntries reports whether there is a log with entries. r may be nil.
func (r *Remains) HasEntries() bool { return r != nil && r.LastIndex > 0 }

// StoredLogs returns the groups that have a log in a data directory.
func StoredLogs(fs vfs.FS, dir string) (ids []raft.GroupID, err error) {
	names, err := fs.ReadDir(path.Join(dir, LogsDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("list replicas: %w", err)
	}
	for _, name := range names {
		if id, ok := raft.ParseGroupID(name); ok {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// Survey describes all replicas on the disk, also if the node has no metadata to open them by.
func (m *Manager) Survey() ([]*Remains, error) {
	m.setFailedAside()
	m.syncing.Lock()
	defer m.syncing.Unlock()
	ids, err := StoredLogs(m.FS, m.Dir)
	if err != nil {
		return nil, err
	}
	all := map[raft.GroupID]*Remains{}
	m.mu.RLock()
	for _, id := range slices.AppendSeq(ids, maps.Keys(m.aside)) {
		all[id] = &Remains{Group: id}
	}
	m.mu.RUnlock()
	list := slices.Collect(maps.Values(all))
	return list, inParallel(openConcurrency, list, func(r *Remains) error {
		if err := m.describe(r); err != nil {
			r.Unreadable, r.Damaged = err.Error(), setAside{reason: err}.damaged()
		}
		return nil
	})
}

// describe fills in r. The caller holds m.syncing.
func (m *Manager) describe(r *Remains) error {
	if open := m.lookup(r.Group); open != nil {
		r.Standing = open.group.Standing()
		r.describeEnd(open.plog)
		return open.plog.Failed()
	}
	m.mu.RLock()
	reason := m.aside[r.Group].reason
	m.mu.RUnlock()
	if reason != nil && (!errors.Is(reason, raft.ErrOutdated) || errors.Is(reason, log.ErrCorrupt)) {
		return reason // opening a log that has lost files would create them
	}
	plog, checkpoint, err := m.openLog(path.Join(m.logsDir, r.Group.String()), shardConfig) // nothing is appended
	if err != nil {
		return err
	}
	r.describeEnd(plog)
	r.Standing, err = m.Host.Standing(r.Group, plog, checkpoint)
	return errors.Join(err, plog.Close())
}

func (r *Remains) describeEnd(plog *log.Log) {
	r.End = plog.NextOffset()
	if index, _, err := plog.IndexOf(r.End - 1); err == nil {
		if info, err := plog.Info(index); err == nil {
			r.LastRecord, r.RecordEpoch = max(info.Header.MaxTimestamp, 0), info.Header.Epoch
		}
	}
}

// Salvage returns the group of a replica, for raft.Group.Force. It opens the replica if that is outdated.
func (m *Manager) Salvage(id raft.GroupID) (*raft.Group, error) {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if m.isAside(id) {
		if err := m.Host.Salvage(id); err != nil {
			return nil, err
		}
		m.openAll(m.image.Load(), []raft.GroupID{id})
	}
	if g := m.Group(id); g != nil {
		return g, nil
	}
	return nil, fmt.Errorf("node %d cannot open its replica of %s: see its log", m.Node, id)
}

// ClearUnusable prepares a replica for the revival of its group. It empties one whose state is ahead of its
// log, because the new leader may never have those entries. If the group begins anew, it also empties a
// damaged one. Those files may be the last copy, so it keeps them under another name.
func (m *Manager) ClearUnusable(id raft.GroupID, anew bool) error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if r := m.lookup(id); r != nil && r.group.Standing().Incomplete {
		return m.reopen(r, m.image.Load())
	}
	if occurrence, _ := m.Damaged(id); occurrence == 0 || !anew {
		return nil
	}
	return m.keepAndClear(id, damagedInfix)
}

// ClearForked empties a replica whose log may have other records than the one from which its group goes on.
// It keeps the files under another name.
func (m *Manager) ClearForked(id raft.GroupID) error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if r := m.lookup(id); r != nil {
		if err := m.closeForRebuild(r); err != nil {
			return err
		}
	}
	return m.keepAndClear(id, forkedInfix)
}

// A time follows these in the name of a folder that a recovery has kept.
const damagedInfix, forkedInfix = ".damaged-", ".forked-"

// keepAndClear renames the folder of a closed replica, and opens an empty one. The caller holds m.syncing.
func (m *Manager) keepAndClear(id raft.GroupID, infix string) error {
	dir := path.Join(m.logsDir, id.String())
	kept := fmt.Sprint(dir, infix, m.Now().Unix())
	if err := m.FS.Rename(dir, kept); err == nil {
		m.setKept(append(slices.Clone(m.KeptLogs()), KeptLog{Dir: kept}))
	} else if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := m.FS.SyncDir(m.logsDir); err != nil {
		return err
	}
	if err := m.Host.Leave(id); err != nil {
		return err
	}
	if image := m.image.Load(); assigned(image, id, m.Node) {
		m.openAll(image, []raft.GroupID{id})
	}
	return nil
}
