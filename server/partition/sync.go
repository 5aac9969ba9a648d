package partition

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
)

// openConcurrency is the number of replicas that are opened at a time. Each needs a thread for its
// system calls. With many more, these threads would leave too little time for heartbeats.
const openConcurrency = 16

// gentleOpening is for how long new replicas yield to appends. That is enough for a few hundred. It is
// not longer, because their creator and all later changes of the metadata wait for them.
const gentleOpening = 3 * time.Second

// opensPerCore is the number of replicas for each core in one step of the disk's budget.
// Smaller steps share fewer fsyncs, so the creator waits longer.
const opensPerCore = 4

// Sync makes the local replicas follow the cluster's metadata. It opens the replicas that image
// assigns to this node, removes all others, and applies changed topic configurations. An image
// older than the latest one is ignored.
func (m *Manager) Sync(image *metadata.Image) { m.follow(image) }

// CaughtUp says that Sync has had an image that is newer than this node's start. Earlier images may
// have configs that were changed long ago.
func (m *Manager) CaughtUp() { m.caughtUp.Store(true) }

// follow implements Sync. It returns the number of partitions that it looked at. These are the
// partitions of changed topics, or all partitions if the configuration of a broker has changed.
func (m *Manager) follow(image *metadata.Image) (looked int) {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	before := m.image.Load()
	if image.Version < before.Version {
		return 0 // an older image must not remove replicas that a newer one assigned
	}
	m.image.Store(image)
	looked = m.wakeResumed(before, image)
	m.cleaner.configure(m.Resolver.CleanerConfig(image))
	changes := metadata.ChangedTopics(before, image)
	m.removeUnassigned(image, changes)
	var missing []raft.GroupID
	for _, c := range changes {
		if c.After != nil {
			m.configure(image, c.After)
			m.warnOfGrowth(c.Before, c.After)
			missing = append(missing, m.missing(image, c.After)...)
		}
		looked += c.Partitions()
	}
	if !metadata.SameBrokerConfigs(before, image) {
		for _, t := range image.Topics() {
			m.configure(image, t)
			looked += len(t.Partitions)
		}
	}
	m.configured.Store(image.Version)
	m.openAll(image, missing)
	return looked
}

// configure applies a topic's configuration to its local replicas.
func (m *Manager) configure(image *metadata.Image, t *metadata.Topic) {
	config := m.Resolver.TopicConfig(image, t)
	for n := range t.Partitions {
		if r := m.lookup(raft.GroupID{Topic: t.ID, Partition: int32(n)}); r != nil && r.partition != nil {
			r.partition.SetConfig(config)
		}
	}
}

// missing returns a topic's replicas that are assigned to this node, and neither open nor set
// aside.
func (m *Manager) missing(image *metadata.Image, t *metadata.Topic) []raft.GroupID {
	var ids []raft.GroupID
	for n := range t.Partitions {
		id := raft.GroupID{Topic: t.ID, Partition: int32(n)}
		if assigned(image, id, m.Node) && m.lookup(id) == nil && !m.isAside(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (m *Manager) isAside(id raft.GroupID) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.aside[id].reason != nil
}

// openAll opens replicas, openConcurrency at a time. A replica that cannot be opened is set aside.
// Elections begin with the first, as soon as the other voters have opened it.
func (m *Manager) openAll(image *metadata.Image, ids []raft.GroupID) {
	if len(ids) == 0 || m.closed {
		return
	}
	defer m.Host.Opening()()
	open := func(id raft.GroupID) error {
		m.openOne(image, id)
		return nil
	}
	// Each replica takes several fsyncs, and then an election. Without pauses these fill the disk's
	// queue and all cores, however few replicas are opened at a time. No pause follows the last step.
	step, began := min(opensPerCore*runtime.GOMAXPROCS(0), openConcurrency), m.Now()
	for len(ids) > step && m.caughtUp.Load() && m.Budget.Contended() && m.Now().Sub(began) < gentleOpening {
		stepBegan := time.Now()
		_ = inParallel(step, ids[:step], open)
		ids = ids[step:]
		m.Budget.Yield(context.Background(), stepBegan)
	}
	_ = inParallel(openConcurrency, ids, open)
}

func (m *Manager) openOne(image *metadata.Image, id raft.GroupID) {
	r, err := m.open(id, image.TopicByID(id.Topic))
	m.mu.Lock()
	was, again := m.aside[id]
	if err != nil {
		m.putAside(id, err)
	} else {
		delete(m.aside, id)
		m.replicas[id] = r
		r.bell.Moved()
		m.suspects.add(id)
	}
	m.mu.Unlock()
	if err != nil {
		news := !again || (setAside{reason: err}).damaged() && err.Error() != was.reason.Error() // not each retry
		if news && !errors.Is(err, ErrRestoring) {
			m.Logger.Error("replica set aside: it is out of service until it can be opened", "group", id, "err", err)
		}
		return
	}
	if again && !errors.Is(was.reason, ErrRestoring) {
		m.Logger.Info("replica is open again", "group", id, "was set aside because of", was.reason)
	}
	r.group.CampaignIfLeaderless()
}

// inParallel calls f for each item, limit calls at a time, and returns all errors.
func inParallel[T any](limit int, items []T, f func(T) error) error {
	slots := make(chan struct{}, limit)
	failed := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			failed[i] = f(item)
		})
	}
	wg.Wait()
	return errors.Join(failed...)
}
