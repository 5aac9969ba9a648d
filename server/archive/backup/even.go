package backup

import (
	"context"
	"errors"
	"slices"

	"balsa/raft"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// A round is even if it has all groups up to the same moment. A node that is missing in a round may have
// been idle, or cut off from the store. So a round counts as even only if a lease confirms it, if all nodes
// have written it in full, or if all nodes had stopped cleanly.

// lastEven returns the point if the last round up to it is even. Otherwise it returns the time of the last
// round that is, or 0.
func (r *Reader) lastEven(ctx context.Context, point int64, image *metadata.Image) (int64, error) {
	spans, err := r.confirmedSpans(ctx)
	if err != nil {
		return 0, err
	}
	latest, err := r.Point(ctx, Latest)
	if err != nil || point >= latest && len(spans) > 0 && spans[len(spans)-1].To >= point {
		return point, err
	}
	for at := point; ; {
		round, err := r.newest(ctx, kindEntries, at)
		if errors.Is(err, ErrNoBackup) && at == point {
			return point, nil
		} else if errors.Is(err, ErrNoBackup) {
			return 0, nil
		} else if err != nil {
			return 0, err
		}
		end := round.time
		if at == point {
			end = point
		}
		if r.wasStopped(end, image) {
			return end, nil
		}
		if even, err := r.isEven(ctx, round.time, at, image); err != nil {
			return 0, err
		} else if even {
			return r.withConfirmedSnapshots(ctx, end, at)
		}
		at = round.time - 1
	}
}

// withConfirmedSnapshots moves an even point to later snapshots, up to a time, if they are confirmed. They
// have the entries of their round, which then needs no other object.
func (r *Reader) withConfirmedSnapshots(ctx context.Context, point, upTo int64) (int64, error) {
	for n, err := range r.backward(ctx, kindSnapshots, upTo) {
		if err != nil || n.time <= point {
			return point, err
		}
		if r.isConfirmed(n.time, upTo) {
			return n.time, nil
		}
		upTo = n.time - 1
	}
	return point, nil
}

// wasStopped reports whether all nodes have stopped cleanly, and had nothing to write after a point. One
// stopped node proves nothing: it may have started again, and be cut off from the store.
func (r *Reader) wasStopped(point int64, image *metadata.Image) bool {
	for node := range image.Brokers {
		if head := r.heads[node]; head == nil || !head.WasStopped(point) {
			return false
		}
	}
	return true
}

// isOldStop reports whether all nodes have released their leases, and these have neither stops nor
// exact spans.
func (r *Reader) isOldStop(image *metadata.Image) bool {
	for node := range image.Brokers {
		if !r.released[node] {
			return false
		}
	}
	return !slices.ContainsFunc(r.notedSpans(), func(s lease.Span) bool { return s.Each })
}

// isEven judges the round at a time. The restore ends at upTo, which is before the next round.
func (r *Reader) isEven(ctx context.Context, at, upTo int64, image *metadata.Image) (bool, error) {
	if confirmed, err := r.isRoundConfirmed(ctx, at, upTo); confirmed || err != nil {
		return confirmed, err
	}
	// All nodes must have written the round. Only where no exact span can tell, a missing node counts as
	// idle, unless it was busy since an earlier time.
	since, spans := at, r.notedSpans()
	switch {
	case r.mayBeConfirmed(at):
		since = at - (lease.SpanGap + Period).Milliseconds()
	case !slices.ContainsFunc(spans, func(s lease.Span) bool { return s.From <= at }), // before the first point
		!slices.ContainsFunc(spans, func(s lease.Span) bool { return s.From > at }) && r.isOldStop(image):
		since = at - staleAge.Milliseconds()
	}
	last, err := r.lastRounds(ctx, since, at)
	if err != nil {
		return false, err
	}
	for node := range image.Brokers {
		if since == at && last[node] == nil {
			return false, nil
		}
	}
	for _, parts := range last {
		if whole, err := r.leavesNothingOut(ctx, parts, at); !whole || err != nil {
			return false, err
		}
	}
	return true, nil
}

// isRoundConfirmed reports whether a confirmed point has the same entries as a restore that ends at upTo.
// The parameter at is the time of the last round up to then.
func (r *Reader) isRoundConfirmed(ctx context.Context, at, upTo int64) (bool, error) {
	until, err := r.beforeNext(ctx, upTo)
	return err == nil && r.isConfirmed(at, until), err
}

// lastRounds returns the objects of each node's last round between two times.
func (r *Reader) lastRounds(ctx context.Context, from, to int64) (map[raft.NodeID][]name, error) {
	last := map[raft.NodeID][]name{}
	for n, err := range r.backward(ctx, kindEntries, to) {
		if err != nil || n.time < from {
			return last, err
		}
		if parts := last[n.node]; parts == nil || parts[0].time == n.time {
			last[n.node] = append(parts, n)
		}
	}
	return last, nil
}

// leavesNothingOut reports whether the objects of a node's last round have all its entries up to a time.
func (r *Reader) leavesNothingOut(ctx context.Context, parts []name, at int64) (bool, error) {
	has := func(part int32) bool {
		return slices.ContainsFunc(parts, func(n name) bool { return n.part == part })
	}
	for _, n := range parts {
		var table entriesTable
		if _, _, err := r.table(ctx, n, &table); err != nil && !store.IsLoss(err) { // the replay reports a loss
			return false, err
		}
		missedRound := n.time < at && len(table.sections) > 0
		lacksPart := n.part > 0 && !has(n.part-1) || table.isFull() && !has(n.part+1)
		if missedRound || lacksPart || table.hasBehind() {
			return false, nil
		}
	}
	return true, nil
}

// hasBehind reports whether a round names a group whose backup is behind.
func (t *entriesTable) hasBehind() bool {
	return slices.ContainsFunc(t.sections, func(s section) bool { return len(s.chunks) == 0 })
}

// isFull reports whether another part of the round follows this one; see pack.
func (t *entriesTable) isFull() bool {
	var bytes int64
	for _, s := range t.sections {
		bytes += sizeOf(s.chunks)
	}
	return bytes >= object.MaxBytes
}
