package backup

import (
	"context"

	"balsa/internal/archive/store"
	"balsa/raft"
)

// A node that has written entries also writes the next round. If that is missing, the node was
// dead, cut off from the store, or too slow, and its groups end before the others.

// commonPoint returns the round before the point if a busy node has written that one but not the
// point's. Nodes seldom fail in the same instant, and a state of one moment is worth three seconds.
// It goes back no further, because the records of the other nodes would be lost.
func (r *Reader) commonPoint(ctx context.Context, point int64) (int64, error) {
	before, seen := point-Period.Milliseconds(), map[raft.NodeID]bool{}
	for n, err := range r.backward(ctx, kindEntries, point) {
		if err != nil || n.time < before {
			return point, err
		}
		if seen[n.node] = seen[n.node] || n.time > before; seen[n.node] {
			continue
		}
		var table entriesTable
		if _, _, err := r.table(ctx, n, &table); err != nil && !store.IsLoss(err) {
			return 0, err
		}
		if len(table.sections) > 0 {
			return before, nil
		}
	}
	return point, nil
}

// lag is the latest series of rounds that have left a group behind.
type lag struct {
	since int64 // the time of the round before the series
	last  name
}

// add notes an object that names the group as behind.
func (l *lag) add(n name) {
	if before := n.time - Period.Milliseconds(); l.last.time < before {
		l.since = before
	}
	l.last = n
}

// Late returns, after Replay, the groups whose backup ends before the point, and the time at which
// the earliest of them ends. At that time the backup shows one moment. A group is late if its node
// has missed the round, or has named the group as behind.
func (p *Plan) Late(ctx context.Context) (late []*Group, since int64, err error) {
	names, err := p.entryObjects(ctx, p.Point)
	last := map[raft.NodeID]int64{}
	for _, n := range names {
		last[n.node] = n.time
	}
	since = p.Point
	for _, g := range p.Groups {
		if at := g.behind.last; at.time > 0 && at.time >= g.seen && at.time == last[at.node] {
			late, since = append(late, g), min(since, g.behind.since)
		} else if at := g.busyAt; at.time > 0 && at.time < p.Point && at.time == g.seen && at.time == last[at.node] {
			late, since = append(late, g), min(since, at.time)
		}
	}
	return late, since, err
}
