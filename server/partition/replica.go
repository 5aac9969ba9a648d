package partition

import (
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"balsa/log"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/registering"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
)

// localReplica is a local replica of a partition or of a coordinator shard.
type localReplica struct {
	id        raft.GroupID
	dir       string
	plog      *log.Log
	group     *raft.Group
	partition *Partition // nil for a coordinator shard
	shard     int32
	bell      *replica.Bell
	seeded    bool // its log has just come from a backup

	scrub scrubState // only Manager.scrub uses it
}

// shardConfig configures the logs of coordinator shards. Segments are small, because the log before
// the last saved state is deleted. Its entries are tiny, so few zeros serve many of them. Linux counts
// all zeros of one write as written again with each entry.
var shardConfig = log.Config{
	SegmentBytes: 16 << 20, SegmentAge: 7 * 24 * time.Hour, IndexIntervalBytes: 4096, FlushEveryAppend: true,
	PreallocateBytes: 16 << 10,
}

// largeCheckpoint is the size from which a checkpoint's bytes are collected as soon as they are
// decoded. A collection during the decoding finds the state twice, as bytes and decoded. Without
// another one, the heap would grow to the double of both.
const largeCheckpoint = 32 << 20

// LogsDir is the directory of the replicas' logs in the data directory.
const LogsDir = "logs"

// open opens the log and starts the Raft group of one replica.
func (m *Manager) open(id raft.GroupID, t *metadata.Topic) (*localReplica, error) {
	r := &localReplica{id: id, dir: path.Join(m.logsDir, id.String()), shard: id.Partition, bell: m.feed.NewBell(id)}
	config := shardConfig
	var topic metadata.TopicConfig
	if t.ID != metadata.CoordinatorTopic {
		topic = m.Resolver.TopicConfig(m.image.Load(), t)
		config = logConfig(topic, m.queueSegment())
	}
	if err := m.awaitRestore(r, t); err != nil {
		return nil, err
	}
	plog, checkpoint, err := m.openReplicaLog(r, t, config)
	if err != nil {
		return nil, fmt.Errorf("open log of %s-%d: %w", t.Name, id.Partition, err)
	}
	if done := plog.Recovery(); done.CutBytes > 0 || done.RebuiltIndexes > 0 {
		m.Logger.Info("log recovered after a crash", "topic", t.Name, "partition", id.Partition,
			"cut", done.CutBytes, "rebuilt indexes", done.RebuiltIndexes)
	}
	r.plog = plog
	large := len(checkpoint.State) >= largeCheckpoint
	if err := m.start(r, t, topic, checkpoint); err != nil {
		return nil, errors.Join(err, plog.Close())
	}
	if large {
		runtime.GC()
	}
	return r, nil
}

func (m *Manager) openReplicaLog(r *localReplica, t *metadata.Topic, c log.Config) (*log.Log, log.Checkpoint, error) {
	if !m.isEphemeral(r, t) {
		if err := m.checkPresent(r); err != nil {
			return nil, log.Checkpoint{}, err
		}
		return m.openLog(r.dir, c)
	}
	plog, err := log.OpenEphemeral(m.ephemeralPath(r.id), log.Options{FS: m.FS, Config: c, Now: m.Now, Memory: m.reads})
	return plog, log.Checkpoint{}, err
}

func (m *Manager) openLog(dir string, config log.Config) (*log.Log, log.Checkpoint, error) {
	return log.Open(dir, log.Options{
		FS: m.FS, Syncer: m.Syncer, Config: config, Now: m.Now, Memory: m.reads, Files: m.OpenFiles,
		Journal: m.Journal, Budget: m.Budget,
	})
}

func (m *Manager) start(
	r *localReplica, t *metadata.Topic, config metadata.TopicConfig, checkpoint log.Checkpoint,
) error {
	placed := t.Partitions[r.id.Partition]
	c := raft.GroupConfig{
		ID: r.id, Log: r.plog, Checkpoint: checkpoint, Voters: placed.Original(),
		Joins: m.joins(placed), Seeded: r.seeded && checkpoint.State != nil,
	}
	if t.ID == metadata.CoordinatorTopic {
		c.Machine, c.NeedPayload, c.Disposable = m.Shards.Machine(r.shard), true, true
	} else {
		r.partition = m.newPartition(r, t, config)
		c.Machine, c.Appended = r.partition.machine, r.partition.appended
	}
	c.Machine = &observed{c.Machine, r.id, m.leadershipChanged, r.bell}
	g, err := m.Host.Open(c)
	if err != nil {
		return err
	}
	r.group = g
	if r.partition == nil {
		m.Shards.Attach(r.shard, g)
		return nil
	}
	r.partition.group.Store(g)
	r.partition.allowTrim() // after storing the group: the start may move at any time
	return nil
}

// joins reports whether a new replica on this node gets its data from a leader.
func (m *Manager) joins(placed metadata.Partition) bool {
	return m.rejoining || slices.Contains(placed.Adding, m.Node)
}

func (m *Manager) newPartition(r *localReplica, t *metadata.Topic, config metadata.TopicConfig) *Partition {
	p := &Partition{
		Topic: t.Name, ID: r.id, now: m.Now, queueSegment: m.queueSegment(),
		mayDelete: m.MayDelete, correctTime: m.CorrectTime,
		plog: r.plog, verifying: map[int64]*Verification{}, slots: m.slots, accounts: m.openAccounts(t.Name),
		decisionApplied: m.cleaner.decisionApplied, reclaimDue: m.cleaner.reclaimDue,
		logger: m.Logger, resolver: m.Resolver, changes: new(atomic.Uint64), archive: m.Archive,
		bell: r.bell, warnings: &m.warnings, image: func() *metadata.Image { return m.imageFor(r.id.Topic) },
	}
	p.isRegistryLog = registering.IsLog(t.Name, t.Configs)
	p.createdAsMirror = t.Configs[mirroring.ConfigSource] != ""
	p.life, p.end = context.WithCancel(context.Background())
	p.SetConfig(config)
	p.currentConfig = func() (*metadata.TopicConfig, bool) { return m.currentConfig(p) }
	p.machine = newMachine(p)
	p.delivery = m.newDelivery(p)
	return p
}

// imageFor returns the metadata that a topic's partitions go by. It does not wait for Sync.
func (m *Manager) imageFor(topic metadata.TopicID) *metadata.Image {
	if m.Latest != nil {
		if latest := m.Latest(); latest.TopicByID(topic) != nil { // otherwise its name may be another topic's
			return latest
		}
	}
	return m.image.Load()
}

// observed is a state machine that first tells onLeadership about leadership changes.
type observed struct {
	raft.StateMachine
	id           raft.GroupID
	onLeadership func(raft.GroupID, raft.Leadership)
	bell         *replica.Bell
}

// Apply rings before the entries take effect, so that the backup keeps them, and again afterwards.
func (o *observed) Apply(entries []raft.Entry) {
	o.bell.Ring()
	o.StateMachine.Apply(entries)
	o.bell.Ring()
}

func (o *observed) LeadershipChanged(l raft.Leadership) {
	o.onLeadership(o.id, l)
	o.StateMachine.LeadershipChanged(l)
	o.bell.Moved()
}

func (m *Manager) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	m.suspects.add(id)
	if m.OnLeadership != nil {
		m.OnLeadership(id, l)
	}
}

// close stops the replica and closes its log.
func (r *localReplica) close(shards Shards) error {
	r.bell.Moved()
	if r.partition == nil {
		shards.Detach(r.shard)
	} else {
		r.partition.end()
	}
	err := r.group.Close()
	if r.partition != nil {
		r.partition.awaitRestating()
		r.partition.delivery.Close()
		r.partition.awaitIDReaders()
		r.partition.countProducers()
		r.partition.wakeAll()
	}
	return errors.Join(err, r.plog.Close())
}
