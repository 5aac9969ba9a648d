package catalog

import (
	"fmt"
	"slices"

	"balsa/internal/wire"
	"balsa/log/batch"
)

// Change is an entry of the partition's log that changes its catalog.
type Change struct {
	op      op
	segment Segment      // opAdd
	epochs  []EpochStart // opAdd
	offset  batch.Offset // opEvict, opRelease, opRetract
	time    int64        // opRelease, opRetract
	object  Object       // opForget
	mark    Mark         // opMark
}

// op is the kind of a Change. The numbers are stored.
type op uint8

const (
	opAdd op = iota + 1
	opEvict
	opRelease
	opForget
	opRetract
	opMark
)

// Add appends a segment that the store has. epochs are those of its records.
func Add(s Segment, epochs []EpochStart) Change { return Change{op: opAdd, segment: s, epochs: epochs} }

// Evict lets the replicas delete their files below an offset, at which a segment ends.
func Evict(below batch.Offset) Change { return Change{op: opEvict, offset: below} }

// Release takes the segments below an offset out of the log. now is in ms since 1970.
func Release(below batch.Offset, now int64) Change {
	return Change{op: opRelease, offset: below, time: now}
}

// Forget removes the released segments up to last, whose objects were deleted.
func Forget(last Object) Change { return Change{op: opForget, object: last} }

// Retract releases the segments from an offset on, so that they are uploaded again.
func Retract(from batch.Offset, now int64) Change {
	return Change{op: opRetract, offset: from, time: now}
}

// SetMark sets Catalog.Backup.
func SetMark(m Mark) Change { return Change{op: opMark, mark: m} }

// Kind returns the kind of the change's entry. Marks have their own, so that compaction can remove
// all but the last.
func (c *Change) Kind() batch.Kind {
	if c.op == opMark {
		return batch.KindBackup
	}
	return batch.KindArchive
}

const changeVersion = 1

// Fields implements wire.Message.
func (c *Change) Fields(f *wire.Fields) {
	f.Version(changeVersion)
	wire.Byte(f, &c.op)
	switch c.op {
	case opAdd:
		c.segment.fields(f)
		epochFields(f, &c.epochs)
	case opEvict, opRelease, opRetract:
		wire.Int(f, &c.offset)
		wire.Int(f, &c.time)
	case opForget:
		c.object.fields(f)
	case opMark:
		c.mark.fields(f)
	default:
		f.Fail(fmt.Errorf("unknown change %d of an archive", c.op))
	}
}

// Apply returns the catalog after a change. A change that would lose a record has no effect: its
// leader decided it before another entry was committed.
func (c *Catalog) Apply(change *Change, logStart batch.Offset) *Catalog {
	next := *c
	switch change.op {
	case opAdd:
		next.add(change.segment, change.epochs, logStart)
	case opEvict:
		if below := c.Below(change.offset); len(below) > 0 {
			next.LocalStart = max(c.LocalStart, below[len(below)-1].Next)
		}
	case opRelease:
		k := c.below(change.offset)
		if k < len(c.Segments) || c.LocalStart > logStart {
			k = min(k, c.below(logStart)) // only the whole archive may go early, if all records are local
		}
		next.release(c.Segments[:k], c.Segments[k:], change.time)
	case opRetract:
		if k := c.below(max(change.offset, c.LocalStart)); k < len(c.Segments) {
			next.release(c.Segments[k:], c.Segments[:k], change.time)
			next.Retractions++
		}
	case opForget:
		k := slices.IndexFunc(c.Released, func(r Released) bool { return r.Object == change.object })
		next.Released = append([]Released(nil), c.Released[k+1:]...)
	case opMark:
		next.Backup = change.mark
	}
	return &next
}

// add appends in place if there is room. That is safe because earlier catalogs do not see beyond
// their own length, and each catalog has one successor.
func (c *Catalog) add(s Segment, epochs []EpochStart, logStart batch.Offset) {
	if s.Base > max(c.End(), logStart) || s.Next <= c.End() {
		return
	}
	c.Segments, c.Bytes = append(c.Segments, s), c.Bytes+s.Bytes
	for _, e := range epochs {
		if len(c.Epochs) == 0 || e.Epoch > c.Epochs[len(c.Epochs)-1].Epoch {
			c.Epochs = append(c.Epochs, e)
		}
	}
}

func (c *Catalog) release(gone, kept []Segment, now int64) {
	for i := range gone {
		c.Released = append(c.Released, Released{gone[i].Object, now})
	}
	c.Segments = slices.Clone(kept)
	c.recount()
}
