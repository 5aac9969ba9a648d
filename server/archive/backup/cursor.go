package backup

import (
	"fmt"
	"math"
	"sort"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/archive/object"
	"balsa/server/platform/store"
)

// Sink takes the entries of one group, without holes and duplicates. The methods of a Sink are
// never called concurrently.
type Sink interface {
	// Begin empties the log. It is called first, with the index and the offset of the first entry,
	// and an epoch that is not later than that entry's.
	Begin(log.Index, log.Offset, log.Epoch) error
	// Append takes batches that have their offsets and epochs. They are valid until it returns.
	Append([]batch.Batch) error
	// Truncate removes the entries from an index on.
	Truncate(log.Index) error
}

// End is the end of a group's log.
type End struct {
	Index log.Index  // of the last entry
	Epoch log.Epoch  // of the last entry
	Next  log.Offset // the log end offset
}

// End returns how far Replay has brought the group; zero if the backup has nothing of it.
func (g *Group) End() End { return g.cursor.end }

// cursor joins the chunks of one group to a log. Chunks may overlap, because a new leader begins at
// a mark that may be old.
type cursor struct {
	sink  Sink // nil: the entries are only counted
	begun bool
	// archive is Target.Archive.
	archive bool
	end     End
	epochs  []log.EpochStart
	fixed   log.Index // the snapshot's index: entries up to it are never replaced
	beyond  log.Index // the last entry of a chunk that did not fit
	out     []batch.Batch
}

func (c *cursor) begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	c.begun, c.end = true, End{Index: first - 1, Epoch: epoch, Next: base}
	if c.sink == nil {
		return nil
	}
	return c.sink.Begin(first, base, epoch)
}

// take adds the entries of a chunk that are new. It ignores a chunk that does not fit.
func (c *cursor) take(chunk *object.Chunk, entries object.Entries) error {
	c.out = c.out[:0]
	index := chunk.First
	for h, b := range entries.All() {
		fits, err := c.add(index, &h, b)
		if err != nil {
			return err
		}
		if !fits {
			c.beyond = max(c.beyond, chunk.Last)
			break
		}
		index += log.Index(h.Entries())
	}
	return c.flush()
}

func (c *cursor) flush() error {
	defer func() { clear(c.out) }()
	if c.sink == nil || len(c.out) == 0 {
		return nil
	}
	return c.sink.Append(c.out)
}

// add adds the batch that begins with an entry.
func (c *cursor) add(index log.Index, h *batch.Header, b batch.Batch) (fits bool, err error) {
	if !c.begun {
		if err := c.begin(index, h.BaseOffset, h.Epoch); err != nil {
			return false, err
		}
	}
	last := index + log.Index(h.Entries()) - 1
	if last <= c.end.Index {
		if index <= c.fixed || h.Epoch <= c.epochAt(index) {
			return true, nil
		}
		// With flush.messages above 1, a power cut can take committed entries. A later leader has
		// written others in their place.
		if err := c.truncate(index, h.BaseOffset); err != nil {
			return false, err
		}
	}
	if h.Epoch < c.end.Epoch {
		return true, nil // it was replaced in that way
	}
	if index > c.end.Index+1 && !c.skipTo(index, h.BaseOffset, c.end.Epoch) {
		return false, nil
	}
	switch offsets := int64(h.NextOffset() - c.end.Next); {
	case h.Kind == batch.KindGap && offsets >= 0 && offsets <= math.MaxInt32:
		b = batch.Gap(int64(last-c.end.Index), offsets) // the log may have its first entries already
	case h.BaseOffset != c.end.Next:
		return false, nil
	case h.Kind == batch.KindConfiguration, h.Kind == batch.KindArchive && !c.archive, h.Kind == batch.KindBackup:
		b = batch.Internal(batch.KindNoop, nil) // the restored group has other members, and another archive
	}
	c.push(b, h.Epoch)
	return true, nil
}

func (c *cursor) push(b batch.Batch, epoch log.Epoch) {
	b.Stamp(c.end.Next, epoch)
	if len(c.epochs) == 0 || epoch != c.end.Epoch {
		c.epochs = append(c.epochs, log.EpochStart{Epoch: epoch, Index: c.end.Index + 1})
	}
	h := b.Header()
	c.end, c.out = End{Index: c.end.Index + log.Index(h.Entries()), Epoch: epoch, Next: h.NextOffset()}, append(c.out, b)
}

// skipTo adds gaps up to an entry, if the snapshot covers the missing entries and they have no
// records. Segments leave out the internal entries between them.
func (c *cursor) skipTo(index log.Index, base log.Offset, epoch log.Epoch) bool {
	if index > c.fixed+1 || base != c.end.Next {
		return false
	}
	for c.end.Index+1 < index {
		c.push(batch.Gap(min(int64(index-1-c.end.Index), batch.MaxGap), 0), epoch)
	}
	return true
}

// reach ends the entries of a snapshot. If some are missing, the error is store.ErrDamaged.
func (c *cursor) reach(s *Snapshot) error {
	if !c.begun {
		return c.begin(s.Index+1, s.Next, s.Epoch)
	}
	c.out = c.out[:0]
	if c.end.Index < s.Index && !c.skipTo(s.Index+1, s.Next, s.Epoch) {
		return fmt.Errorf("%w: the entries of the snapshot in %s end at offset %d, not %d",
			store.ErrDamaged, s.in.base(), c.end.Next, s.Next)
	}
	return c.flush()
}

func (c *cursor) epochAt(i log.Index) log.Epoch {
	k := sort.Search(len(c.epochs), func(k int) bool { return c.epochs[k].Index > i })
	if k == 0 {
		return c.end.Epoch
	}
	return c.epochs[k-1].Epoch
}

// truncate removes the entries from an index on. All entries of the present chunk before it were
// duplicates, so none waits in c.out.
func (c *cursor) truncate(from log.Index, base log.Offset) error {
	c.epochs = c.epochs[:sort.Search(len(c.epochs), func(k int) bool { return c.epochs[k].Index >= from })]
	c.end, c.beyond = End{Index: from - 1, Epoch: c.epochAt(from - 1), Next: base}, 0
	if c.sink == nil {
		return nil
	}
	return c.sink.Truncate(from)
}
