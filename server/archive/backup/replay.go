package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/raft"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// Target tells Replay how to treat a group.
type Target struct {
	// Sink takes the group's entries. If it is nil, they are only checked.
	Sink Sink
	// Segments and Snapshot say whether the entries before the snapshot's index are read: those of
	// the archived segments, and those of the snapshot itself. Segments needs Snapshot.
	Segments, Snapshot bool
	// Archive says that Sink takes the entries about archived segments. Otherwise it gets no-ops.
	Archive bool
}

const (
	// groupConcurrency bounds the groups whose snapshots are read at once.
	groupConcurrency = 8
	// segmentRequests bounds the requests for the segments of each of them, and roundRequests those
	// for the rounds. Together with pieceBytes they bound the memory.
	segmentRequests, roundRequests = 4, 8
	// clockSlack is how long before a snapshot the search for later entries begins.
	clockSlack = time.Minute
	// smallObject is how much the first request for an object with entries reads.
	smallObject = 2 << 20
	// staleAge is the time after which a group for which no node has vouched counts as a loss.
	staleAge = vouchInterval + time.Minute
)

// Replay reads the backup of the groups up to the point, and checks every byte that it reads. It
// goes on after a loss, which it adds to Losses. progress counts the bytes of entries.
func (p *Plan) Replay(ctx context.Context, target func(*Group) Target, progress *atomic.Int64) error {
	lost := make([][]error, len(p.Groups))
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(groupConcurrency)
	groups := map[raft.GroupID]*Group{}
	for i, g := range p.Groups {
		if groups[g.ID] = g; g.Snapshot == nil {
			continue
		}
		t := target(g)
		g.cursor = cursor{sink: t.Sink, archive: t.Archive, fixed: g.Snapshot.Index}
		work.Go(func() (err error) {
			lost[i], err = p.replaySnapshot(working, g, t, progress)
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return err
	}
	p.Losses = append(p.Losses, slices.Concat(lost...)...)
	if err := p.replayEntries(ctx, groups, progress); err != nil {
		return err
	}
	if err := p.checkListed(ctx); err != nil {
		return err
	}
	explained := len(p.Losses) > 0 // the lost objects then tell when the backup was whole
	for _, g := range p.Groups {
		switch c := &g.cursor; {
		case c.beyond > c.end.Index:
			p.Losses = append(p.Losses, fmt.Errorf("the backup of %s has a hole at offset %d: later records cannot be restored", g.Name(), c.end.Next))
		case g.Snapshot != nil && p.Point-g.seen > staleAge.Milliseconds():
			loss := fmt.Errorf("the backup of %s ends at %s: since then it had no leader that wrote to the archive",
				g.Name(), FormatTime(g.seen))
			if !explained {
				loss = datedLoss{loss, g.seen + 1}
			}
			p.Losses = append(p.Losses, loss)
		}
	}
	return nil
}

// Rehearse is Replay on a copy of the plan, so the plan can still be replayed. It returns the losses
// that it has found.
func (p *Plan) Rehearse(ctx context.Context, target func(*Group) Target, progress *atomic.Int64) ([]error, error) {
	copied := &Plan{Point: p.Point, reader: p.reader, since: p.since, listed: map[name]bool{}}
	originals := map[*Group]*Group{}
	for _, g := range p.Groups {
		c := *g
		copied.Groups, originals[&c] = append(copied.Groups, &c), g
	}
	err := copied.Replay(ctx, func(g *Group) Target { return target(originals[g]) }, progress)
	return copied.Losses, err
}

// Stored returns a segment of the group in the backup's store.
func (p *Plan) Stored(g *Group, s *catalog.Segment) object.Stored {
	return object.Stored{Store: p.reader.store, Folder: catalog.FolderOf(g.ID.Topic, g.ID.Partition), Segment: s}
}

// replaySnapshot reads the entries up to a group's snapshot. A log cannot have a hole, so after a
// loss it begins again behind the object.
func (p *Plan) replaySnapshot(ctx context.Context, g *Group, t Target, progress *atomic.Int64) (lost []error, err error) {
	s, c := g.Snapshot, &g.cursor
	take := func(chunk *object.Chunk, entries object.Entries) error {
		progress.Add(int64(chunk.Bytes))
		return c.take(chunk, entries)
	}
	survive := func(err error) error {
		if !store.IsLoss(err) {
			return err
		}
		lost = append(lost, datedLoss{fmt.Errorf("%s lacks its oldest records: %w", g.Name(), err), s.in.time})
		*c = cursor{sink: c.sink, archive: c.archive, fixed: c.fixed}
		g.Catalog = new(catalog.Catalog)
		return nil
	}
	if t.Segments {
		if err := p.readSegments(ctx, g, take, survive); err != nil {
			return nil, err
		}
	}
	var reads []func() error
	if t.Snapshot {
		reads = append(reads, func() error { return p.readChunks(ctx, s.in, s.pos, s.inline, take) })
		for _, e := range s.extents {
			reads = append(reads, func() error { return p.readChunks(ctx, e.name, 0, e.chunks, take) })
		}
	}
	reach := func() error { return c.reach(s) }
	for _, read := range append(reads, reach, reach) { // the second begins an empty log if the first fails
		if err := survive(read()); err != nil {
			return nil, err
		}
	}
	return lost, nil
}

func (p *Plan) readChunks(ctx context.Context, n name, pos int64, chunks []object.Chunk, take func(*object.Chunk, object.Entries) error) error {
	if len(chunks) == 0 {
		return nil
	}
	body, _, err := p.reader.store.Get(ctx, p.reader.timeline.path(n), pos, sizeOf(chunks))
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return object.Scan(&object.Scanner{Body: body}, p.reader.timeline.path(n), chunks, take)
}

// entryObjects returns the objects with entries from the oldest snapshot up to a time, in order.
func (p *Plan) entryObjects(ctx context.Context, to int64) (names []name, err error) {
	for n, err := range p.reader.backward(ctx, kindEntries, to) {
		if err != nil {
			return nil, err
		}
		if n.time < p.since-clockSlack.Milliseconds() {
			break
		}
		names = append(names, n)
	}
	slices.Reverse(names)
	return names, nil
}

// restoreVersion changes when a release makes other logs or states of the same objects.
const restoreVersion = 3

// Digest identifies the objects that the plan reads. Nodes that have the same digest restore the
// same logs.
func (p *Plan) Digest(ctx context.Context) ([]byte, error) {
	names, err := p.entryObjects(ctx, p.Point)
	sum := sha256.New()
	fmt.Fprintln(sum, restoreVersion, p.Image.ClusterID, p.Image.Version)
	for _, n := range names {
		fmt.Fprintln(sum, n.base())
	}
	for _, g := range p.Groups {
		if fmt.Fprintln(sum, g.ID); g.Snapshot != nil {
			fmt.Fprintln(sum, g.Snapshot.in.base())
		}
	}
	return sum.Sum(nil), err
}

// replayEntries reads each object with entries once, and passes its chunks to their groups.
func (p *Plan) replayEntries(ctx context.Context, groups map[raft.GroupID]*Group, progress *atomic.Int64) error {
	names, err := p.entryObjects(ctx, p.Point)
	if err != nil {
		return err
	}
	p.vouchers = newVouchers(p.Groups)
	rests := func(yield func(span[read[name, start]]) bool) {
		for first := range readAhead(ctx, each(names), aheadObjects, p.readStart) {
			path := p.reader.timeline.path(first.key)
			if !yield(span[read[name, start]]{first, path, int64(len(first.value.bytes)), first.value.size}) {
				return
			}
		}
	}
	return readSpans(ctx, p.reader.store, rests, roundRequests, func(first read[name, start], rest io.Reader) error {
		err := first.err
		if err == nil {
			err = p.replayObject(ctx, first.key, io.MultiReader(bytes.NewReader(first.value.bytes), rest), groups, progress)
		}
		if p.reader.skipDamaged(first.key, err) {
			return nil
		}
		return err
	})
}

// start is the first bytes of an object.
type start struct {
	bytes []byte
	size  int64 // of the object
}

func (p *Plan) readStart(ctx context.Context, n name) (start, error) {
	body, size, err := p.reader.store.Get(ctx, p.reader.timeline.path(n), 0, smallObject)
	if err != nil {
		return start{}, err
	}
	defer func() { _ = body.Close() }()
	s := start{bytes: make([]byte, min(size, smallObject)), size: size}
	if err := object.ReadFull(body, s.bytes); err != nil {
		return start{}, err
	}
	return s, nil
}

func (p *Plan) replayObject(ctx context.Context, n name, body io.Reader, groups map[raft.GroupID]*Group, progress *atomic.Int64) error {
	var table entriesTable
	if _, _, err := object.ReadTable(body, &table); err != nil {
		return fmt.Errorf("read %s: %w", p.reader.timeline.path(n), err)
	}
	p.expect(table.before)
	p.vouchers.see(n, &table, groups)
	chunks := &object.Scanner{Body: body}
	for _, section := range table.sections {
		g := groups[section.id]
		if g != nil && len(section.chunks) == 0 {
			g.seeBehind(n.time)
		}
		for i := range section.chunks {
			c := &section.chunks[i]
			entries, err := chunks.Next(c)
			if progress.Add(int64(c.Bytes)); err != nil {
				err = fmt.Errorf("read %s: %w", p.reader.timeline.path(n), err)
			} else if g != nil && g.Snapshot != nil {
				g.seeEntries(n)
				err = g.cursor.take(c, entries)
			}
			if err != nil && !p.reader.skipDamaged(n, err) { // the chunks of other groups may be whole
				return err
			}
		}
	}
	return nil
}
