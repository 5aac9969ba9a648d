// Package catalog is the list of a partition's archived segments. It is part of the partition's
// replicated state: it changes only by committed entries, and nobody derives it from the store.
// The package does no I/O.
package catalog

import (
	"slices"
	"sort"

	"balsa/log/batch"
)

// Catalog is the state of one partition's archive. It is immutable: Apply returns a new one.
type Catalog struct {
	// Segments follow each other without a hole from the log start offset on.
	Segments []Segment
	Bytes    int64 // of Segments
	// Epochs has the first offset of each leader epoch in Segments. The local log forgets the
	// epochs of deleted files, but consumers ask for them (KIP-320).
	Epochs []EpochStart
	// LocalStart is the offset below which replicas delete their files. A segment ends there.
	LocalStart batch.Offset
	// Released are no longer part of the log, oldest first. Their objects are yet to be deleted.
	Released []Released
	// Retractions counts how often segments were taken back because the store had lost one.
	Retractions uint32
	// Backup says how far the backup has the log.
	Backup Mark
}

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch  batch.Epoch
	Offset batch.Offset
}

// Released is a segment that has left the log.
type Released struct {
	Object
	Time int64 // ms since 1970
}

// Mark says how far the backup has a log: a snapshot, and all entries from there to Index.
type Mark struct {
	Archive uint64       // identifies the archive that has them; 0: there is no backup
	Index   uint64       // a log.Index
	Next    batch.Offset // the offset after entry Index
	Time    int64        // of the object with entry Index, in ms since 1970
	// SnapshotTime and SnapshotBytes describe the last snapshot, and BytesSince the entries after
	// it.
	SnapshotTime, SnapshotBytes, BytesSince int64
	// Retractions is Catalog.Retractions of the last snapshot.
	Retractions uint32
}

// IsZero reports whether the partition has never used an archive.
func (c *Catalog) IsZero() bool {
	return len(c.Segments) == 0 && len(c.Released) == 0 && c.LocalStart == 0 && c.Retractions == 0 && c.Backup == Mark{}
}

// End returns the offset after the last archived record; 0 if there is none.
func (c *Catalog) End() batch.Offset {
	if len(c.Segments) == 0 {
		return 0
	}
	return c.Segments[len(c.Segments)-1].Next
}

// From returns the segments that have offsets from o on.
func (c *Catalog) From(o batch.Offset) []Segment { return c.Segments[c.below(o):] }

// Below returns the segments that have only offsets below o.
func (c *Catalog) Below(o batch.Offset) []Segment { return c.Segments[:c.below(o)] }

func (c *Catalog) below(o batch.Offset) int {
	return sort.Search(len(c.Segments), func(k int) bool { return c.Segments[k].Next > o })
}

// RetentionPoint returns the offset up to which retention may delete segments. It deletes those
// whose records are all older than oldest, in ms since 1970, and up to excess bytes.
func (c *Catalog) RetentionPoint(oldest, excess int64) (point batch.Offset) {
	for i := range c.Segments {
		s := &c.Segments[i]
		if s.Time() >= oldest && s.Bytes > excess {
			break
		}
		point, excess = s.Next, excess-s.Bytes
	}
	return point
}

// Part returns a catalog with only the segments between two offsets. All of them are beyond the
// local log.
func (c *Catalog) Part(from, to batch.Offset) *Catalog {
	part := &Catalog{Segments: slices.Clone(c.Segments[min(c.below(from), c.below(to)):c.below(to)]), Epochs: c.Epochs}
	part.LocalStart = part.End()
	part.recount()
	return part
}

// recount sets Bytes, and drops the epochs outside of Segments.
func (c *Catalog) recount() {
	c.Bytes = 0
	for i := range c.Segments {
		c.Bytes += c.Segments[i].Bytes
	}
	if len(c.Segments) == 0 {
		c.Segments, c.Epochs = nil, nil
		return
	}
	first := sort.Search(len(c.Epochs), func(k int) bool { return c.Epochs[k].Offset > c.Segments[0].Base })
	end := sort.Search(len(c.Epochs), func(k int) bool { return c.Epochs[k].Offset >= c.End() })
	c.Epochs = slices.Clone(c.Epochs[min(max(first-1, 0), end):end])
}
