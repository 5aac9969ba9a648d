package backup

import (
	"context"
	"time"
)

// A reader takes objects in the order of their times. So a node's times must not fall behind those
// of an earlier leader, even if that one's clock was ahead.

// timeOf returns the time for the objects of the round with a cut. It is that of the cut, unless
// the backup has later times already. Those then advance at half speed, until the clock catches up.
func (w *Writer) timeOf(cut time.Time) int64 {
	if at := cut.UnixMilli(); at > w.last {
		return at
	}
	return w.last + (Period / 2).Milliseconds()
}

// Ahead returns how far the times of the objects are ahead of this node's clock.
func (w *Writer) Ahead() time.Duration { return time.Duration(w.ahead.Load()) * time.Millisecond }

// isAhead reports whether an object's time comes from a clock that was ahead. Nodes whose clocks are
// right may have begun the round after a cut.
func isAhead(at int64, cut time.Time) bool {
	return at > max(cut.UnixMilli(), time.Now().UnixMilli())+Period.Milliseconds()
}

// observe learns the latest time of the node's objects. If the node has begun to lead a group, it
// also learns the latest time in the store.
func (w *Writer) observe(ctx context.Context, cut time.Time) error {
	// The clock may have been ahead for a snapshot alone. Later entries continue that snapshot.
	if own := w.ledger.last(); own > w.timeOf(cut) && isAhead(own, cut) {
		w.last = own
	}
	if !w.unsure {
		return nil
	}
	r, err := newReader(ctx, w.Store, w.Timeline)
	for i := len(r.hours) - 1; err == nil && i >= 0 && r.hours[i] >= hourOf(cut.UnixMilli()); i-- {
		var names []name
		if names, err = r.list(ctx, r.hours[i]); len(names) > 0 && isAhead(names[len(names)-1].time, cut) {
			w.last = max(w.last, names[len(names)-1].time)
		}
		for _, n := range names {
			if n.kind == kindMetadata {
				w.metadata.after = max(w.metadata.after, n.time)
			}
		}
	}
	w.unsure = err != nil
	return err
}
