package partition

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
	"balsa/server/node/peer"
	"balsa/server/partition/replica"
	"balsa/server/queue/delivery"
)

// Shards provides the state machines of coordinator shards: see package coordinator.
type Shards interface {
	Machine(shard int32) raft.StateMachine
	Attach(shard int32, g *raft.Group)
	Detach(shard int32)
}

// ManagerConfig configures a Manager. All fields but OpenFiles, Journal, Budget, Call,
// QueueSegmentBytes, OnLeadership, Leader, Verdict, Latest, Stale, Bounds, Archive and Restore are required.
type ManagerConfig struct {
	Node           raft.NodeID
	Dir            string // the data directory
	FS             vfs.FS
	OpenFiles      *log.OpenFiles // nil: no limit
	Syncer         log.Syncer
	Journal        *journal.Journal // nil: each log fsyncs its own files
	Budget         *throttle.Disk   // nil: background work does not yield to appends
	Host           *raft.Host
	Peers          *peer.Peers
	Resolver       *metadata.Resolver
	Shards         Shards
	DeadLetters    DeadLetters
	Logger         *slog.Logger
	Now            func() time.Time
	RetentionCheck time.Duration // log.retention.check.interval.ms
	// Rejoining is set if this node starts without data in a cluster that may know it: it lost its
	// data, or it is new. Until EndRejoining, every replica that is assigned to it joins its Raft
	// group without a vote.
	Rejoining bool
	// QueueSegmentBytes is the largest segment of a queue if it is less than maxQueueSegmentBytes.
	// 0: no such limit.
	QueueSegmentBytes int64
	// OnLeadership is called for every leadership change of a local replica, in order for each
	// replica. It must not block. A broker passes it on to leadership.Table.Changed.
	OnLeadership func(raft.GroupID, raft.Leadership)
	// Leader returns the last known leader of a partition. Nil: each partition counts as led.
	Leader func(topic metadata.TopicID, partition int32) raft.Leadership
	// Verdict returns the broker's rights for a share group on a topic. Nil: it has all.
	Verdict func(image *metadata.Image, group, topic string) owner.Verdict
	// Latest returns the node's newest metadata. Sync may be seconds behind while it opens replicas, but
	// the rights and configs of share groups must apply at once.
	Latest func() *metadata.Image
	// Stale says whether even Latest may be outdated, as after a start or an isolation. Meanwhile
	// leaders make no decisions about retention and compaction, and keep acknowledged records.
	Stale func() bool
	// ClockAgreed allows the expiry of messages, and MayDelete retention by age and compaction. Both may be nil.
	ClockAgreed, MayDelete timers.Agreement
	// CorrectTime returns the time of the other nodes if this node's clock is wrong. It may be nil.
	CorrectTime func(now time.Time) time.Time
	// Bounds has the limits on the memory of partitions, and learns of refusals.
	Bounds *bounds.Guard
	// Archive reads archived segments. Nil: this node has no archive.
	Archive replica.Archive
	// Restore is called before a new replica of a topic with a metadata.RestoreOrder is opened, if
	// this node founds its group. It returns nil when the replica's log is in dir, and ErrRestoring
	// until then. It must not wait. Nil: this node has no archive.
	Restore func(t *metadata.Topic, partition int32, dir string) error
}

// Manager holds the replicas of one node. It opens, configures, closes and deletes them as the
// cluster's metadata says. It is safe for concurrent use.
type Manager struct {
	ManagerConfig
	logsDir string
	cleaner *cleaner
	slots   chan struct{}  // see Partition.slots
	reads   *log.Memory    // for reads of compacted logs
	filters delivery.Turns // for the costly filters of share groups
	ledgers ledgers
	feed    replica.Feed
	image   atomic.Pointer[metadata.Image]

	syncing sync.Mutex // held while replicas are opened or removed; guards the next four fields
	closed  bool
	// mayDelete is false while a starting node replays old metadata, until RemoveOrphans. Data must
	// not be deleted because of an old image: a later one may assign the replica to this node
	// again.
	mayDelete bool
	// rejoining is set while new replicas join their groups without a vote: see ManagerConfig.
	rejoining bool
	// unremoved has the replicas whose removal has failed. Concurrent removals also hold mu to add to it.
	unremoved map[raft.GroupID]bool

	evicting sync.Mutex     // guards evictor
	evictor  bounds.Evictor // of producers

	mu       sync.RWMutex // guards replicas and aside
	replicas map[raft.GroupID]*localReplica
	aside    map[raft.GroupID]setAside // replicas that are not open because of an error
	asides   uint64                    // the occurrence of the last setAside: see there

	warnings throttle.LogLines[warning] // about producers
	suspects suspects
	kept     atomic.Pointer[[]KeptLog]

	damage     atomic.Bool   // see HasDamage
	caughtUp   atomic.Bool   // see CaughtUp
	configured atomic.Uint64 // the version of the metadata whose topic configs all replicas have
}

// sweepInterval is how often Run does the periodic work of the replicas, except retention.
const sweepInterval = 5 * time.Second

// NewManager returns a Manager without replicas.
func NewManager(c ManagerConfig) (*Manager, error) {
	m := &Manager{
		ManagerConfig: c, logsDir: path.Join(c.Dir, LogsDir),
		replicas: map[raft.GroupID]*localReplica{}, unremoved: map[raft.GroupID]bool{},
		slots: make(chan struct{}, runtime.GOMAXPROCS(0)), reads: log.NewMemory(memory.CompactedReads.Bytes()),
		ledgers: newLedgers(c.Bounds),
		aside:   map[raft.GroupID]setAside{}, asides: rand.Uint64() | 1, rejoining: c.Rejoining,
		suspects: suspects{ids: map[raft.GroupID]struct{}{}},
	}
	m.cleaner, m.evictor.Evict = newCleaner(m), m.evictProducers
	m.image.Store(metadata.NewImage())
	peer.Handle(c.Peers, cleanedService, m.serveCleaned)
	if err := c.FS.MkdirAll(m.logsDir); err != nil {
		return nil, fmt.Errorf("create %s: %w", m.logsDir, err)
	}
	if err := c.FS.RemoveAll(path.Join(c.Dir, ephemeralDir)); err != nil {
		return nil, fmt.Errorf("delete the files of exclusive queues: %w", err)
	}
	if err := c.FS.SyncDir(c.Dir); err != nil {
		return nil, fmt.Errorf("create %s: %w", m.logsDir, err)
	}
	return m, nil
}

// Get returns the local replica of a partition. Errors: UNKNOWN_TOPIC_OR_PARTITION if there is no
// such partition, NOT_LEADER_OR_FOLLOWER if it has no replica on this node, KAFKA_STORAGE_ERROR if
// the replica was set aside.
func (m *Manager) Get(topic metadata.TopicID, partition int32) (*Partition, error) {
	id := raft.GroupID{Topic: topic, Partition: partition}
	m.mu.RLock()
	r, reason := m.replicas[id], m.aside[id].reason
	m.mu.RUnlock()
	switch {
	case r != nil && r.partition != nil:
		return r.partition, nil
	case reason != nil:
		return nil, fmt.Errorf("%w: %w", kerr.KafkaStorageError, reason)
	}
	t := m.image.Load().TopicByID(topic)
	if t == nil || topic == metadata.CoordinatorTopic || partition < 0 || int(partition) >= len(t.Partitions) {
		return nil, kerr.UnknownTopicOrPartition
	}
	return nil, kerr.NotLeaderForPartition
}

// Size returns the bytes on disk of the local replica of a partition or coordinator shard. ok is
// false if there is none.
func (m *Manager) Size(topic metadata.TopicID, partition int32) (bytes int64, ok bool) {
	r := m.lookup(raft.GroupID{Topic: topic, Partition: partition})
	if r == nil {
		return 0, false
	}
	return r.plog.Size(), true
}

func (m *Manager) lookup(id raft.GroupID) *localReplica {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.replicas[id]
}

// Assigned returns the replicas that the latest image assigns to this node, except replicas that
// are set aside.
func (m *Manager) Assigned() iter.Seq[raft.GroupID] {
	return func(yield func(raft.GroupID) bool) {
		for _, t := range m.image.Load().Topics() {
			for n, p := range t.Partitions {
				id := raft.GroupID{Topic: t.ID, Partition: int32(n)}
				if slices.Contains(p.Replicas, m.Node) && !m.isAside(id) && !yield(id) {
					return
				}
			}
		}
	}
}

// Group returns the Raft group of a local replica, or nil if it is not open.
func (m *Manager) Group(id raft.GroupID) *raft.Group {
	if r := m.lookup(id); r != nil {
		return r.group
	}
	return nil
}

// Hurry says that a client waits for the leader of a partition, see raft.Group.Hurry.
func (m *Manager) Hurry(topic metadata.TopicID, partition int32) {
	if g := m.Group(raft.GroupID{Topic: topic, Partition: partition}); g != nil {
		g.Hurry()
	}
}

func (m *Manager) allReplicas() []*localReplica {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.AppendSeq(make([]*localReplica, 0, len(m.replicas)), maps.Values(m.replicas))
}

// Groups returns the Raft groups of all local replicas.
func (m *Manager) Groups() []*raft.Group {
	m.mu.RLock()
	defer m.mu.RUnlock()
	groups := make([]*raft.Group, 0, len(m.replicas))
	for _, r := range m.replicas {
		groups = append(groups, r.group)
	}
	return groups
}

// Partitions returns the local replicas that are partitions of topics.
func (m *Manager) Partitions() []*Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]*Partition, 0, len(m.replicas))
	for _, r := range m.replicas {
		if r.partition != nil {
			all = append(all, r.partition)
		}
	}
	return all
}

// Run does the periodic work of the replicas until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	var scrubbing sync.WaitGroup
	defer scrubbing.Wait()
	scrubbing.Go(func() { m.scrub(ctx) })
	interval := m.sweepInterval()
	retained := m.Now()
	timers.Every(ctx, interval, func() {
		m.setFailedAside()
		m.retryAside()
		retention := m.Now().Sub(retained) >= m.RetentionCheck
		if retention {
			retained = m.Now()
		}
		if retention || m.keptChanged() {
			m.retryRemovals()
		}
		expiry := int64(m.Resolver.ProducerIDExpiry(m.image.Load()) / interval)
		for _, r := range m.allReplicas() {
			if retention {
				m.suspects.add(r.id)
			}
			if err := m.sweep(r, expiry, retention); err != nil && ctx.Err() == nil && !errors.Is(err, log.ErrClosed) {
				m.Logger.Error("periodic work on a replica failed", "group", r.id, "err", err)
			}
		}
		m.makeRoomForAll()
	})
}

func (m *Manager) sweepInterval() time.Duration { return min(sweepInterval, m.RetentionCheck) }

// sweep does the periodic work of one replica. Producers are forgotten after expiry idle sweeps.
func (m *Manager) sweep(r *localReplica, expiry int64, retention bool) error {
	if r.plog.Failed() != nil {
		return nil // logged when it failed
	}
	if r.partition == nil {
		return r.plog.Tick(m.Now())
	}
	if err := r.partition.sweep(m.Now(), expiry); err != nil {
		return err
	}
	if retention || r.partition.retentionDue {
		return r.partition.retain(m.Now())
	}
	r.partition.retainSize(m.Now())
	return nil
}

// Close closes all replicas. Their data stays on disk. Afterwards no replica is opened or rebuilt.
func (m *Manager) Close() error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	m.closed = true
	m.mu.Lock()
	replicas := m.replicas
	m.replicas = map[raft.GroupID]*localReplica{}
	m.mu.Unlock()
	return inParallel(len(replicas), slices.Collect(maps.Values(replicas)), func(r *localReplica) error {
		return r.close(m.Shards)
	})
}
