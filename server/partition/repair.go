package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
)

// setAside is a replica that is not open because of an error.
type setAside struct {
	reason error
	// occurrence numbers the events of setting a replica aside, also across restarts. An order to
	// rebuild names it, so that a late order does nothing to a replica that was rebuilt since. It
	// is never 0.
	occurrence uint64
	files      filesWatch
}

// putAside records why a replica is not open. The caller holds m.mu.
func (m *Manager) putAside(id raft.GroupID, reason error) {
	m.asides += 2 // it began with a random odd number
	m.aside[id] = setAside{reason, m.asides, m.aside[id].files}
}

func (a setAside) damaged() bool {
	return errors.Is(a.reason, log.ErrCorrupt) || errors.Is(a.reason, raft.ErrLostLog)
}

// mayPass says whether a later attempt to open the replica may succeed. The disk may have been full
// or failing, or too many files open.
func (a setAside) mayPass() bool { return !a.damaged() }

var _ raft.Repairer = (*Manager)(nil)

// Damaged implements raft.Repairer. It reports a replica only if its data is certainly damaged. A
// replica that cannot be opened for want of memory or file descriptors, or because a later version
// wrote it, is not damaged.
func (m *Manager) Damaged(id raft.GroupID) (occurrence uint64, aside bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	a, aside := m.aside[id]
	if !a.damaged() {
		return 0, aside
	}
	return a.occurrence, aside
}

// setFailedAside closes and sets aside the replicas that stopped by themselves, mostly because
// their log failed. retryAside opens them again. Opening a log first rewrites the entries that may
// be missing on the disk, so the replica still has every entry that it acknowledged and remains a
// full member.
func (m *Manager) setFailedAside() {
	if !slices.ContainsFunc(m.allReplicas(), (*localReplica).takenOut) {
		return // without waiting for a Sync
	}
	m.syncing.Lock()
	defer m.syncing.Unlock()
	var failed []*localReplica
	m.mu.Lock()
	for id, r := range m.replicas {
		if r.takenOut() {
			failed = append(failed, r)
			delete(m.replicas, id)
			m.putAside(id, r.group.TakenOut())
		}
	}
	m.mu.Unlock()
	for _, r := range failed {
		if err := r.close(m.Shards); err != nil && !errors.Is(err, log.ErrFailed) {
			m.Logger.Error("could not close a replica whose log failed", "group", r.id, "err", err)
		}
	}
}

func (r *localReplica) takenOut() bool { return r.group.TakenOut() != nil }

// retryAside tries again to open the replicas that were set aside. It tries a damaged one only after its
// files have changed: somebody may have put them back.
func (m *Manager) retryAside() {
	m.mu.RLock()
	none := len(m.aside) == 0
	m.mu.RUnlock()
	if none {
		return // without waiting for a Sync
	}
	m.syncing.Lock()
	defer m.syncing.Unlock()
	var ids []raft.GroupID
	m.mu.RLock()
	aside := maps.Clone(m.aside)
	m.mu.RUnlock()
	for id, a := range aside {
		if a.mayPass() || a.files.due(m.filesOf(id)) {
			ids = append(ids, id)
		}
		m.mu.Lock()
		m.aside[id] = a // it changes only under syncing
		m.mu.Unlock()
	}
	m.openAll(m.image.Load(), ids)
}

// Rebuild implements raft.Repairer. It deletes the data of a replica, which may be open or set
// aside, and opens it empty, so that it joins its group again. The group's leader orders this when
// the replica no longer has a vote and its stored entries no longer count.
func (m *Manager) Rebuild(_ context.Context, id raft.GroupID, occurrence uint64) error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if m.closed {
		return fmt.Errorf("replica %s is not rebuilt now: its node is stopping", id)
	}
	image := m.image.Load()
	if !assigned(image, id, m.Node) {
		return fmt.Errorf("replica %s is no longer assigned to this node", id)
	}
	if r := m.lookup(id); r != nil {
		if r.group.Incarnation() != occurrence {
			return fmt.Errorf("replica %s was opened again after this order", id)
		}
		why := "it was not a member for some time, and they have compacted their logs since"
		if r.group.Unreadable() {
			why = "it has damaged records"
		}
		m.Logger.Warn("rebuilding a replica from the other replicas: "+why, "group", id)
		return m.reopen(r, image)
	}
	m.mu.RLock()
	a, isAside := m.aside[id]
	m.mu.RUnlock()
	if n, _ := m.Damaged(id); !isAside || n == 0 || n != occurrence {
		return fmt.Errorf("replica %s is not set aside, or for another reason than in this order", id)
	}
	m.Logger.Warn("rebuilding a damaged replica from the other replicas", "group", id, "damage", a.reason)
	if err := m.discard(id, m.Host.Leave); err != nil {
		return err
	}
	m.openAll(image, []raft.GroupID{id}) // until then it stays set aside, and so out of service
	return nil
}

var errRebuilding = errors.New("the replica is being rebuilt from the other replicas")

// reopen deletes the data of an open replica and opens it empty. If the data cannot be deleted, the
// replica is set aside. The caller holds syncing.
func (m *Manager) reopen(r *localReplica, image *metadata.Image) error {
	err := m.closeForRebuild(r)
	if again := m.discard(r.id, m.Host.Leave); again != nil {
		err = errors.Join(err, again)
		m.mu.Lock()
		m.putAside(r.id, err)
		m.mu.Unlock()
		return err
	}
	if err != nil {
		m.Logger.Warn("could not close a replica before rebuilding it; its data is deleted", "group", r.id, "err", err)
	}
	m.openAll(image, []raft.GroupID{r.id})
	return nil
}

// EndRejoining ends ManagerConfig.Rejoining: replicas that are assigned to this node from now on
// are new. Replicas that are set aside are marked, so that they still join. The image of the last
// Sync must be current.
func (m *Manager) EndRejoining() error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if !m.rejoining {
		return nil
	}
	m.mu.RLock()
	ids := slices.Collect(maps.Keys(m.aside))
	m.mu.RUnlock()
	known := m.Host.Known()
	marked := map[raft.GroupID]bool{} // as joiners or as outdated, which Leave would undo
	for _, id := range known {
		marked[id] = true
	}
	for _, id := range slices.DeleteFunc(ids, func(id raft.GroupID) bool { return marked[id] }) {
		if err := m.Host.Leave(id); err != nil {
			return err
		}
	}
	m.rejoining = false
	return nil
}

// closeForRebuild takes an open replica out of service, and closes it. The caller holds m.syncing.
func (m *Manager) closeForRebuild(r *localReplica) error {
	m.mu.Lock()
	delete(m.replicas, r.id)
	m.putAside(r.id, errRebuilding)
	m.mu.Unlock()
	return r.close(m.Shards)
}
