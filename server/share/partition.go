package share

import (
	"iter"

	"github.com/google/btree"

	"balsa/internal/invariant"
)

const (
	// degree is the degree of the trees: a node has at most 31 runs. The first writes after a Clone
	// copy the nodes that they change.
	degree = 16
	// maxKept is the largest capacity of a buffer that is kept for reuse.
	maxKept = 1024
)

// Partition is the replicated state of a group's share partition. See the package comment.
type Partition struct {
	start, end Offset
	runs       *btree.BTreeG[Run] // by First; they cover every offset from start to end, and neighbours differ in state
	counts     Counts
	index      *index // of a Leader's copy; nil on replicas
	replaced   []Run  // reused by place
	epoch      Epoch
	past       past
}

func byFirst(a, b Run) bool { return a.First < b.First }

// New returns a partition whose window is empty at start.
func New(start Offset) *Partition {
	return &Partition{start: start, end: start, runs: btree.NewG(degree, byFirst)}
}

// Epoch returns the epoch of the request that created or last reset the partition; zero if that
// request had none.
func (p *Partition) Epoch() Epoch { return p.epoch }

// SetEpoch sets the epoch.
func (p *Partition) SetEpoch(e Epoch) { p.epoch = e }

// Start returns the share-partition start offset (SPSO): all records below it are decided.
func (p *Partition) Start() Offset { return p.start }

// End returns the end of the window. No record at or above it has been delivered or archived.
func (p *Partition) End() Offset { return p.end }

// Counts returns the number of offsets of the window in each state.
func (p *Partition) Counts() Counts { return p.counts }

// Size returns a lower bound, in bytes, for the output of AppendTo. It takes constant time.
func (p *Partition) Size() int { return p.runs.Len() * runBytes }

// Clone returns an independent copy in constant time. Both copies share the data that neither has
// changed since.
func (p *Partition) Clone() *Partition {
	return &Partition{start: p.start, end: p.end, runs: p.runs.Clone(), counts: p.counts, epoch: p.epoch, past: p.past.clone()}
}

// At returns the run of an offset; ok is false if the offset is outside the window.
func (p *Partition) At(o Offset) (at Run, ok bool) {
	p.runs.DescendLessOrEqual(Run{First: o}, func(r Run) bool {
		at = r
		return false
	})
	return at, p.start <= o && o < p.end
}

// Runs iterates over the runs of the window from an offset on. The first run may begin before it.
// The partition must not change during the iteration.
func (p *Partition) Runs(from Offset) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		if r, ok := p.At(from); ok {
			from = r.First
		}
		p.runs.AscendGreaterOrEqual(Run{First: from}, yield)
	}
}

// Range is a range of offsets, both inclusive.
type Range struct{ First, Last Offset }

// Decided returns the first ranges of offsets in the window that will not be delivered again, at
// most limit of them. They include Archiving records, which State.Decided does not.
func (p *Partition) Decided(limit int) []Range {
	var ranges []Range
	if limit <= 0 {
		return nil
	}
	for r := range p.Runs(p.start) {
		if !r.State.Decided() && r.State != Archiving {
			continue
		}
		if n := len(ranges); n > 0 && ranges[n-1].Last+1 == r.First {
			ranges[n-1].Last = r.Last
			continue
		} else if n == limit {
			break
		}
		ranges = append(ranges, Range{r.First, r.Last})
	}
	return ranges
}

// Apply applies a Change.
func (p *Partition) Apply(c Change) {
	if c.Reset {
		p.SetStart(c.Start)
	} else {
		p.AdvanceStart(c.Start)
	}
	for _, r := range c.Runs {
		p.place(r.normalized())
	}
	p.passDecided()
}

// SetStart empties the window and moves it to an offset, forwards or backwards.
func (p *Partition) SetStart(to Offset) {
	p.runs.Clear(false)
	p.past = past{repeatedBelow: max(p.past.repeatedBelow, p.end)}
	p.start, p.end, p.counts = to, to, Counts{}
	if p.index != nil {
		p.index.reset(to)
	}
}

// AdvanceStart removes the offsets below to from the window, whatever their state. The log start
// offset calls for it.
func (p *Partition) AdvanceStart(to Offset) {
	if to <= p.start {
		return
	}
	for {
		first, ok := p.runs.Min()
		if !ok || first.First >= to {
			break
		}
		p.removed(first)
		p.runs.DeleteMin()
		if first.Last >= to {
			p.insert(first.withRange(to, first.Last))
		}
	}
	p.start, p.end = to, max(p.end, to)
	if p.index != nil {
		p.index.forgotten(p, to)
	}
	p.passDecided()
}

// passDecided moves the start past decided records.
func (p *Partition) passDecided() {
	for {
		first, ok := p.runs.Min()
		if !ok {
			p.start = p.end
			return
		}
		if !first.State.Decided() {
			return
		}
		p.removed(first)
		p.runs.DeleteMin()
		p.start = first.Last + 1
	}
}

// place sets the state of a run's offsets.
func (p *Partition) place(r Run) {
	if r.Last < p.start {
		return
	}
	r.First = max(r.First, p.start)
	if r.First > p.end {
		// A Leader leaves no gaps. If there is one nevertheless, its records become Available, so
		// that they are delivered late rather than never.
		p.place(Run{First: p.end, Last: r.First - 1})
	}
	merged := r
	p.replaced = p.replaced[:0]
	// The neighbours of r may have the same state now, and are merged with it.
	for old := range p.Runs(max(r.First-1, p.start)) {
		if old.First > r.Last+1 {
			break
		}
		neighbour := old.Last == r.First-1 || old.First == r.Last+1
		alike := old.sameState(r)
		if neighbour && !alike {
			continue
		}
		if alike {
			merged.First, merged.Last = min(merged.First, old.First), max(merged.Last, old.Last)
		}
		p.replaced = append(p.replaced, old)
	}
	for _, old := range p.replaced {
		if p.index != nil && old.First <= r.Last && r.First <= old.Last {
			checkDecision(old, r)
		}
		p.removed(old)
		p.past.placed(old, r)
		if old.First != merged.First {
			p.runs.Delete(old)
		}
	}
	p.insert(merged)
	for _, old := range p.replaced { // the parts outside of r keep their state
		if old.First < merged.First {
			p.insert(old.withRange(old.First, merged.First-1))
		}
		if old.Last > merged.Last {
			p.insert(old.withRange(merged.Last+1, old.Last))
		}
	}
	if cap(p.replaced) > maxKept {
		p.replaced = nil
	}
	p.end = max(p.end, r.Last+1)
	if p.index != nil {
		p.index.placed(p, r)
	}
}

// checkDecision ends the process if a Leader gives out records that are locked, or brings records
// back that are acknowledged or given up. So such a Change is never replicated.
//
// Replicas do not check it. One that copies a compacted log misses Changes until a snapshot follows.
func checkDecision(old, next Run) {
	revived := !old.undecided() && next.undecided()
	taken := old.State == Acquired && next.State == Acquired && (old.Member != next.Member || old.DeliveryCount != next.DeliveryCount)
	if revived || taken {
		invariant.Check(false, "I9: records that are %+v become %+v", old, next)
	}
}

func (p *Partition) insert(r Run) {
	p.runs.ReplaceOrInsert(r)
	p.counts.add(r, r.Len())
	if p.index != nil {
		p.index.added(r)
	}
}

// removed updates the counts and the index for a run that the caller removes from the tree.
func (p *Partition) removed(r Run) {
	p.counts.add(r, -r.Len())
	if p.index != nil {
		p.index.removed(r)
	}
}
