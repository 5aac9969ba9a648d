package log

import (
	"context"
	"slices"
	"time"
)

// A segment is due for a rewrite when half of it is garbage: finished records and obsolete entries.
// So Reclaim never writes more than it frees while a backlog drains. When nothing in a segment has
// changed for quietTime, an eighth is enough.
const (
	busyFraction  = 2
	quietFraction = 8
	quietTime     = time.Minute
	// stallTime is how long the log start must stay in place until the records before it count.
	stallTime = 2 * time.Second
	// recheckTime is the least time between two looks at a segment that can only find a little more.
	recheckTime = time.Hour

	// The least garbage that is worth a rewrite, as parts of segment.bytes. The active segment needs
	// more, because it has to be rolled first.
	sealedGarbageParts = 1024
	activeGarbageParts = 16

	// A segment of up to one of smallParts parts of segment.bytes is joined with a neighbour that is
	// rewritten anyway. Otherwise each rewrite would leave a tiny file.
	smallParts = 8
	// maxJoined bounds the segments of one rewrite, so that space is freed step by step.
	maxJoined = 32
)

// usage is what Reclaim remembers about a segment. It is guarded by Log.compactMu.
type usage struct {
	finished int64     // offsets, at the last look
	size     int64     // at the last look
	changed  time.Time // when one of these two last changed; zero: there was no look yet
	surveyed survey
	current  bool      // nothing has changed since the survey
	measured time.Time // when its records were last read
	start    Offset    // the log start offset, if it lies in the segment
	moved    time.Time // when start last changed
}

// findDue returns the positions of the segments that are due, in ascending order.
func (r *reclaiming) findDue(ctx context.Context, v *view) (due []int, err error) {
	_, _, config := r.log.activeState()
	now, gain := r.log.now(), int64(0)
	for k, s := range v.segments {
		size, _, next := v.end(k)
		if size == 0 || next <= r.Start {
			continue
		}
		if err = ctx.Err(); err == nil {
			err = r.look(ctx, v, k, now)
		}
		if err != nil && r.log.changedSince(*v) {
			return nil, errOvertaken
		} else if err != nil {
			return nil, err
		}
		garbage, fraction := s.usage.surveyed.garbage, int64(busyFraction)
		if s.usage.isQuiet(now) {
			fraction = quietFraction
		}
		if s.usage.isQuiet(now) || s.usage.isStalled(now) {
			garbage += s.usage.surveyed.front
		}
		least := config.SegmentBytes / sealedGarbageParts
		if k == len(v.segments)-1 {
			least = config.SegmentBytes / activeGarbageParts
		}
		if garbage > least && garbage*fraction >= size {
			due, gain = append(due, k), gain+garbage
		}
	}
	if gain < r.LeastGain {
		return nil, nil
	}
	return due, nil
}

func (u *usage) isQuiet(now time.Time) bool { return now.Sub(u.changed) >= quietTime }

// isStalled says whether the log start has stopped in the segment.
func (u *usage) isStalled(now time.Time) bool { return u.start > 0 && now.Sub(u.moved) >= stallTime }

// look brings the usage of segment k up to date. It reads the segment only if the result may be quite
// different from the last survey. So it does not read a backlog that merely waits.
func (r *reclaiming) look(ctx context.Context, v *view, k int, now time.Time) error {
	s, u := v.segments[k], &v.segments[k].usage
	size, nextIndex, next := v.end(k)
	ranges := r.Finished(s.base, next)
	finished, inner := countFrom(ranges, 0), countFrom(ranges, r.Start)
	if u.changed.IsZero() {
		u.surveyed = survey{live: s.rel(next), obsoleteTo: r.ObsoleteTo}
		if next == s.base {
			u.surveyed.obsoleteTo = 0 // it has only internal entries
		}
	}
	if u.changed.IsZero() || finished != u.finished || size != u.size {
		u.finished, u.size, u.changed, u.current = finished, size, now, false
	}
	if r.Start > s.base && r.Start != u.start {
		u.start, u.moved = r.Start, now
	}
	was := &u.surveyed
	moreDeleted := u.isStalled(now) && was.start != r.Start
	moreFinished := inner > was.inner && (inner-was.inner)*quietFraction >= was.live
	moreObsolete := max(was.obsoleteTo, s.baseIndex-1) < min(r.ObsoleteTo, nextIndex-1)
	stale := !u.current && finished > 0 && u.isQuiet(now) || was.headers && now.Sub(was.at) >= recheckTime
	if moreFinished || moreDeleted || moreObsolete || inner < was.inner || stale {
		found, err := r.survey(s, size, ranges)
		if err != nil {
			return err
		}
		found.at, found.inner, found.live = now, inner, s.rel(next)-finished
		u.surveyed, u.current = found, true
	}
	sure := was.garbage + was.front
	undecided := sure*quietFraction < size && (sure+was.unsure)*quietFraction >= size
	if !undecided || !u.isQuiet(now) || now.Sub(u.measured) < recheckTime || k == len(v.segments)-1 {
		return nil
	}
	garbage, err := r.measure(ctx, s, ranges)
	was.garbage, was.unsure, u.measured = max(was.garbage, garbage-was.front), 0, now
	return err
}

// plan returns the groups to rewrite. Only the segments before the position covered may be in them.
func (r *reclaiming) plan(v *view, due []int, covered int) (groups []group) {
	_, _, config := r.log.activeState()
	free := 0 // the segments before it are in a group, or were passed
	for _, k := range due {
		if k < free || k >= covered {
			continue
		}
		j := joining{view: v, due: due, segmentBytes: config.SegmentBytes, from: k, to: k}
		j.add(k)
		for j.to < covered && j.add(j.to) {
		}
		for j.from > free && j.add(j.from-1) {
		}
		groups, free = append(groups, group{v.segments[j.from:j.to], v.segments[j.to]}), j.to
	}
	return groups
}

// joining collects neighbouring segments for one rewrite.
type joining struct {
	*view
	due          []int
	segmentBytes int64
	from, to     int   // positions in the view; to is exclusive
	kept         int64 // bytes of the result
	gain         int64 // garbage, less the bytes of the segments that are only copied
}

// add adds a neighbour if it is due or small, and the result fits into one segment.
func (j *joining) add(k int) bool {
	s := j.segments[k]
	kept, gain := s.size, -s.size
	if _, due := slices.BinarySearch(j.due, k); due {
		gain = s.usage.surveyed.garbage + s.usage.surveyed.front
		kept -= gain
	} else if s.size > j.segmentBytes/smallParts || j.gain+gain < 0 {
		return false
	}
	from, to := min(j.from, k), max(j.to, k+1)
	first, next := j.segments[from], j.segments[to]
	fits := j.kept+kept <= j.segmentBytes && to-from <= maxJoined &&
		first.rel(next.base) <= maxSegmentBytes && first.relIndex(next.baseIndex) <= maxSegmentBytes
	if !fits && j.from < j.to {
		return false
	}
	j.from, j.to, j.kept, j.gain = from, to, j.kept+kept, j.gain+gain
	return true
}
