package log

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/log/batch"
)

// ErrNotSaved means that the saved checkpoint does not cover the entries to be compacted. They
// cannot be rewritten yet, because a truncation or a replay may need them unchanged.
var ErrNotSaved = errors.New("not covered by a checkpoint yet")

// CompactArgs are the arguments of Compact.
type CompactArgs struct {
	// To is the offset up to which the log is compacted. All records below it must be committed and
	// belong to no open transaction.
	To Offset
	// DropTo is the offset below which tombstones, markers of transactions without records, and
	// deletions of share groups are removed.
	DropTo Offset
	// Covered is an entry that the checkpoint must cover. Everything that decides about records
	// below To, such as which transactions were aborted, must be applied by then.
	Covered Index
	// Buffer limits the memory, in bytes, of the map of keys to offsets
	// (log.cleaner.dedupe.buffer.size). If it does not hold all keys, compaction takes several
	// rounds.
	Buffer int64
	// Active returns the producers whose state must still be found in the log. Nil: none.
	Active func() map[int64]ActiveProducer
	// Share parses the payload of an entry of batch.KindShare, which is valid during the call.
	// Entries for which it returns false are kept. Nil: all of them are kept.
	Share func(payload []byte) (ShareEntry, bool)
	// Throttle is called with the number of bytes that were read or written, and may wait
	// (log.cleaner.io.max.bytes.per.second). Nil: never.
	Throttle func(ctx context.Context, bytes int) error
}

// ActiveProducer is an idempotent producer that may come back.
type ActiveProducer struct {
	// LastBatch is the base offset of the producer's last batch, which is kept, if only as an empty
	// one. It is -1 if only a transaction marker has the producer's epoch; then that marker is
	// kept.
	LastBatch Offset
	Epoch     int16
	// Window is the number of offsets before LastBatch in which the producer's batches are kept in
	// the same way, unless they belong to a transaction. It sends them again if it has missed their
	// answers, and a replica that copies the log must recognise them.
	Window int64
}

// restoresProducer says whether a replica learns the state of an active producer from a batch.
func restoresProducer(active map[int64]ActiveProducer, h *batch.Header) bool {
	p, ok := active[h.ProducerID]
	if !ok || h.ProducerID < 0 {
		return false
	}
	if h.IsTransactional() { // its transaction has ended, so it is not sent again
		return h.BaseOffset == p.LastBatch
	}
	return p.LastBatch-Offset(p.Window) <= h.BaseOffset && h.BaseOffset <= p.LastBatch
}

// ShareEntry is the part of an entry about a share group that compaction needs.
type ShareEntry struct {
	Group string
	// Replaces is set if the group's state after the entry does not depend on earlier entries.
	// Those can be removed.
	Replaces bool
	// Deletes is set if the entry deletes the group's state. Replaces is set too then. The entry
	// itself is removed like a tombstone.
	Deletes bool
}

// Compacted is the result of a compaction.
type Compacted struct {
	From, To                      Offset // the range that was not compacted before
	Rounds                        int
	Keys                          int // in the largest map
	SegmentsRead, SegmentsWritten int
	BytesBefore, BytesAfter       int64 // of the whole log
	BytesRead, BytesWritten       int64
	SurveyTime, CleanTime         time.Duration // for finding the last record of each key, and for removing the others
	Removed
}

// Removed counts the records and batches that a compaction read, kept and removed.
type Removed struct {
	RecordsRead, RecordsKept int64 // below To, in all rounds
	Tombstones               int64
	Aborted                  int64 // records of aborted transactions
	WithoutKey               int64 // records without a key
	Markers                  int64 // transaction markers
	Shares                   int64 // entries about share groups
	Batches                  int64 // whole batches, including Raft's own entries
}

// CleanedTo returns the offset up to which the log is compacted. Retention may have moved the log's
// start beyond it.
func (l *Log) CleanedTo() Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.cleanedTo
}

// Compact removes records below a.To: those without a key, those of aborted transactions, and those
// that a later record below a.To with the same key supersedes. Appends and reads go on meanwhile.
// The remaining entries keep their indexes and offsets; gaps replace the others.
//
// Segments are replaced atomically and durably, the oldest first. So at any time, and after any
// crash, the log has the last record of each key, and no older record reappears. After an error, or
// when ctx is cancelled, the next call continues. After ErrNotSaved, save a checkpoint and try
// again.
func (l *Log) Compact(ctx context.Context, a CompactArgs) (Compacted, error) {
	l.compactMu.Lock()
	defer l.compactMu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &compaction{log: l, args: a, done: Compacted{To: a.To}}
	err := l.beginCompaction(cancel)
	if err == nil {
		c.done.From, c.done.BytesBefore = l.CleanedTo(), l.Size()
		err = c.run(ctx)
		c.done.BytesAfter = l.Size()
		l.endCompaction()
	}
	if err != nil {
		return c.done, fmt.Errorf("compact %s: %w", l.dir, err)
	}
	return c.done, nil
}

// beginCompaction tells Close how to stop the compaction. It fails if Close was called.
func (l *Log) beginCompaction(cancel context.CancelFunc) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return ErrClosed
	}
	l.stopCompaction = cancel
	return nil
}

func (l *Log) endCompaction() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopCompaction = nil
}

// compaction is one run of Compact.
type compaction struct {
	log  *Log
	args CompactArgs
	done Compacted
}

func (c *compaction) run(ctx context.Context) error {
	l := c.log
	// Tombstones behind CleanedTo stay: records that they delete may still be in the log before
	// them.
	c.args.DropTo = min(c.args.DropTo, l.CleanedTo())
	for l.CleanedTo() < c.args.To {
		err := c.round(ctx)
		if overtaken := errors.Is(err, errRemoved) || errors.Is(err, errOvertaken); err != nil && !overtaken {
			return err
		}
	}
	return nil
}

// round compacts as many records as the map has room for keys.
func (c *compaction) round(ctx context.Context) error {
	l := c.log
	if err := l.sealBelow(c.args.To, c.args.Covered); err != nil {
		return err
	}
	v, err := l.view()
	if err != nil {
		return err
	}
	c.done.Rounds++
	began := l.now()
	keep, err := c.survey(ctx, &v, max(l.CleanedTo(), v.firstOffset()))
	if err != nil {
		return err
	}
	c.done.Keys = max(c.done.Keys, keep.latest.n)
	surveyed := l.now()
	c.done.SurveyTime += surveyed.Sub(began)
	if err := c.clean(ctx, &v, keep); err != nil {
		return err
	}
	c.done.CleanTime += l.now().Sub(surveyed)
	return l.noteCleaned(&v, keep.upTo)
}

// throttle calls args.Throttle. It returns an error when the compaction has to stop.
func (c *compaction) throttle(ctx context.Context, bytes int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if c.args.Throttle == nil {
		return nil
	}
	return c.args.Throttle(ctx, bytes)
}

// sealBelow makes sure that all records below `to` are in sealed segments that the checkpoint
// covers, and that it covers entry.
func (l *Log) sealBelow(to Offset, entry Index) error {
	l.adminMu.Lock()
	saved := l.saved
	l.adminMu.Unlock()
	if saved < entry {
		return fmt.Errorf("%w: entry %d, the checkpoint is at %d", ErrNotSaved, entry, saved)
	}
	l.appendMu.Lock()
	err := l.usable()
	if err == nil && to > l.nextOffset {
		err = fmt.Errorf("%w: %d, the log ends at %d", ErrOffsetOutOfRange, to, l.nextOffset)
	}
	if s, _, _ := l.activeState(); err == nil && s.base < to {
		err = l.roll()
	}
	l.appendMu.Unlock()
	if err != nil {
		return err
	}
	v, err := l.view()
	if err != nil {
		return err
	}
	k := max(v.byOffset(to-1), 0)
	if _, next, _ := v.end(k); next > saved+1 {
		return fmt.Errorf("%w: entry %d, the checkpoint is at %d", ErrNotSaved, next-1, saved)
	}
	return nil
}

// group is a run of segments that compaction joins.
type group struct {
	segments []*segment
	next     *segment // the segment behind the group
}

// groups divides the segments of v below `to` into groups that fit into one segment each.
func (c *compaction) groups(v *view, to Offset) []group {
	_, _, config := c.log.activeState()
	var groups []group
	size := int64(0)
	for k := 0; k+1 < len(v.segments) && v.segments[k].base < to; k++ {
		s, next := v.segments[k], v.segments[k+1]
		fits := false
		if n := len(groups); n > 0 {
			first := groups[n-1].segments[0]
			fits = size+s.size <= config.SegmentBytes && first.rel(next.base) <= maxSegmentBytes &&
				first.relIndex(next.baseIndex) <= maxSegmentBytes
		}
		if !fits {
			groups, size = append(groups, group{}), 0
		}
		g := &groups[len(groups)-1]
		g.segments, g.next = append(g.segments, s), next
		size += s.size
	}
	return groups
}

// clean rewrites the groups one after another. A segment on its own is rewritten only if that
// changes it.
func (c *compaction) clean(ctx context.Context, v *view, keep *recordFilter) error {
	for _, g := range c.groups(v, keep.upTo) {
		c.done.SegmentsRead += len(g.segments)
		if len(g.segments) == 1 {
			before := keep.clone()
			changes, err := c.changes(ctx, g.segments[0], keep)
			if err != nil {
				return err
			}
			if !changes {
				continue
			}
			keep = before
		}
		if _, err := c.rewrite(ctx, g, keep, keep.upTo); err != nil {
			return err
		}
		c.done.SegmentsWritten++
	}
	keep.checkKept()
	c.done.Removed = keep.done
	return nil
}
