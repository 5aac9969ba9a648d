package share

import "slices"

// The Leader and the replicated Partition pack the same runs separately. Adopt lets the Leader drop
// its own chunks again, so that a large window is in memory only once.
const (
	// leastOwnChunks is the number of own chunks that is not worth a look at the replicated ones.
	leastOwnChunks = 256
	// ownPart lets one of so many chunks be the Leader's own. Adopt looks at every chunk, so this
	// also bounds its cost for each chunk that the Leader packs.
	ownPart = 16
)

// ShouldAdopt reports whether the Leader has packed enough chunks for Adopt to be worth its time.
func (l *Leader) ShouldAdopt() bool {
	return l.index.own-l.index.leastOwn > max(leastOwnChunks, l.p.chunks.Len()/ownPart)
}

// Adopt makes the Leader use the memory of another Partition wherever both have the same runs. It
// changes the state of neither. It takes time proportional to the size of the window.
func (l *Leader) Adopt(replicated *Partition) {
	replicated.chunks.Ascend(func(c chunkAt) bool {
		l.p.adopt(c)
		return true
	})
	l.index.leastOwn = l.index.own
}

// adopt puts a chunk into the tree if p has its runs. p may have cut them into chunks elsewhere:
// that depends on the order of the changes.
func (p *Partition) adopt(c chunkAt) {
	mine, ok := p.chunkOf(c.first)
	if !ok || mine == c {
		return
	}
	if mine.first == c.first && mine.packed == c.packed {
		p.put(c)
		return
	}
	old, runs := p.chunksOf(c.first, c.last), p.scratch.next[:0]
	for _, o := range old {
		runs = o.appendRuns(runs)
	}
	wanted := c.appendRuns(p.scratch.old[:0])
	p.scratch.next, p.scratch.old = runs, wanted
	from := slices.Index(runs, wanted[0])
	to := from + len(wanted)
	if from < 0 || to > len(runs) || !slices.Equal(runs[from:to], wanted) {
		return
	}
	for _, o := range old {
		p.chunks.Delete(o)
		p.index.chunkChanged(o, chunkAt{})
	}
	p.put(c)
	for _, rest := range [][]Run{runs[:from], runs[to:]} {
		if len(rest) > 0 {
			p.insert(rest)
		}
	}
}
