package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"balsa/raft"
	"balsa/server/platform/store"
)

// The rounds up to a point list all objects before them. The objects of the point itself, and any
// that are missing just before it, are in the list of each node's first round after the point. If
// the node has no such round, they are in its lease.

// listsAfter returns that list for each node that has one.
func (r *Reader) listsAfter(ctx context.Context, point int64) (map[raft.NodeID][]name, error) {
	lists, pending := map[raft.NodeID][]name{}, map[raft.NodeID]bool{}
	for node, head := range r.heads {
		lists[node] = parseNames(head.Objects)
		if _, broken := brokenAfter(lists[node], point); broken {
			pending[node] = true // the lease does not reach back that far
		}
	}
	// A node without a lease may be known only from its objects. An idle one vouches within this time.
	horizon, read := hourOf(point+staleAge.Milliseconds()), map[raft.NodeID]bool{}
	for _, hour := range r.hours {
		if hour < hourOf(point) || hour > horizon && len(pending) == 0 {
			continue
		}
		names, err := r.list(ctx, hour)
		if err != nil {
			return nil, err
		}
		for _, n := range names {
			if !n.isRound() || n.time <= point || read[n.node] || r.heads[n.node] != nil && !pending[n.node] {
				continue
			}
			var table entriesTable
			if _, _, err := r.table(ctx, n, &table); err == nil {
				lists[n.node], read[n.node] = table.before, true
				delete(pending, n.node)
			} else if !r.skipDamaged(n, err) {
				return nil, err
			}
		}
	}
	return lists, nil
}

// brokenAfter returns the oldest round in a list, and whether it is after a point. The list of a
// node's first round after the point should reach back to the point. If it does not, the rounds
// that it names are lost, and nothing tells which objects the point needs.
func brokenAfter(list []name, point int64) (name, bool) {
	oldest, ok := link(list)
	return oldest, ok && oldest.time > point
}

// expect notes the objects in a list that the plan needs.
func (p *Plan) expect(list []name) {
	for _, n := range list {
		if p.since <= n.time && n.time <= p.Point {
			p.listed[n] = true
		}
	}
}

// checkListed adds the listed objects that are missing or damaged to the losses. It comes after the
// rounds have been read.
func (p *Plan) checkListed(ctx context.Context) error {
	r := p.reader
	lists, err := r.listsAfter(ctx, p.Point)
	if err != nil {
		return err
	}
	var later []name // in the lease of a node, and after the point
	for _, node := range slices.Sorted(maps.Keys(lists)) {
		p.expect(lists[node])
		if lost, broken := brokenAfter(lists[node], p.Point); broken {
			last, err := r.lastRound(ctx, node, p.Point) // its list tells what the points before it need
			if err != nil {
				return err
			}
			err = fmt.Errorf("the store has lost %s, and perhaps earlier objects of node %d",
				r.timeline.path(lost), node)
			p.Losses = append(p.Losses, datedLoss{err, last})
		} else if r.heads[node] != nil {
			later = append(later, slices.DeleteFunc(lists[node], func(n name) bool { return n.time <= p.Point })...)
		}
	}
	lost, err := r.findLost(ctx, slices.Collect(maps.Keys(p.listed)))
	if p.Losses = append(p.Losses, lost...); err != nil {
		return err
	}
	if latest, err := p.isLatest(ctx); !latest {
		return err
	}
	lost, err = r.findLost(ctx, later)
	p.Missing = append(p.Missing, lost...)
	return err
}

// lastRound returns the time of a node's last round in the store up to a time; 0 if there is none.
func (r *Reader) lastRound(ctx context.Context, node raft.NodeID, to int64) (int64, error) {
	for n, err := range r.backward(ctx, kindEntries, to) {
		if err != nil || n.node == node && n.isRound() {
			return n.time, err
		}
	}
	return 0, nil
}

// isLatest reports whether the plan has the end of its timeline.
func (p *Plan) isLatest(ctx context.Context) (bool, error) {
	latest, err := p.reader.Point(ctx, Latest)
	return err == nil && p.Point >= latest, err
}

// findLost returns an error for each of the objects that is missing or damaged, the oldest first.
func (r *Reader) findLost(ctx context.Context, names []name) (lost []error, err error) {
	slices.SortFunc(names, compareNames)
	for _, n := range names {
		listed, err := r.list(ctx, hourOf(n.time))
		if err != nil {
			return nil, err
		}
		damage := r.damaged[n]
		if damage == nil && !slices.Contains(listed, n) {
			damage = fmt.Errorf("the store has lost %s", r.timeline.path(n))
			// A large snapshot has the time at which it was begun, so it may land after the listing.
			if n.kind == kindSnapshots || n.kind == kindChunks {
				if found, err := exists(ctx, r.store, r.timeline.path(n)); err != nil {
					return nil, err
				} else if found {
					continue
				}
			}
		}
		if damage != nil {
			lost = append(lost, datedLoss{damage, n.time})
		}
	}
	return lost, nil
}

func compareNames(a, b name) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.node, b.node), cmp.Compare(a.part, b.part),
		cmp.Compare(a.nonce, b.nonce))
}

// exists asks for an object, because a listing may lag.
func exists(ctx context.Context, s store.Store, path string) (bool, error) {
	err := store.ReadAt(ctx, s, path, 0, make([]byte, 1))
	if store.IsLoss(err) {
		return false, nil
	}
	return err == nil, err
}
