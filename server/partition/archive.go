package partition

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// A tiered partition has its oldest records only in the archive. The local log is always asked
// first, and the archive for the offsets before it:
//
//	log start          local log's first offset      archive's end           high watermark
//	|---- archive only ----|---- archive and disk ----|---- disk only ----|

var errNoArchive = errors.New("the records are in the archive, and this node has no setting archive")

// archived returns the list of archived segments.
func (p *Partition) archived() *catalog.Catalog {
	if c := p.catalog.Load(); c != nil {
		return c
	}
	return new(catalog.Catalog)
}

// changeCatalog applies a leader's change of the archived segments.
func (m *machine) changeCatalog(e raft.Entry) {
	var change catalog.Change
	err := wire.Decode(e.Payload, &change)
	invariant.Check(err == nil, "archive entry %d: %v", e.Index, err)
	m.p.catalog.Store(m.p.archived().Apply(&change, m.p.logStartOffset()))
	m.p.allowTrim()
}

func (p *Partition) inArchive() replica.Partition {
	return replica.Partition{
		Name: p.name(), Folder: catalog.FolderOf(p.ID.Topic, p.ID.Partition), Catalog: p.archived(),
	}
}

func (p *Partition) name() string { return p.Topic + "-" + strconv.Itoa(int(p.ID.Partition)) }

// readArchive is read for an offset before the local log.
func (p *Partition) readArchive(from, limit log.Offset, maxBytes int, minOne, committed bool) (log.Slice, []log.AbortedTxn, error) {
	if p.archive == nil {
		return log.Slice{}, nil, errNoArchive
	}
	r := replica.Request{
		Partition: p.inArchive(), From: from, Limit: limit, MaxBytes: maxBytes, MinOne: minOne, Loaded: p.wakeAll,
	}
	got, err := p.archive.Read(r)
	if got.Beyond {
		return p.readLocal(max(from, r.Catalog.End()), limit, maxBytes, minOne, committed)
	}
	if !committed {
		got.Aborted = nil
	}
	return got.Slice, got.Aborted, err
}

// epochs returns the first offset of each leader epoch in the archive and the local log.
func (p *Partition) epochs() []catalog.EpochStart {
	local := p.plog.Epochs() // first, because files are deleted only after the catalog has their epochs
	epochs := p.archived().Epochs
	if len(local) > 0 {
		epochs = epochs[:sort.Search(len(epochs), func(k int) bool { return epochs[k].Epoch > local[0].Epoch })]
	}
	epochs = slices.Clone(epochs)
	for _, e := range local {
		if len(epochs) == 0 || e.Epoch > epochs[len(epochs)-1].Epoch {
			epochs = append(epochs, catalog.EpochStart{Epoch: e.Epoch, Offset: e.Offset})
		}
	}
	return epochs
}

// retentionPoint is log.Log.RetentionPoint for the archived and the local records together.
func (p *Partition) retentionPoint(age time.Duration, bytes int64, now time.Time) log.Offset {
	var point log.Offset
	if c := p.archived(); c.LocalStart > p.logStartOffset() {
		oldest, excess := int64(math.MinInt64), int64(-1)
		if age >= 0 {
			oldest = now.UnixMilli() - age.Milliseconds()
		}
		if local, err := p.plog.SizeFrom(c.End()); bytes >= 0 && err == nil {
			excess = c.Bytes + local - bytes
		}
		if point = c.RetentionPoint(oldest, excess); point < c.LocalStart {
			return point // local records go only after all older ones
		}
	}
	first := p.plog.FirstOffset()
	if local := p.plog.RetentionPoint(age, bytes, p.highWatermark(), now); local > first {
		return max(point, local)
	}
	return point
}

// ArchiveOnly returns the bytes of a partition that the archive has and the local replica lacks. ok
// is false if there is no such replica, or its log cannot be read.
func (m *Manager) ArchiveOnly(topic metadata.TopicID, partition int32) (bytes int64, ok bool) {
	r := m.lookup(raft.GroupID{Topic: topic, Partition: partition})
	if r == nil || r.partition == nil {
		return 0, r != nil
	}
	c := r.partition.archived()
	if c.LocalStart <= r.partition.logStartOffset() {
		return 0, true // the archive has only copies, such as those for the backup
	}
	diskOnly, err := r.plog.SizeFrom(c.End())
	return max(c.Bytes+diskOnly-r.plog.Size(), 0), err == nil
}

// Leaders returns the partitions and coordinator shards that this node leads, for the archive.
func (m *Manager) Leaders() []replica.Leader {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var led []replica.Leader
	for _, r := range m.replicas {
		if leader, leads := m.asLeader(r); leads {
			led = append(led, leader)
		}
	}
	return led
}

// Led returns the replicas of Leaders as a source whose changes a replica.Watch can follow.
func (m *Manager) Led() replica.Source {
	return replica.Source{
		Feed: &m.feed, All: m.Leaders,
		One: func(id raft.GroupID) (replica.Leader, bool) { return m.asLeader(m.lookup(id)) },
	}
}

// asLeader returns a replica if it is a ready leader. r may be nil.
func (m *Manager) asLeader(r *localReplica) (_ replica.Leader, leads bool) {
	if r == nil {
		return replica.Leader{}, false
	}
	l := r.group.Leadership()
	if l.Leader != m.Node || !l.Ready {
		return replica.Leader{}, false
	}
	leader := replica.Leader{ID: r.id, Epoch: l.Epoch, Group: r.group, Log: r.plog, Bell: r.bell}
	if r.partition != nil {
		leader.Name, leader.View = r.partition.name(), r.partition.archiveView
	} else {
		leader.Name = fmt.Sprintf("%s-%d", metadata.OffsetsTopic, r.shard)
	}
	return leader, true
}

// rollAged is log.Log.RollAged, and tells the archive of a sealed segment.
func (p *Partition) rollAged(age time.Duration) error {
	defer p.announceSealed(p.plog.SealedOffset())
	return p.plog.RollAged(age)
}

// tick is log.Log.Tick, and tells the archive of a sealed segment.
func (p *Partition) tick(now time.Time) error {
	defer p.announceSealed(p.plog.SealedOffset())
	return p.plog.Tick(now)
}

func (p *Partition) announceSealed(before log.Offset) {
	if p.plog.SealedOffset() != before {
		p.bell.Ring()
	}
}

// outgrownByArchive says whether a queue has reclaimed most of what its archived segments hold. The
// archive then releases them all, and begins again with the records that are left.
func (p *Partition) outgrownByArchive() bool {
	c, start := p.archived(), p.logStartOffset()
	return c.LocalStart <= start && p.reclaimState().reached > start && c.Bytes > 2*p.plog.Size()+p.queueSegment
}

func (p *Partition) archiveView() replica.View {
	c, current := p.config.Load(), false
	if c.DeleteArchived {
		c, current = p.currentConfig()
	}
	return replica.View{
		Catalog: p.archived(), LogStart: p.logStartOffset(), Stable: p.lastStableOffset(),
		Dropped:   p.compactionState().ripe, // no decision drops more
		Unsettled: c.DeleteArchived && !current,
		Policy: replica.Policy{
			Tiered: c.Tiered, CopyDisabled: c.CopyDisabled, DeleteArchived: current && c.DeleteArchived,
			Compacted: c.CleanupCompact || p.outgrownByArchive(),
			LocalAge:  milliseconds(c.LocalRetentionMs), LocalBytes: c.LocalRetentionBytes, DeleteDelay: milliseconds(c.FileDeleteDelayMs),
		},
	}
}
