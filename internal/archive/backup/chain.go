package backup

import (
	"balsa/internal/archive/catalog"
	"balsa/internal/archive/replica"
	"balsa/log"
)

// chain is the backup of one group, as its leader knows it in one epoch.
type chain struct {
	replica.Leader
	archive uint64
	mark    catalog.Mark // how far the backup has the log; zero: it needs a snapshot
	marked  catalog.Mark // the last mark that was proposed
	cut     log.Index    // the last entry of the present round
	copying bool         // a large snapshot is being written
}

// newChain continues at the partition's replicated mark. A coordinator shard has none, because its
// snapshots are small.
func newChain(l replica.Leader, archive uint64) *chain {
	c := &chain{Leader: l, archive: archive}
	if l.View != nil {
		if mark := l.View().Catalog.Backup; mark.Archive == archive {
			c.mark, c.marked = mark, mark
		}
	}
	return c
}

// usable reports whether further entries can be added to the backup.
func (c *chain) usable() bool { return c.mark.Archive != 0 }

// last returns the last entry that the backup has.
func (c *chain) last() log.Index { return log.Index(c.mark.Index) }

// check drops the mark if the log no longer has what follows it: the entries were deleted, or
// compaction may have removed a tombstone among them.
func (c *chain) check() {
	if c.last()+1 < c.Log.FirstIndex() || c.View != nil && c.mark.Next < c.View().Dropped {
		c.mark = catalog.Mark{Time: c.mark.Time}
	}
}

// replayBytes is the size of the entries after which a snapshot is renewed, unless the snapshot is
// larger. It bounds what a restored node needs of a tiered partition.
const replayBytes = 256 << 20

// needsSnapshot reports whether a snapshot is due. now and maxAge are in ms.
func (c *chain) needsSnapshot(now, maxAge int64) bool {
	m := &c.mark
	return !c.copying && (!c.usable() || now-m.SnapshotTime >= maxAge || m.BytesSince > max(replayBytes, m.SnapshotBytes) ||
		c.View != nil && c.View().Catalog.Retractions != m.Retractions)
}

// snapshotWritten notes a snapshot that the store has. at is the time of its object.
func (c *chain) snapshotWritten(s *snapshot, at int64) {
	m := &c.mark
	if !c.usable() || c.last() < s.Index {
		m.Index, m.Next = uint64(s.Index), s.Next
	}
	m.Archive, m.Time = c.archive, max(m.Time, at)
	m.SnapshotTime, m.SnapshotBytes, m.BytesSince, m.Retractions = at, s.bytes, 0, s.retractions
}

const (
	// A mark is replicated if it saves the next leader markBytes of uploads, and at most every
	// markInterval ms. So a quiet partition gets no entries because of the backup.
	markBytes    = 64 << 10
	markInterval = 15_000
)

// replicateMark proposes the mark now and then. It does not wait: with an older mark the next leader
// only uploads some entries again.
func (c *chain) replicateMark(now int64) {
	saved := c.mark.BytesSince - c.marked.BytesSince
	if c.mark.SnapshotTime != c.marked.SnapshotTime {
		saved = c.mark.SnapshotBytes + c.mark.BytesSince
	}
	if c.View != nil && c.usable() && saved >= markBytes && now-c.marked.Time >= markInterval {
		c.marked = c.mark
		c.Propose(catalog.SetMark(c.mark))
	}
}
