package backup

import (
	"fmt"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// chain is the backup of one group, as its leader knows it in one epoch.
type chain struct {
	replica.Leader
	archive uint64
	mark    catalog.Mark // how far the backup has the log; zero: it needs a snapshot
	marked  catalog.Mark // the last mark that was proposed
	cut     log.Index    // the last entry of the present round
	copying bool         // a large snapshot is being written
	current bool         // the last round has brought the backup up to its cut
	behind  bool         // the last round has named the group as behind
	// givenUp is set when this node no longer leads the group. One more round takes its entries,
	// because the group may have no leader in that round.
	givenUp bool
	// damage is set when an entry could not be read from this disk. Such a group is left out until
	// retryAt, and then tried by itself, so that it does not fail the objects of the others.
	damage  atomic.Pointer[error]
	retryAt time.Time

	born time.Time
	// bornNext was the log's end then. Earlier leaders have acknowledged no record beyond it.
	bornNext log.Offset
	planned  bool         // planSnapshots has seen the chain
	previous catalog.Mark // mark after the last round
	// provenSince is the first of an unbroken series of rounds in which the backup was whole.
	provenSince   int64
	lacksSegments bool // Config.LacksSegments in the last round
	vouched       bool // a round has listed the group as current

	quiet  int // rounds since the chain was woken
	wakeUp timers.Timer
}

// newChain continues at the partition's replicated mark. A coordinator shard has none, because its
// snapshots are small.
func newChain(l replica.Leader, archive uint64) *chain {
	c := &chain{Leader: l, archive: archive, born: time.Now(), bornNext: l.Log.NextOffset()}
	if l.View != nil {
		if mark := l.View().Catalog.Backup; mark.Archive == archive {
			c.mark, c.marked = mark, mark
		}
	}
	return c
}

// hadEarlierLeader reports whether another epoch may have objects in the backup. The first entry of a
// log is the group's configuration, which no leader has written.
func (c *chain) hadEarlierLeader() bool {
	epochs := c.Log.Epochs()
	return c.Log.FirstIndex() > 1 || len(epochs) == 0 || epochs[len(epochs)-1].Index > 2
}

// usable reports whether further entries can be added to the backup.
func (c *chain) usable() bool { return c.mark.Archive != 0 }

// last returns the last entry that the backup has.
func (c *chain) last() log.Index { return log.Index(c.mark.Index) }

// isCurrent reports whether the backup has all entries up to the cut.
func (c *chain) isCurrent() bool { return c.usable() && c.last() >= c.cut }

// staysBehind reports whether the backup lacks entries up to the cut even with a run, which may be
// empty. The next leader answers for a group that was given up, unless that was behind before.
func (c *chain) staysBehind(run object.Run) bool {
	return (!c.givenUp || c.behind) && !c.isCurrent() && (len(run) == 0 || run[len(run)-1].Last < c.cut)
}

// describe returns the chunks of a run of this group, and the parts of an object that hold them.
func (c *chain) describe(run object.Run) (chunks []object.Chunk, parts []object.Part) {
	for i := range run {
		part := run[i].Part(nil)
		chunks, parts = append(chunks, run[i].Chunk), append(parts, object.Part{Size: part.Size, Append: func(b []byte) ([]byte, error) {
			b, err := part.Append(b)
			if err != nil {
				err = fmt.Errorf("%s cannot be read from this node's disk: let another replica lead it: %w", c.Name, err)
				c.damage.Store(&err)
			}
			return b, err
		}})
	}
	return chunks, parts
}

// damagePause is the time between two attempts with a group that could not be read.
const damagePause = time.Minute

// mayTry reports whether the group takes part in a round.
func (c *chain) mayTry() bool {
	if c.damage.Load() == nil {
		return true
	}
	if time.Now().Before(c.retryAt) {
		return false
	}
	c.retryAt = time.Now().Add(damagePause)
	return true
}

// tryReading returns an error if a run would fail its object. It reads the run only after damage.
func (c *chain) tryReading(run object.Run) (err error) {
	if c.damage.Swap(nil) == nil {
		return nil
	}
	_, parts := c.describe(run)
	var buffer []byte
	for i := 0; i < len(parts) && err == nil; i++ {
		buffer, err = parts[i].Append(buffer[:0])
	}
	return err
}

// check drops the mark if the log no longer has the entries behind it: they were deleted, or
// compaction may have removed a tombstone among them.
func (c *chain) check() {
	if c.last()+1 < c.Log.FirstIndex() || c.View != nil && c.mark.Next < c.View().Dropped {
		c.mark = catalog.Mark{Time: c.mark.Time}
	}
}

// replayBytes is the size of the entries after which a snapshot is renewed, unless the snapshot is
// larger. It bounds what a restored node needs of a tiered partition.
const replayBytes = 256 << 20

// needsSnapshot reports whether a snapshot is due. All times are in ms; suspectUpTo is that of
// Writer.Suspect.
func (c *chain) needsSnapshot(now, maxAge, suspectUpTo int64) bool {
	m := &c.mark
	due := !c.usable() || now-m.SnapshotTime >= maxAge || m.BytesSince > max(replayBytes, m.SnapshotBytes)
	return !c.copying && !c.givenUp && (due || now > suspectUpTo && c.isSuspect(suspectUpTo))
}

// isSuspect reports whether the store may have lost an object that the snapshot depends on.
func (c *chain) isSuspect(suspectUpTo int64) bool {
	return c.mark.SnapshotTime <= suspectUpTo || c.View != nil && c.View().Catalog.Retractions != c.mark.Retractions
}

// snapshotWritten notes a snapshot that the store has. at is the time of its object.
func (c *chain) snapshotWritten(s *snapshot, at int64) {
	m := &c.mark
	if !c.usable() || c.last() < s.Index {
		m.Index, m.Next = uint64(s.Index), s.Next
		c.Group.KeepFrom(s.Index+1, keepEntries)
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

// isMarkDue reports whether a mark would save the next leader enough.
func (c *chain) isMarkDue(m catalog.Mark) bool {
	saved := m.BytesSince - c.marked.BytesSince
	if m.SnapshotTime != c.marked.SnapshotTime {
		saved = m.SnapshotBytes + m.BytesSince
	}
	return c.View != nil && m.Archive != 0 && saved >= markBytes
}

// replicateMark proposes a mark now and then. It does not wait: with an older mark the next
// leader only uploads some entries again.
func (c *chain) replicateMark(m catalog.Mark, now int64) {
	if c.isMarkDue(m) && now-c.marked.Time >= markInterval {
		c.marked = m
		c.Propose(catalog.SetMark(m))
	}
}
