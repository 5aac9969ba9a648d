package share

import "balsa/internal/invariant"

// place sets the state of a run's offsets.
func (p *Partition) place(r Run) {
	if r.Last < p.start {
		return
	}
	r.First = max(r.First, p.start)
	if r.First > p.end { // the group has not decided about the records in between
		p.place(Run{First: p.end, Last: r.First - 1})
	}
	// The neighbours of r may have the same state now, and are merged with it.
	chunks := p.chunksOf(r.First-1, r.Last+1)
	merged, runs, at := r, p.scratch.next[:0], 0 // merged will be runs[at]
	for _, c := range chunks {
		p.scratch.old = c.appendRuns(p.scratch.old[:0])
		for i := range p.scratch.old {
			old := &p.scratch.old[i]
			overlaps := old.First <= r.Last && r.First <= old.Last
			alike := old.First <= r.Last+1 && r.First-1 <= old.Last && old.sameState(r)
			if overlaps || alike {
				p.replace(*old, r, overlaps)
			}
			switch {
			case alike:
				merged.First, merged.Last = min(merged.First, old.First), max(merged.Last, old.Last)
				continue
			case old.First < r.First:
				runs = p.keep(runs, old.withRange(old.First, min(old.Last, r.First-1)), overlaps)
				at = len(runs)
			}
			if old.Last > r.Last {
				runs = p.keep(runs, old.withRange(max(old.First, r.Last+1), old.Last), overlaps)
			}
		}
	}
	runs = append(runs, Run{})
	copy(runs[at+1:], runs[at:])
	runs[at] = merged
	p.added(merged)
	p.end = max(p.end, r.Last+1)
	p.repack(chunks, runs)
}

// extend is place for the first runs, as far as each lies beyond the window. It packs them only once,
// and returns the others.
func (p *Partition) extend(runs []Run) (rest []Run) {
	chunks, all := p.chunksOf(p.end-1, p.end-1), p.scratch.next[:0]
	for _, c := range chunks {
		all = c.appendRuns(all)
	}
	add := func(r Run) {
		if n := len(all); n > 0 && all[n-1].sameState(r) {
			p.removed(all[n-1])
			r.First, all = all[n-1].First, all[:n-1]
		}
		p.added(r)
		all, p.end = append(all, r), r.Last+1
	}
	for ; len(runs) > 0 && runs[0].First >= p.end && len(all) < 8*maxChunkRuns; runs = runs[1:] {
		if runs[0].First > p.end {
			add(Run{First: p.end, Last: runs[0].First - 1})
		}
		add(runs[0].normalized())
	}
	p.repack(chunks, all)
	return runs
}

// replace removes an old run that r overlaps or continues.
func (p *Partition) replace(old, r Run, overlaps bool) {
	if p.index != nil && overlaps {
		checkDecision(old, r)
	}
	p.removed(old)
	p.past.placed(old, r)
}

// keep appends an old run, or the part that is left after it was cut.
func (p *Partition) keep(runs []Run, r Run, cut bool) []Run {
	if cut {
		p.added(r)
	}
	return append(runs, r)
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

// chunksOf returns the chunks that have offsets from first to last. The result is valid until the
// next call.
func (p *Partition) chunksOf(first, last Offset) []chunkAt {
	found := p.scratch.chunks[:0]
	if c, ok := p.chunkOf(first); ok && c.last >= min(last, p.end-1) {
		p.scratch.chunks = append(found, c)
		return p.scratch.chunks
	} else if ok {
		first = c.first
	}
	p.chunks.AscendRange(chunkAt{first: first}, chunkAt{first: last + 1}, func(c chunkAt) bool {
		found = append(found, c)
		return true
	})
	if cap(found) <= maxKept {
		p.scratch.chunks = found
	}
	return found
}

// repack replaces neighbouring chunks by those of runs, which end at the same offset or at End.
func (p *Partition) repack(old []chunkAt, runs []Run) {
	if n := len(runs); 0 < n && n < min(p.chunkRuns(), maxChunkRuns)/4 && runs[n-1].Last+1 < p.end { // tiny chunks would waste memory
		next, _ := p.chunkOf(runs[n-1].Last + 1)
		old, runs = append(old, next), next.appendRuns(runs)
	}
	p.scratch.next = runs
	for _, c := range old {
		if len(runs) == 0 || c.first != runs[0].First {
			p.chunks.Delete(c)
			p.index.chunkChanged(c, chunkAt{})
		}
	}
	for most := p.chunkRuns(); len(runs) > 0; {
		n := min(len(runs), most)
		if n < len(runs) && runs[len(runs)-1].Last+1 < p.end { // at End, later runs fill the last chunk
			n = len(runs) / ((len(runs)-1)/most + 1)
		}
		p.insert(runs[:n])
		runs = runs[n:]
	}
}

// insert packs runs into a chunk. It replaces the chunk that begins at the same offset.
func (p *Partition) insert(runs []Run) {
	c := pack(runs)
	c.own = p.index != nil
	p.put(c)
}

// put adds a chunk to the tree. It replaces the chunk that begins at the same offset.
func (p *Partition) put(c chunkAt) {
	old, _ := p.chunks.ReplaceOrInsert(c)
	p.index.chunkChanged(old, c)
}

// dropFront removes offsets from the start of the window: those below to, and the decided ones after
// them.
func (p *Partition) dropFront(to Offset) {
	p.start, p.end = max(p.start, to), max(p.end, to)
	for {
		c, ok := p.chunks.Min()
		if !ok || c.first == p.start && !c.runAt(c.first).State.Decided() {
			return
		}
		runs := c.appendRuns(p.scratch.next[:0])
		dropped := 0
		for dropped < len(runs) && (runs[dropped].Last < p.start || runs[dropped].State.Decided()) {
			p.removed(runs[dropped])
			p.start = max(p.start, runs[dropped].Last+1)
			dropped++
		}
		runs = runs[:copy(runs, runs[dropped:])]
		if len(runs) > 0 && runs[0].First < p.start {
			p.removed(runs[0])
			runs[0].First = p.start
			p.added(runs[0])
		}
		p.repack(append(p.scratch.chunks[:0], c), runs)
	}
}

// passDecided moves the start past decided records.
func (p *Partition) passDecided() { p.dropFront(p.start) }

// added and removed keep the counts and the index right. They are called for every run that begins
// or ends to exist, also when a run only grows or shrinks.
func (p *Partition) added(r Run) {
	p.runs++
	p.counts.add(r, r.Len())
	if p.index != nil && r.State == Acquired {
		p.index.hold(r)
	}
}

func (p *Partition) removed(r Run) {
	p.runs--
	p.counts.add(r, -r.Len())
	if p.index != nil && r.State == Acquired {
		p.index.held.Delete(holding{r.Member, r.First})
	}
}
