package log

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"balsa/log/batch"
)

// batchSink receives the result of compacting a segment, batch by batch.
type batchSink interface {
	// keep is called for a batch that stays, perhaps with fewer records.
	keep(b batch.Batch, h *batch.Header, changed bool) error
	// drop is called for a batch that is removed.
	drop(h *batch.Header) error
}

// batchFilter decides what stays of each batch.
type batchFilter interface {
	// keep returns the batch with the records that stay; nil when nothing stays. b is entry i.
	keep(b batch.Batch, h *batch.Header, i Index) (batch.Batch, error)
}

// filterSegment applies r to each batch of a segment and passes the result to out.
func (c *compaction) filterSegment(ctx context.Context, s *segment, r batchFilter, out batchSink) error {
	in, err := c.newReader(ctx, s)
	if err != nil {
		return err
	}
	defer in.release()
	for {
		if more, err := in.next(); err != nil || !more {
			return err
		}
		kept, err := r.keep(in.raw, &in.header, in.index)
		switch {
		case errors.Is(err, batch.ErrInvalidRecord), errors.Is(err, batch.ErrCorrupt):
			return corrupt(s.data.path, in.pos, "%v", err)
		case err != nil:
			return err
		case kept == nil:
			err = out.drop(&in.header)
		default:
			h := kept.Header()
			err = out.keep(kept, &h, h.Length != in.header.Length || h.CRC != in.header.CRC)
		}
		if err != nil {
			return err
		}
	}
}

// errWouldChange stops a dryRun.
var errWouldChange = errors.New("segment changes")

// dryRun finds out whether a segment has to be rewritten: if a record or an entry about a share
// group is removed, or if joining gaps saves enough.
type dryRun struct {
	run   gapRun
	saved int64
}

func (t *dryRun) keep(_ batch.Batch, _ *batch.Header, changed bool) error {
	t.run = gapRun{}
	if changed {
		return errWouldChange
	}
	return nil
}

func (t *dryRun) drop(h *batch.Header) error {
	if !h.IsInternal() {
		return errWouldChange
	}
	if h.Kind == batch.KindShare {
		// The deletion of a share group may follow. This entry must be gone from the disk before
		// that is removed.
		return errWouldChange
	}
	if t.run.add(h) {
		t.saved += int64(h.Length)
		return nil
	}
	t.run = gapRun{}
	t.run.add(h)
	t.saved += int64(h.Length) - batch.HeaderLen
	return nil
}

// A segment is rewritten for its gaps alone only if that saves more than 1/minSavedFraction of it.
const minSavedFraction = 10

// changes returns whether a segment has to be rewritten.
func (c *compaction) changes(ctx context.Context, s *segment, r *recordFilter) (bool, error) {
	var t dryRun
	err := c.filterSegment(ctx, s, r, &t)
	if errors.Is(err, errWouldChange) {
		return true, nil
	}
	return t.saved*minSavedFraction > s.size, err
}

// gapRun is a gap to which entries are still added.
type gapRun struct {
	entries, offsets int64
	epoch            Epoch
}

// add adds the entries of a batch to the gap; false when they do not fit.
func (g *gapRun) add(h *batch.Header) bool {
	offsets := int64(h.LastOffsetDelta) + 1
	if g.entries > 0 && (g.epoch != h.Epoch || g.entries+h.Entries() > batch.MaxGap || g.offsets+offsets > math.MaxInt32) {
		return false
	}
	g.entries, g.offsets, g.epoch = g.entries+h.Entries(), g.offsets+offsets, h.Epoch
	return true
}

// rewrite replaces a group of segments by one with the batches and records that r keeps, and
// returns it. r removes all records of the aborted transactions that ended below abortedTo.
func (c *compaction) rewrite(ctx context.Context, g group, r batchFilter, abortedTo Offset) (*segment, error) {
	w, err := c.newWriter(ctx, g)
	if err != nil {
		return nil, err
	}
	for _, s := range g.segments {
		if err = c.filterSegment(ctx, s, r, w); err != nil {
			break
		}
	}
	if err == nil {
		err = w.finish(g, abortedTo)
	}
	if err == nil {
		err = c.log.replace(g.segments, w.segment)
	}
	switch {
	case err == nil:
	case c.log.Failed() == nil:
		// Nothing refers to the files. If they cannot be deleted now, the next compaction
		// overwrites them or the next Open deletes them.
		_ = w.segment.remove()
	default:
		w.segment.retire(ErrFailed) // the checkpoint on the disk may refer to the files
	}
	return w.segment, err
}

// segmentWriter writes a compacted segment and its index.
type segmentWriter struct {
	c       *compaction
	ctx     context.Context
	segment *segment
	indexer indexer
	run     gapRun

	pos    int64
	next   Index
	offset Offset
	slot   int // of the next index entry

	data, index       []byte // buffers that were not written yet
	dataPos, indexPos int64  // their positions in the files
	syncedPos         int64  // up to which the data was fsynced
}

// Bytes between two fsyncs of a compacted segment, while clients write and while they do not.
const (
	contendedSyncStep = 2 << 20
	idleSyncStep      = 32 << 20
)

// newWriter creates the files under a name that no segment has. They do not belong to the log
// before the checkpoint refers to them.
func (c *compaction) newWriter(ctx context.Context, g group) (*segmentWriter, error) {
	l, first := c.log, g.segments[0]
	name := first.name
	name.generation++
	s := newSegment(l.fs, l.dir, name, first.baseIndex)
	if err := s.create(); err != nil {
		return nil, errors.Join(err, s.remove())
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return &segmentWriter{
		c: c, ctx: ctx, segment: s, next: s.baseIndex, offset: s.base,
		indexer: l.config.indexer(l.epochs.at(s.baseIndex-1, l.prevEpoch), batch.NoTimestamp),
	}, nil
}

func (w *segmentWriter) keep(b batch.Batch, h *batch.Header, _ bool) error {
	if err := w.flushGap(); err != nil {
		return err
	}
	return w.add(b, h)
}

func (w *segmentWriter) drop(h *batch.Header) error {
	if w.run.add(h) {
		return nil
	}
	if err := w.flushGap(); err != nil {
		return err
	}
	w.run.add(h)
	return nil
}

// flushGap writes the pending gap.
func (w *segmentWriter) flushGap() error {
	if w.run.entries == 0 {
		return nil
	}
	b := batch.Gap(w.run.entries, w.run.offsets)
	b.Stamp(w.offset, w.run.epoch)
	h := b.Header()
	w.run = gapRun{}
	return w.add(b, &h)
}

// add adds a batch to the buffers.
func (w *segmentWriter) add(b batch.Batch, h *batch.Header) error {
	if e, wanted := w.indexer.add(w.segment, h, w.next, w.pos); wanted {
		w.putEntry(e)
	}
	w.data = append(w.data, b...)
	w.pos += int64(len(b))
	w.next += Index(h.Entries())
	w.offset = h.NextOffset()
	if len(w.data) < compactChunk {
		return nil
	}
	return w.flush()
}

func (w *segmentWriter) putEntry(e indexEntry) {
	var entry [entrySize]byte
	e.encode(entry[:], w.segment.base, w.slot)
	w.index = append(w.index, entry[:]...)
	w.slot++
}

// flush writes the buffers to the files.
func (w *segmentWriter) flush() error {
	n := len(w.data) + len(w.index)
	if err := writeTo(&w.segment.data, &w.data, &w.dataPos); err != nil {
		return err
	}
	if err := writeTo(&w.segment.index.file, &w.index, &w.indexPos); err != nil {
		return err
	}
	w.c.done.BytesWritten += int64(n)
	if err := w.writeBack(); err != nil {
		return err
	}
	return w.c.throttle(w.ctx, n)
}

// writeBack fsyncs the data in steps, and yields after each. One fsync of a whole segment would
// stall those of all other logs.
func (w *segmentWriter) writeBack() error {
	budget, step := w.c.log.budget, int64(idleSyncStep)
	if budget.Contended() {
		step = contendedSyncStep
	}
	if w.dataPos-w.syncedPos < step {
		return nil
	}
	defer budget.Yield(w.ctx, time.Now())
	w.syncedPos = w.dataPos
	return w.segment.data.sync(w.c.log.syncer)
}

func writeTo(f *lazyFile, buf *[]byte, pos *int64) error {
	h, err := f.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	if _, err := h.WriteAt(*buf, *pos); err != nil {
		return err
	}
	*pos += int64(len(*buf))
	*buf = (*buf)[:0]
	return nil
}

// finish completes the files and makes them durable.
func (w *segmentWriter) finish(g group, upTo Offset) error {
	if err := w.flushGap(); err != nil {
		return err
	}
	if w.next != g.next.baseIndex || w.offset != g.next.base {
		return fmt.Errorf("compacted segment ends at entry %d, offset %d, not at %d, %d", w.next, w.offset, g.next.baseIndex, g.next.base)
	}
	s := w.segment
	s.size, s.maxTimestamp, s.timeKnown = w.pos, w.indexer.maxTimestamp, true
	seal := s.sealAt(w.pos, g.next)
	s.index.mark, s.index.n = seal, w.slot
	w.putEntry(seal)
	if err := w.flush(); err != nil {
		return err
	}
	for _, f := range []*lazyFile{&s.data, &s.index.file} {
		if err := f.sync(w.c.log.syncer); err != nil {
			return err
		}
	}
	if s.maxTimestamp < 0 {
		inheritTime(w.c.log.fs.FS, g.segments, s)
	}
	if err := mergeTxns(g.segments, s, upTo); err != nil {
		return err
	}
	return w.c.log.fs.SyncDir(w.c.log.dir)
}
