package backup

import (
	"context"
	"slices"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// A node that has written entries also writes the next round. If that is missing, the node was
// dead, cut off from the store, or too slow, and its groups end before the others.

// commonPoint returns the round before an unconfirmed point if that is the last of a busy node.
// Nodes seldom fail in the same instant, and a state of one moment is worth three seconds.
// It goes back no further, because the records of the other nodes would be lost.
func (r *Reader) commonPoint(ctx context.Context, point int64, wanted func(*metadata.Topic) bool) (int64, error) {
	if confirmed, err := r.isRoundConfirmed(ctx, point, point); confirmed || err != nil {
		return point, err
	}
	before, seen := point-Period.Milliseconds(), map[raft.NodeID]bool{}
	for n, err := range r.backward(ctx, kindEntries, Latest) {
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
			return r.goBack(ctx, point, before, wanted)
		}
	}
	return point, nil
}

// lag is the latest series of rounds that have left a group behind. It ends with a round that has
// entries of the group or vouches for it, and does not name it as behind.
type lag struct {
	since int64 // the time of the round before the series; 0: there is none
	last  int64 // the time of its last round
}

// see notes that the round at a time has entries of the group, or vouches for it.
func (g *Group) see(at int64) {
	g.endLag(at)
	g.seen = at
}

// seeEntries is see for an object with entries of the group.
func (g *Group) seeEntries(n name) {
	if len(g.busyAt) > 0 && g.busyAt[0].time != n.time {
		g.busyAt = g.busyAt[:0]
	}
	if g.see(n.time); !slices.Contains(g.busyAt, n) {
		g.busyAt = append(g.busyAt, n)
	}
}

// seeBehind notes that the round at a time names the group as behind.
func (g *Group) seeBehind(at int64) {
	if g.endLag(at); g.behind.since == 0 {
		g.behind.since = at - Period.Milliseconds()
	}
	g.behind.last = at
}

// endLag forgets the group's lag if a round before a time has ended it.
func (g *Group) endLag(before int64) {
	if g.behind.last < g.seen && g.seen < before {
		g.behind = lag{}
	}
}

// Late returns, after Replay, the groups whose backup ends before the point, and the time at which
// the earliest of them ends. At that time the backup shows one moment. A group is late if its node
// has missed the round, or has named the group as behind.
func (p *Plan) Late(ctx context.Context) (late []*Group, since int64, err error) {
	// No object is between the latest point and a later time, so a proof for that holds for the point.
	if confirmed, err := p.confirmed(ctx); confirmed >= p.Point || err != nil {
		return nil, p.Point, err
	}
	names, err := p.entryObjects(ctx, p.Point)
	last := map[raft.NodeID]int64{}
	for _, n := range names {
		last[n.node] = n.time
	}
	since = p.Point
	for _, g := range p.Groups {
		wroteNoMore := func(n name) bool { return n.time < p.Point && n.time == g.seen && n.time == last[n.node] }
		if g.behind.since > 0 && g.behind.last >= g.seen {
			late, since = append(late, g), min(since, g.behind.since)
		} else if slices.ContainsFunc(g.busyAt, wroteNoMore) {
			late, since = append(late, g), min(since, g.seen)
		}
	}
	return late, since, err
}
