package log

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"balsa/log/batch"
)

// OffsetRange is a range of offsets, both inclusive.
type OffsetRange struct{ First, Last Offset }

// ReclaimArgs are the arguments of Reclaim.
type ReclaimArgs struct {
	// Start is the log start offset. TrimPrefix frees the records below it without a rewrite, so they
	// are a reason for one only when it has stopped moving.
	Start Offset
	// Finished returns the offsets from one up to another, which is exclusive, that nobody needs any
	// more. They ascend, are committed, and belong to no open transaction.
	Finished func(from, to Offset) []OffsetRange
	// Obsolete says whether an internal entry up to ObsoleteTo may be removed. It is not asked about
	// Raft's own entries. The payload is valid during the call.
	Obsolete   func(i Index, kind batch.Kind, payload []byte) bool
	ObsoleteTo Index
	// LeastGain is the garbage, in bytes, below which nothing is rewritten. Each rewrite also writes the
	// checkpoint, which may be large.
	LeastGain int64
	// Covered, Active and Throttle are those of CompactArgs.
	Covered  Index
	Active   func() map[int64]ActiveProducer
	Throttle func(ctx context.Context, bytes int) error
}

// Reclaim frees the space of finished records and obsolete entries, wherever they lie. It rewrites
// only the segments in which that saves enough (reclaim_plan.go), and leaves gaps as Compact does.
// Call it every few seconds: it returns quickly if nothing is due.
//
// Each rewrite is atomic and durable. ErrNotSaved means that more could be freed after a checkpoint.
func (l *Log) Reclaim(ctx context.Context, a ReclaimArgs) (Compacted, error) {
	l.compactMu.Lock()
	defer l.compactMu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &reclaiming{compaction: compaction{log: l, args: CompactArgs{Throttle: a.Throttle}}, ReclaimArgs: a}
	r.producers = sync.OnceValue(r.activeProducers)
	err := l.beginCompaction(cancel)
	if err == nil {
		err = r.run(ctx)
		l.endCompaction()
	}
	if err != nil && !errors.Is(err, errRemoved) && !errors.Is(err, errOvertaken) {
		return r.done, fmt.Errorf("reclaim %s: %w", l.dir, err)
	}
	return r.done, nil
}

// reclaiming is one run of Reclaim. Its Compacted has the bytes of the rewritten segments.
type reclaiming struct {
	compaction
	ReclaimArgs
	producers func() map[int64]ActiveProducer // the result of Active, for the estimates
}

func (r *reclaiming) activeProducers() map[int64]ActiveProducer {
	if r.Active == nil {
		return nil
	}
	return r.Active()
}

func (r *reclaiming) run(ctx context.Context) error {
	l := r.log
	l.adminMu.Lock()
	saved := l.saved
	l.adminMu.Unlock()
	v, err := l.view()
	if err != nil {
		return err
	}
	due, err := r.findDue(ctx, &v)
	if err != nil || len(due) == 0 {
		return err
	}
	// Only sealed segments that the checkpoint covers are rewritten, as in Compact.
	covered := 0
	for saved >= r.Covered && covered+1 < len(v.segments) && v.segments[covered+1].baseIndex <= saved+1 {
		covered++
	}
	for _, g := range r.plan(&v, due, covered) {
		if err := r.rewriteGroup(ctx, g); err != nil {
			return err
		}
	}
	last := due[len(due)-1]
	if last == len(v.segments)-1 {
		if err := l.rollIfActive(v.segments[last]); err != nil {
			return err
		}
	}
	if last >= covered {
		return fmt.Errorf("%w: the checkpoint is at %d", ErrNotSaved, saved)
	}
	return nil
}

// rollIfActive seals a segment, unless that has happened meanwhile.
func (l *Log) rollIfActive(s *segment) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if active, size, _ := l.activeState(); active != s || size == 0 {
		return nil
	}
	return l.roll()
}

// rewriteGroup replaces a group of segments by one with the batches that are still needed.
func (r *reclaiming) rewriteGroup(ctx context.Context, g group) error {
	ranges := r.Finished(g.segments[0].base, g.next.base) // the filter removes at least these
	f, err := r.newFilter(g)
	if err != nil {
		return err
	}
	s, err := r.rewrite(ctx, g, f, 0)
	if err != nil {
		return err
	}
	finished, now := countFrom(ranges, 0), r.log.now()
	s.usage = usage{finished: finished, size: s.size, changed: now, current: true, surveyed: survey{
		inner: countFrom(ranges, r.Start), live: s.rel(g.next.base) - finished, obsoleteTo: r.ObsoleteTo,
		at: now, headers: f.keptHeaders,
	}}
	for _, old := range g.segments {
		r.done.BytesBefore += old.size
	}
	r.done.BytesAfter += s.size
	r.done.SegmentsRead += len(g.segments)
	r.done.SegmentsWritten++
	return nil
}
