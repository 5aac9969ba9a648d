package metadata

import (
	"fmt"
	"iter"
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
)

// A tombstone proves that a topic was deleted, or that a replica has moved off a node. The lack of a topic
// proves nothing, because the metadata may be an older copy or that of another cluster.
type tombstone struct {
	topic     TopicID
	partition int32
	node      raft.NodeID // raft.NoNode: the whole topic
}

// maxTombstones bounds a list of tombstones. A list keeps at least half as many.
const maxTombstones = 1 << 17

// tombstoneList is an immutable list, newest first. Images share its tail. Nil is the empty list.
type tombstoneList struct {
	tombstone
	length int32
	older  *tombstoneList
}

// tombstones has a list of its own for exclusive queues. Clients may delete many of them each second,
// which must not push out the tombstones that a stopped node needs.
type tombstones struct{ durable, exclusive *tombstoneList }

// maxExclusiveTombstones is small, because exclusive queues have no log that outlasts their node's process.
const maxExclusiveTombstones = 1 << 12

func (l *tombstoneList) all() iter.Seq[tombstone] {
	return func(yield func(tombstone) bool) {
		for at := l; at != nil && yield(at.tombstone); at = at.older {
		}
	}
}

func newTombstoneList(newestFirst []tombstone) (l *tombstoneList) {
	for i, t := range slices.Backward(newestFirst) {
		l = &tombstoneList{t, int32(len(newestFirst) - i), l}
	}
	return l
}

// with returns the list with one more tombstone. A list that has reached limit loses its older half.
func (l *tombstoneList) with(t tombstone, limit int32) *tombstoneList {
	if l == nil {
		return &tombstoneList{t, 1, nil}
	}
	if l.length >= limit {
		l = newTombstoneList(slices.Collect(l.all())[:limit/2])
	}
	return &tombstoneList{t, l.length + 1, l}
}

// tombstonesAfter returns the tombstones of the image that records make from img.
func (img *Image) tombstonesAfter(records []Record) tombstones {
	next := img.tombstones
	for _, r := range records {
		switch r := r.(type) {
		case TopicDeleted:
			deleted := tombstone{topic: r.ID, node: raft.NoNode}
			if t := img.TopicByID(r.ID); t != nil && img.Routing.Queue(t.Name).IsExclusive() {
				next.exclusive = next.exclusive.with(deleted, maxExclusiveTombstones)
			} else {
				next.durable = next.durable.with(deleted, maxTombstones)
			}
		case PartitionChanged:
			was, _ := img.Partition(r.Topic, r.Number)
			for _, node := range without(was.Replicas, r.Partition.Replicas) {
				next.durable = next.durable.with(tombstone{r.Topic, r.Number, node}, maxTombstones)
			}
		}
	}
	return next
}

// Removed returns a function that reports whether the metadata records the deletion of a group's topic,
// or a move of its replica off node. The replica may have been assigned to node again since. The
// metadata remembers at least the last 65,536 deletions and moves. Removed reads them all.
func (img *Image) Removed(node raft.NodeID) func(raft.GroupID) bool {
	known := map[tombstone]bool{}
	for _, l := range []*tombstoneList{img.tombstones.durable, img.tombstones.exclusive} {
		for t := range l.all() {
			if t.node == node || t.node == raft.NoNode {
				known[t] = true
			}
		}
	}
	return func(id raft.GroupID) bool {
		return known[tombstone{topic: id.Topic, node: raft.NoNode}] || known[tombstone{id.Topic, id.Partition, node}]
	}
}

// Deleted reports whether the metadata records the deletion of a topic. It is fast for a recent one.
func (img *Image) Deleted(topic TopicID) bool {
	for _, l := range []*tombstoneList{img.tombstones.exclusive, img.tombstones.durable} {
		for t := range l.all() {
			if t.topic == topic && t.node == raft.NoNode {
				return true
			}
		}
	}
	return false
}

// backupTombstones is the length of each list in a backup.
const backupTombstones = 64

// BackupSnapshot is Snapshot with only the latest tombstones, because a backup repeats it often. A
// restored cluster has no logs of deleted topics, only the groups' offsets of the very last ones.
func (img *Image) BackupSnapshot() []byte {
	short := *img
	for _, l := range []**tombstoneList{&short.tombstones.durable, &short.tombstones.exclusive} {
		var latest []tombstone
		for t := range (*l).all() {
			if latest = append(latest, t); len(latest) == backupTombstones {
				break
			}
		}
		*l = newTombstoneList(latest)
	}
	return short.Snapshot()
}

// tombstonesGroup names the record that carries the tombstones in a snapshot. That record removes a config
// which no group has, and the config's name holds the data.
const tombstonesGroup = "\x00tombstones"

// Fields implements wire.Message.
func (t *tombstones) Fields(f *wire.Fields) {
	for _, l := range []**tombstoneList{&t.durable, &t.exclusive} {
		list := slices.Collect((*l).all())
		wire.List(f, &list, uint64(len(TopicID{})), func(one *tombstone) {
			wire.ID(f, &one.topic)
			wire.Int(f, &one.partition)
			wire.Int(f, &one.node)
		})
		if f.Reading() {
			*l = newTombstoneList(list)
		}
	}
}

// appendTo appends the record of a snapshot, if there are tombstones.
func (t *tombstones) appendTo(records []Record) []Record {
	if *t == (tombstones{}) {
		return records
	}
	return append(records, ConfigChanged{Scope: ScopeGroup, Group: tombstonesGroup, Key: string(wire.Append(nil, t))})
}

// tombstonesIn returns the tombstones in the records of a snapshot.
func tombstonesIn(records []Record) (t tombstones, err error) {
	for _, r := range records {
		if c, ok := r.(ConfigChanged); ok && c.Group == tombstonesGroup && c.Value == nil {
			if err := wire.Decode([]byte(c.Key), &t); err != nil {
				return t, fmt.Errorf("%w: tombstones: %w", ErrCorrupt, err)
			}
		}
	}
	return t, nil
}
