package backup

import (
	"slices"
	"time"

	"balsa/raft"
)

// A node vouches for its groups now and then, so that a reader can tell an idle group from one whose
// backup has stopped. It lists them once. While none is lost or behind, later rounds only refer to
// that list: see entriesTable.currentSince.

// vouchInterval is how often a node vouches. It is below staleAge.
const vouchInterval = 4 * time.Minute

// isVouchDue reports whether the round at a time vouches for all groups. The nodes take turns, so
// that the requests of an idle cluster are spread.
func (w *Writer) isVouchDue(at int64) bool {
	interval := vouchInterval.Milliseconds()
	phase := int64(w.Node) * interval / 3
	return (at+phase)/interval != (w.vouched+phase)/interval
}

// vouch is a round's word on the groups whose backup is current.
type vouch struct {
	listed []*chain
	since  int64 // entriesTable.currentSince
	// periodic says that it covers all current groups, and whole that all groups are current.
	periodic, whole bool
}

// planVouch returns the vouch of a round. It lists each new chain, and each chain that a snapshot has
// brought up to date; entries speak for themselves. It comes before the round notes which are behind.
func (w *Writer) planVouch(at int64, chains []*chain) (v vouch) {
	current := func(c *chain) bool { return c.current || c.isCurrent() }
	v.periodic = len(w.chains) > 0 && w.isVouchDue(at)
	v.whole = !slices.ContainsFunc(chains, func(c *chain) bool { return !current(c) || c.givenUp })
	if v.periodic && v.whole {
		v.since = w.listedAll
	}
	all := v.periodic && v.since == 0
	for _, c := range chains {
		if c.behind && c.isCurrent() || (all || !c.vouched) && current(c) {
			v.listed = append(v.listed, c)
		}
	}
	if all {
		for id, c := range w.chains {
			if w.awake[id] == nil {
				v.listed = append(v.listed, c)
			}
		}
	}
	return v
}

func (v *vouch) isEmpty() bool { return len(v.listed) == 0 && v.since == 0 }

func (v *vouch) addTo(t *entriesTable) {
	t.currentSince = v.since
	for _, c := range v.listed {
		t.current = append(t.current, c.ID)
	}
}

// noteVouch notes that the store has the round at a time.
func (w *Writer) noteVouch(at int64, v *vouch) {
	for _, c := range v.listed {
		c.vouched = true
	}
	if !v.periodic || v.isEmpty() {
		return
	}
	if w.vouched = at; !v.whole {
		w.listedAll = 0
	} else if v.since == 0 {
		w.listedAll = at
	}
}

// vouchers has, for each node, the last time at which it has listed a group or written its snapshot.
type vouchers map[raft.NodeID]map[*Group]int64

func newVouchers(groups []*Group) vouchers {
	v := vouchers{}
	for _, g := range groups {
		if s := g.Snapshot; s != nil {
			v.note(s.in.node, g, s.in.time-1) // it was written before the round of its time
		}
	}
	return v
}

func (v vouchers) note(node raft.NodeID, g *Group, at int64) {
	if v[node] == nil {
		v[node] = map[*Group]int64{}
	}
	v[node][g] = max(v[node][g], at)
}

// see takes in the vouch of a round.
func (v vouchers) see(round name, t *entriesTable, groups map[raft.GroupID]*Group) {
	for _, id := range t.current {
		if g := groups[id]; g != nil && g.Snapshot != nil {
			g.see(round.time)
			v.note(round.node, g, round.time)
		}
	}
	if t.currentSince == 0 {
		return
	}
	for g, at := range v[round.node] {
		if t.currentSince <= at && at < round.time {
			g.see(round.time)
		}
	}
}
