package partition

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"balsa/raft"
	"balsa/server/metadata"
)

const (
	// removeConcurrency is the number of replicas that are removed at a time. It is larger than
	// openConcurrency, because a removal mostly waits: for its Raft group to stop, and for fsyncs
	// that several removals share.
	removeConcurrency = 64
	// deletedSuffix marks the directory of a replica that is being deleted.
	deletedSuffix = ".deleted"
)

// removeUnassigned removes the replicas that image no longer assigns to this node. That includes
// replicas that were set aside: the disk may be full because of them.
func (m *Manager) removeUnassigned(image *metadata.Image, changes []metadata.TopicChange) {
	removed := map[raft.GroupID]*localReplica{} // nil for a replica that was set aside
	ordered := map[raft.GroupID]bool{}          // the metadata records their deletion or move
	m.mu.Lock()
	for _, c := range changes {
		if c.Before == nil {
			continue
		}
		deleted := c.After == nil && image.Deleted(c.Before.ID)
		for n := range c.Before.Partitions {
			id := raft.GroupID{Topic: c.Before.ID, Partition: int32(n)}
			if assigned(image, id, m.Node) {
				continue
			}
			r, aside := m.replicas[id], m.aside[id].reason != nil
			if r != nil || aside {
				if removed[id] = r; deleted || hasMoved(c, n) {
					ordered[id] = true
				}
			}
			delete(m.replicas, id)
			delete(m.aside, id)
		}
	}
	m.mu.Unlock()
	_ = inParallel(removeConcurrency, slices.Collect(maps.Keys(removed)), func(id raft.GroupID) error {
		discard := m.mayDelete && ordered[id]
		err := m.remove(image, id, removed[id], discard)
		if err != nil {
			m.Logger.Error("could not remove a replica", "group", id, "err", err)
			if discard {
				m.mu.Lock()
				m.unremoved[id] = true
				m.mu.Unlock()
			}
		}
		return err
	})
	if m.mayDelete && len(ordered) < len(removed) {
		_ = m.removeOrphans(image) // it names the logs that stay; the next retention check repeats it
	}
}

// hasMoved reports whether a change gives a partition a later assignment. Otherwise the metadata may have
// lost one, as in a recovery.
func hasMoved(c metadata.TopicChange, n int) bool {
	return c.After != nil && n < len(c.After.Partitions) && c.After.Partitions[n].Epoch > c.Before.Partitions[n].Epoch
}

// retryRemovals repeats RemoveOrphans, if that has been called. It deletes the data that failed removals
// have left, whose errors were logged, and finds logs that were copied in.
func (m *Manager) retryRemovals() {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	if m.mayDelete {
		_ = m.removeOrphans(m.image.Load())
	}
}

// remove closes a replica, unless it is nil. It deletes the data if discard is set, and otherwise leaves it
// to removeOrphans.
func (m *Manager) remove(image *metadata.Image, id raft.GroupID, r *localReplica, discard bool) error {
	var err error
	if r != nil && r.plog.Ephemeral() {
		return r.close(m.Shards)
	}
	if r != nil {
		if discard {
			r.plog.Discard() // so that closing it makes nothing durable
		}
		err = r.close(m.Shards)
	}
	if discard {
		err = errors.Join(err, m.discard(id, m.forgetting(image, id)))
	}
	return err
}

// discard deletes the data of a closed replica. It renames the directory first, so that an
// interrupted deletion is recognised. Between renaming and deleting it calls forget, which is
// Host.Leave or Host.Remove. In this order a crash cannot leave a log without its term and vote.
func (m *Manager) discard(id raft.GroupID, forget func(raft.GroupID) error) error {
	dir := path.Join(m.logsDir, id.String())
	dead := dir + deletedSuffix
	exists, err := m.FS.Exists(dir)
	if err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	if exists {
		if err := m.FS.RemoveAll(dead); err != nil {
			return fmt.Errorf("remove %s: %w", dead, err)
		}
		if err := m.FS.Rename(dir, dead); err != nil {
			return fmt.Errorf("remove %s: %w", dir, err)
		}
		if err := m.FS.SyncDir(m.logsDir); err != nil {
			return fmt.Errorf("remove %s: %w", dir, err)
		}
	}
	if err := forget(id); err != nil {
		return err
	}
	if err := m.FS.RemoveAll(dead); err != nil {
		return fmt.Errorf("remove %s: %w", dead, err)
	}
	return nil
}

// forgetting returns the function by which the Raft host forgets a replica that is no longer on
// this node. If the partition still exists, the replica may come back, and must then join without a
// vote. If not, nothing of it is kept.
func (m *Manager) forgetting(image *metadata.Image, id raft.GroupID) func(raft.GroupID) error {
	if _, exists := image.Partition(id.Topic, id.Partition); exists {
		return m.Host.Leave
	}
	return m.Host.Remove
}

// RemoveOrphans deletes the data of replicas whose deletion or move the metadata records. A crash may
// leave such data, and topics may be deleted while the node is down. Any other log that is not assigned
// to this node stays, see KeptLogs. image must be current: it has the registration of this start. After an
// error, the next retention check tries again.
func (m *Manager) RemoveOrphans(image *metadata.Image) error {
	m.syncing.Lock() // so that no replica is opened now
	defer m.syncing.Unlock()
	m.mayDelete = true
	return m.removeOrphans(m.newest(image))
}

// removeOrphans implements RemoveOrphans. The caller holds m.syncing.
func (m *Manager) removeOrphans(image *metadata.Image) error {
	names, err := m.FS.ReadDir(m.logsDir)
	if err != nil {
		return fmt.Errorf("list replicas: %w", err)
	}
	// First finish removals that a crash interrupted. The same replica may exist again beside them.
	errs := inParallel(removeConcurrency, names, func(name string) error {
		if !strings.HasSuffix(name, deletedSuffix) {
			return nil
		}
		return m.FS.RemoveAll(path.Join(m.logsDir, name))
	})
	recorded := sync.OnceValue(func() func(raft.GroupID) bool { return image.Removed(m.Node) })
	var removed []raft.GroupID
	var kept []KeptLog
	for _, name := range names {
		switch id, ok := raft.ParseGroupID(name); {
		case strings.Contains(name, damagedInfix), strings.Contains(name, forkedInfix):
			kept = append(kept, KeptLog{Dir: path.Join(m.logsDir, name)})
		case !ok || m.lookup(id) != nil || assigned(image, id, m.Node):
		case m.unremoved[id] || recorded()(id) && !m.awaitsLeader(image, id):
			removed = append(removed, id)
		default:
			kept = append(kept, KeptLog{Dir: path.Join(m.logsDir, name), moved: recorded()(id)})
		}
	}
	m.setKept(kept)
	errs = errors.Join(errs, inParallel(removeConcurrency, removed, func(id raft.GroupID) error {
		m.Logger.Info("deleting a replica that was deleted or moved", "group", id)
		return m.discard(id, m.forgetting(image, id))
	}))
	if errs == nil {
		clear(m.unremoved)
	}
	return errs
}

// awaitsLeader reports whether a partition exists, and none of its replicas is known to have led it. The
// record of a move then proves nothing: the metadata may be an older copy, which lacks a move back.
func (m *Manager) awaitsLeader(image *metadata.Image, id raft.GroupID) bool {
	p, exists := image.Partition(id.Topic, id.Partition)
	return exists && m.Leader != nil && !slices.Contains(p.Replicas, m.Leader(id.Topic, id.Partition).Leader)
}

// ForgetDeleted removes groups from the term store if the metadata records the deletion of their topic.
// image must be current.
func (m *Manager) ForgetDeleted(image *metadata.Image) error {
	m.syncing.Lock() // so that no replica is opened now
	defer m.syncing.Unlock()
	image = m.newest(image)
	known := m.Host.Known()
	removed := image.Removed(raft.NoNode)
	return inParallel(removeConcurrency, known, func(id raft.GroupID) error {
		_, exists := image.Partition(id.Topic, id.Partition)
		if exists || !removed(id) || m.lookup(id) != nil {
			return nil
		}
		return m.Host.Remove(id)
	})
}

// newest returns the newer one of image and the image of the last Sync. The older one may lack a
// move back to this node.
func (m *Manager) newest(image *metadata.Image) *metadata.Image {
	if synced := m.image.Load(); synced.Version > image.Version {
		return synced
	}
	return image
}

// assigned reports whether image assigns a replica to node.
func assigned(image *metadata.Image, id raft.GroupID, node raft.NodeID) bool {
	p, _ := image.Partition(id.Topic, id.Partition)
	return slices.Contains(p.Replicas, node)
}
