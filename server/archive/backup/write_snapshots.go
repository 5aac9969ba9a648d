package backup

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

const (
	// smallSnapshot is the size of the entries up to which a snapshot is written within a round.
	// Larger ones are written in the background, largeConcurrency at a time.
	smallSnapshot    = 4 << 20
	largeConcurrency = 4
	// urgentSnapshot is the size up to which a group without a backup does not wait for its
	// segments.
	urgentSnapshot = 1 << 30
	// confirmConcurrency bounds the groups that confirm their leadership at once.
	confirmConcurrency = 64
)

// snapshot is a Snapshot on its way to the store.
type snapshot struct {
	Snapshot
	chain       *chain
	run         object.Run
	bytes       int64
	retractions uint32
}

// snapshots writes the snapshots that are due, as part of the round with a cut that is yet to come.
func (w *Writer) snapshots(ctx context.Context, cut time.Time, chains []*chain) {
	if w.failure = w.observe(ctx, cut); w.failure != nil {
		return
	}
	at := w.timeOf(cut)
	w.failure = w.writeSmall(ctx, at, w.planSnapshots(ctx, at, chains), func(*snapshot) bool { return true })
}

// lateSnapshots writes the snapshots of the groups that this node has begun to lead just before a
// cut. It leaves out a group that has changed since the cut, because a round shows one moment.
func (w *Writer) lateSnapshots(ctx context.Context, at int64, chains []*chain) error {
	fresh := slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool {
		if c.planned || c.usable() {
			return true
		}
		bytes, _ := c.unarchived()
		return bytes > smallSnapshot
	})
	return w.writeSmall(ctx, at, w.planSnapshots(ctx, at, fresh), (*snapshot).showsCut)
}

// showsCut reports whether the snapshot has no records, or only the entries of an election beyond
// the cut.
func (s *snapshot) showsCut() bool {
	for i := s.chain.cut + 1; i <= s.Index && s.Next > 0; i++ {
		info, err := s.chain.Log.Info(i)
		if err != nil || info.Header.Kind != batch.KindNoop && info.Header.Kind != batch.KindBarrier {
			return false
		}
	}
	return true
}

// planSnapshots returns the groups that get a small snapshot in a round, and starts large ones.
// Groups without a usable backup come first.
func (w *Writer) planSnapshots(ctx context.Context, now int64, chains []*chain) (small []*chain) {
	maxAge, suspectUpTo := w.Retention().snapshotAge().Milliseconds(), w.suspectUpTo.Load()
	left := int64(object.MaxBytes)
	for _, usable := range []bool{false, true} {
		for _, c := range chains {
			if c.planned = true; c.usable() != usable || !c.needsSnapshot(now, maxAge, suspectUpTo) || !c.mayTry() {
				continue
			}
			if !usable { // if the upload takes longer, another snapshot may be needed
				c.Group.KeepFrom(c.cut+1, keepEntries)
			}
			switch bytes, archivable := c.unarchived(); {
			case bytes <= smallSnapshot:
				if left > 0 {
					small, left = append(small, c), left-bytes
				}
			case !usable && archivable > urgentSnapshot, usable && archivable > 2*object.MaxBytes && now-c.mark.SnapshotTime < maxAge:
				// The segments go up first, or their records would be stored twice.
			case w.copying < largeConcurrency:
				w.startLarge(ctx, now, c)
			}
		}
	}
	return small
}

// firstUnarchived returns the offset from which a snapshot has the entries themselves.
func firstUnarchived(v *replica.View, c *catalog.Catalog) log.Offset {
	if v.Compacted {
		return max(v.LogStart, c.LocalStart) // the segments behind it would be out of date
	}
	return max(v.LogStart, c.End())
}

// unarchived returns the bytes of the entries of a snapshot, and how many of them will become
// segments.
func (c *chain) unarchived() (bytes, archivable int64) {
	if c.View == nil {
		return 0, 0
	}
	v := c.View()
	bytes, _ = c.Log.SizeFrom(firstUnarchived(&v, v.Catalog)) // capture reports the error
	if unstable, _ := c.Log.SizeFrom(v.Stable); !v.Compacted {
		archivable = bytes - unstable
	}
	return bytes, archivable
}

// capture returns a snapshot of the group. The caller releases its run. It may run beside a
// round.
func (c *chain) capture(ctx context.Context) (*snapshot, error) {
	// A reader takes the latest snapshot, so a deposed leader must not write its older state. A new
	// leader may, because a reader compares the epochs within rivalWindow. So the last node of a
	// cluster that stops can write its snapshots without a majority.
	if time.Since(c.born) > youth {
		if err := c.Group.ConfirmLeadership(ctx, c.Epoch); err != nil {
			return nil, err
		}
	}
	var v replica.View
	if c.View != nil {
		v = c.View() // before the state, so that its log start offset is not beyond the state's
	}
	s := &snapshot{chain: c, Snapshot: Snapshot{ID: c.ID, Epoch: c.Epoch}}
	s.Index, s.State = c.Group.State()
	if c.Group.Leadership().Epoch != c.Epoch {
		return nil, raft.ErrNotLeader
	}
	var err error
	if s.Next, err = c.Log.OffsetOf(s.Index + 1); err == nil && c.View != nil {
		err = s.collect(&v)
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot of %s: %w", c.Name, err)
	}
	if err := c.tryReading(s.run); err != nil {
		s.run.Release()
		return nil, err
	}
	s.bytes = int64(len(s.State)) + s.run.Size()
	return s, nil
}

// collect finds the entries of a partition's snapshot, and leaves in its catalog only the segments
// before them.
func (s *snapshot) collect(v *replica.View) error {
	archived, state, err := catalog.Split(s.State)
	if err != nil {
		return err
	}
	from := firstUnarchived(v, archived)
	s.State, s.retractions = catalog.Join(archived.Part(v.LogStart, from), state), archived.Retractions
	first, _, err := s.chain.Log.IndexOf(from)
	if err == nil {
		s.run, err = object.Collect(s.chain.Log, first, s.Index, math.MaxInt64)
	}
	return err
}

// writeSmall writes the snapshots of some groups as one object. It leaves out a snapshot if wanted
// returns false.
func (w *Writer) writeSmall(ctx context.Context, at int64, chains []*chain, wanted func(*snapshot) bool) error {
	taken := make([]*snapshot, len(chains))
	var captures errgroup.Group
	captures.SetLimit(confirmConcurrency)
	for i, c := range chains {
		captures.Go(func() (err error) {
			if taken[i], err = c.capture(ctx); replica.MovedOn(err) {
				return nil
			}
			return err
		})
	}
	failed := captures.Wait()
	taken = slices.DeleteFunc(taken, func(s *snapshot) bool {
		if s != nil && !wanted(s) {
			s.run.Release()
			return true
		}
		return s == nil
	})
	var table snapshotsTable
	var parts []object.Part
	for _, s := range taken {
		defer s.run.Release()
		chunks, more := s.chain.describe(s.run)
		s.inline = chunks
		table.snapshots, parts = append(table.snapshots, s.Snapshot), append(parts, more...)
	}
	if len(taken) > 0 {
		if err := w.put(ctx, newName(at, w.Node, 0, kindSnapshots), withTable(&table, parts)); err != nil {
			return err
		}
	}
	for _, s := range taken {
		s.chain.snapshotWritten(s, at)
	}
	return failed
}

// largeResult is the outcome of a large snapshot.
type largeResult struct {
	chain    *chain
	snapshot *snapshot // nil: it failed
	time     int64
}

// startLarge writes a snapshot in the background.
func (w *Writer) startLarge(ctx context.Context, at int64, c *chain) {
	c.copying = true
	w.copying++
	w.large.Go(func() {
		s, err := w.writeLarge(ctx, at, c)
		if !replica.MovedOn(err) {
			w.Health.Report(health.Backup, c.Name, err)
		}
		w.finished <- largeResult{c, s, at}
	})
}

func (w *Writer) writeLarge(ctx context.Context, at int64, c *chain) (*snapshot, error) {
	s, err := c.capture(ctx)
	if err != nil {
		return nil, err
	}
	defer s.run.Release()
	for rest := s.run; len(rest) > 0; {
		n := 0
		for bytes := int64(0); n < len(rest) && bytes < object.MaxBytes; n++ {
			bytes += rest[n].Size()
		}
		chunks, parts := c.describe(rest[:n])
		e := extent{newName(at, w.Node, len(s.extents), kindChunks), chunks}
		if err := w.put(ctx, e.name, parts); err != nil {
			return nil, err
		}
		s.extents, rest = append(s.extents, e), rest[n:]
	}
	if err := w.put(ctx, newName(at, w.Node, 0, kindSnapshots), withTable(&snapshotsTable{[]Snapshot{s.Snapshot}}, nil)); err != nil {
		return nil, err
	}
	return s, nil
}

// takeLarge notes the large snapshots that have ended.
func (w *Writer) takeLarge() {
	for len(w.finished) > 0 {
		r := <-w.finished
		w.copying--
		if r.chain.copying = false; r.snapshot != nil {
			r.chain.snapshotWritten(r.snapshot, r.time)
		}
	}
}
