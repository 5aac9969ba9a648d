package share

import (
	"iter"
	"math"

	"github.com/google/btree"
)

const (
	// degree is the degree of the trees: a node has at most 31 items. The first writes after a Clone
	// copy the nodes that they change.
	degree = 16
	// maxKept is the largest capacity of a buffer that is kept for reuse.
	maxKept = 1024
)

// Partition is the replicated state of a group's share partition. See the package comment.
type Partition struct {
	start, end Offset
	chunks     *btree.BTreeG[chunkAt] // their runs cover every offset from start to end, and neighbours differ in state
	runs       int                    // in all chunks
	counts     Counts
	charges    charges
	highFrom   Offset // see Leader.SetHighFrom
	index      *index // of a Leader's copy; nil on replicas
	scratch    scratch
	epoch      Epoch
	past       past
}

// scratch has the buffers of place.
type scratch struct {
	chunks    []chunkAt
	old, next []Run
}

func byFirst(a, b chunkAt) bool { return a.first < b.first }

// New returns a partition whose window is empty at start.
func New(start Offset) *Partition {
	return &Partition{start: start, end: start, chunks: btree.NewG(degree, byFirst)}
}

// Epoch returns the epoch of the request that created or last reset the partition; zero if that
// request had none.
func (p *Partition) Epoch() Epoch { return p.epoch }

// SetEpoch sets the epoch.
func (p *Partition) SetEpoch(e Epoch) { p.epoch = e }

// Start returns the share-partition start offset (SPSO): all records below it are decided.
func (p *Partition) Start() Offset { return p.start }

// End returns the end of the window. No record at or above it has been delivered or discarded.
func (p *Partition) End() Offset { return p.end }

// Counts returns the number of offsets of the window in each state.
func (p *Partition) Counts() Counts { return p.counts }

// Len returns the number of runs and Charges.
func (p *Partition) Len() int { return p.runs + p.charges.len() }

// Size returns a lower bound, in bytes, for the output of AppendTo. It takes constant time.
func (p *Partition) Size() int { return p.Len() * runBytes }

// Clone returns an independent copy in constant time. Both copies share the data that neither has
// changed since.
func (p *Partition) Clone() *Partition {
	return &Partition{
		start: p.start, end: p.end, chunks: p.chunks.Clone(), runs: p.runs, counts: p.counts, charges: p.charges.clone(), highFrom: p.highFrom,
		epoch: p.epoch, past: p.past.clone(),
	}
}

// At returns the run of an offset; ok is false if the offset is outside the window.
func (p *Partition) At(o Offset) (at Run, ok bool) {
	c, ok := p.chunkOf(o)
	if !ok {
		return Run{}, false
	}
	return c.runAt(o), true
}

// chunkOf returns the chunk of an offset; ok is false if the offset is outside the window.
func (p *Partition) chunkOf(o Offset) (at chunkAt, ok bool) {
	p.chunks.DescendLessOrEqual(chunkAt{first: o}, func(c chunkAt) bool {
		at, ok = c, o <= c.last
		return false
	})
	return at, ok
}

// Runs iterates over the runs of the window from an offset on. The first run may begin before it.
// The partition must not change during the iteration.
func (p *Partition) Runs(from Offset) iter.Seq[Run] { return p.runsIn(from, allStates) }

const allStates = math.MaxUint8

// runsIn is Runs for some states, given as in chunk.states.
func (p *Partition) runsIn(from Offset, states uint8) iter.Seq[Run] {
	return p.runsBetween(from, math.MaxInt64, states)
}

// runsBetween is runsIn for the runs that have an offset below to.
func (p *Partition) runsBetween(from, to Offset, states uint8) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		begin := chunkAt{first: from}
		if c, ok := p.chunkOf(from); ok {
			begin = c
		}
		p.chunks.AscendGreaterOrEqual(begin, func(c chunkAt) bool {
			if c.states&states == 0 {
				return c.last < to
			}
			u := c.unpack()
			var r Run
			for u.read(&r) {
				if max(r.First, from) >= to || r.Last >= from && stateBit(r)&states != 0 && !yield(r) {
					return false
				}
			}
			return true
		})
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
	for r := range p.runsIn(p.start, 1<<Acknowledged|1<<Archived|1<<Archiving) {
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
	for runs := c.Runs; len(runs) > 0; {
		if runs[0].First >= p.end {
			runs = p.extend(runs)
			continue
		}
		p.place(runs[0].normalized())
		runs = runs[1:]
	}
	p.passDecided()
	for _, charge := range c.Charges {
		p.charges.set(charge)
	}
	if c.HighFrom != 0 {
		p.highFrom = c.HighFrom
	}
}

// SetStart empties the window and moves it to an offset, forwards or backwards. Charges stay.
func (p *Partition) SetStart(to Offset) {
	p.chunks.Clear(false)
	p.past = past{repeatedBelow: max(p.past.repeatedBelow, p.end)}
	p.start, p.end, p.runs, p.counts, p.highFrom = to, to, 0, Counts{}, 0
	if p.index != nil {
		p.index.clear()
	}
}

// AdvanceStart removes the offsets below to from the window, whatever their state. The log start
// offset calls for it.
func (p *Partition) AdvanceStart(to Offset) {
	if to <= p.start {
		return
	}
	p.dropFront(to)
}
