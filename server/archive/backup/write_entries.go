package backup

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"balsa/raft"
	"balsa/server/archive/object"
	"balsa/server/partition/replica"
)

const (
	// groupRoundBytes bounds the entries of one group in a round, and roundBytes those of all.
	// After an outage the backup catches up in steps.
	groupRoundBytes = 512 << 20
	roundBytes      = 2 << 30
	// uploadConcurrency bounds the objects of a round that are on their way.
	uploadConcurrency = 8
)

// bundle is an object with entries that is being put together.
type bundle struct {
	table entriesTable
	parts []object.Part
	bytes int64
	err   error
	// point says that a restore should be able to end with this object, even if it has no entries.
	point bool
}

// writeEntries writes the entries of the groups up to their cuts, and names the groups that stay
// behind. It writes an object without entries if a reader needs this round to know that the last
// one is complete or that a group has caught up, or to vouch for idle groups.
func (w *Writer) writeEntries(ctx context.Context, at int64, chains []*chain) error {
	runs, err := collect(chains)
	defer func() {
		for _, run := range runs {
			run.Release()
		}
	}()
	before, open := w.ledger.list(at)
	var behind []section
	point, vouch := false, w.planVouch(at, chains)
	for _, c := range chains {
		wasBehind := c.behind
		if c.behind = c.staysBehind(runs[c]); c.behind {
			behind = append(behind, section{id: c.ID})
		}
		point = point || wasBehind || c.behind
	}
	if len(runs) == 0 && !open && vouch.isEmpty() && !point {
		return err
	}
	bundles := pack(runs)
	bundles[0].table.before = before
	vouch.addTo(&bundles[0].table)
	bundles[0].table.sections, bundles[0].point = append(bundles[0].table.sections, behind...), point
	var uploads errgroup.Group
	uploads.SetLimit(uploadConcurrency)
	for part, b := range bundles {
		uploads.Go(func() error {
			b.err = w.putBundle(ctx, newName(at, w.Node, part, kindEntries), b)
			return b.err
		})
	}
	err = errors.Join(err, uploads.Wait())
	if advance(bundles, chains, at); bundles[0].err == nil {
		w.noteVouch(at, &vouch)
	}
	return err
}

// collect returns the entries that the groups have beyond their marks.
func collect(chains []*chain) (runs map[*chain]object.Run, failed error) {
	runs = map[*chain]object.Run{}
	left := int64(roundBytes)
	for _, c := range chains {
		if !c.usable() || c.cut <= c.last() || left <= 0 || !c.mayTry() {
			continue
		}
		run, err := object.Collect(c.Log, c.last()+1, c.cut, min(left, groupRoundBytes))
		switch {
		case err == nil && c.tryReading(run) == nil:
			runs[c], left = run, left-run.Size()
		case err == nil:
			run.Release()
		case !replica.MovedOn(err) && failed == nil:
			failed = fmt.Errorf("read %s: %w", c.Name, err)
		}
	}
	return runs, failed
}

// pack divides runs among objects. There is at least one. All but the last are full, so a reader can
// tell whether it has the whole round.
func pack(runs map[*chain]object.Run) []*bundle {
	bundles := []*bundle{{}}
	for c, run := range runs {
		chunks, parts := c.describe(run)
		for i := range run {
			b := bundles[len(bundles)-1]
			if b.bytes >= object.MaxBytes {
				b = new(bundle)
				bundles = append(bundles, b)
			}
			if i == 0 || b.bytes == 0 {
				b.table.sections = append(b.table.sections, section{id: c.ID})
			}
			s := &b.table.sections[len(b.table.sections)-1]
			s.chunks, b.parts = append(s.chunks, chunks[i]), append(b.parts, parts[i])
			b.bytes += chunks[i].Size()
		}
	}
	if bundles[len(bundles)-1].bytes >= object.MaxBytes {
		bundles = append(bundles, new(bundle))
	}
	return bundles
}

// putBundle stores a bundle. One without entries needs no later round unless it is a point, so that
// an idle node writes nothing.
func (w *Writer) putBundle(ctx context.Context, n name, b *bundle) error {
	err := w.upload(ctx, n, withTable(&b.table, b.parts))
	if err == nil {
		w.ledger.noteListed(b.table.before)
		w.ledger.add(n, b.bytes > 0 || b.point)
		w.ledger.noteRound(n.time, b.table.hasBehind())
	}
	return err
}

// advance moves the marks over the entries that the store has without a hole.
func advance(bundles []*bundle, chains []*chain, at int64) {
	byID := make(map[raft.GroupID]*chain, len(chains))
	for _, c := range chains {
		byID[c.ID] = c
	}
	for _, b := range bundles {
		for _, s := range b.table.sections {
			if c := byID[s.id]; b.err == nil && len(s.chunks) > 0 && s.chunks[0].First == c.last()+1 {
				m, last := &c.mark, s.chunks[len(s.chunks)-1]
				m.Index, m.Next, m.Time, m.BytesSince = uint64(last.Last), last.Next, at, m.BytesSince+sizeOf(s.chunks)
			}
		}
	}
}
