package share

import (
	"cmp"
	"strings"

	"github.com/google/btree"
)

// index finds the runs of the Leader's Partition by their deadline, member or state.
type index struct {
	deadlines *btree.BTreeG[deadline] // chunks with locks or delays
	archiving *btree.BTreeG[Offset]   // the first offsets of chunks with Archiving runs
	held      *btree.BTreeG[holding]  // Acquired runs by member
	member    string                  // the last one added to held
	own       int                     // chunks with chunk.own
	leastOwn  int                     // the lowest value of own since Leader.Adopt
}

// deadline is the time at which the first lock or delay of a chunk ends.
type deadline struct {
	at    int64
	first Offset
}

// holding is a run that a member has acquired.
type holding struct {
	member string
	first  Offset
}

func newIndex(p *Partition) *index {
	x := &index{}
	x.clear()
	p.chunks.Ascend(func(c chunkAt) bool {
		x.chunkChanged(chunkAt{}, c)
		return true
	})
	for r := range p.runsIn(p.start, 1<<Acquired) {
		x.hold(r)
	}
	return x
}

func (x *index) clear() {
	x.own, x.leastOwn = 0, 0
	x.archiving = btree.NewOrderedG[Offset](degree)
	x.deadlines = btree.NewG(degree, func(a, b deadline) bool {
		return a.at < b.at || a.at == b.at && a.first < b.first
	})
	x.held = btree.NewG(degree, func(a, b holding) bool {
		return cmp.Or(cmp.Compare(a.member, b.member), cmp.Compare(a.first, b.first)) < 0
	})
}

// hold adds an Acquired run. The member is copied, because it may keep an old chunk in memory.
func (x *index) hold(r Run) {
	if r.Member != x.member {
		x.member = strings.Clone(r.Member)
	}
	x.held.ReplaceOrInsert(holding{x.member, r.First})
}

// chunkChanged notes that a chunk has replaced one with the same first offset. Either may be zero,
// and x may be nil.
func (x *index) chunkChanged(old, next chunkAt) {
	if x == nil {
		return
	}
	var before, after chunk
	if old.chunk != nil {
		before = *old.chunk
	}
	if next.chunk != nil {
		after = *next.chunk
	}
	if before.own {
		x.own--
	}
	if after.own {
		x.own++
	}
	x.leastOwn = min(x.leastOwn, x.own)
	if before.due != after.due && before.due != 0 {
		x.deadlines.Delete(deadline{before.due, old.first})
	}
	if before.due != after.due && after.due != 0 {
		x.deadlines.ReplaceOrInsert(deadline{after.due, next.first})
	}
	if after.states&(1<<Archiving) != 0 {
		x.archiving.ReplaceOrInsert(next.first)
	} else if before.states&(1<<Archiving) != 0 {
		x.archiving.Delete(old.first)
	}
}
