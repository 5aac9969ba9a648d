package share

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/btree"
)

// verify checks the structure of a partition and the index of its Leader.
func (p *Partition) verify() error {
	next, before := p.start, Run{First: -1, State: Acknowledged}
	var counts Counts
	runs := 0
	for r := range p.Runs(p.start) {
		switch {
		case r.First != next || r.Last < r.First:
			return fmt.Errorf("run %+v, expected one at %d", r, next)
		case before.First >= 0 && before.sameState(r):
			return fmt.Errorf("alike: %+v and %+v", before, r)
		case before.First < 0 && r.State.Decided():
			return fmt.Errorf("the window begins with what is decided: %+v", r)
		case r != r.normalized():
			return fmt.Errorf("%+v should be %+v", r, r.normalized())
		}
		counts.add(r, r.Len())
		runs++
		next, before = r.Last+1, r
	}
	if next != p.end || counts != p.counts || runs != p.runs {
		return fmt.Errorf("the window ends at %d and not at %d, or has counts %+v and not %+v", next, p.end, counts, p.counts)
	}
	if p.index == nil {
		return nil
	}
	want := newIndex(p)
	for _, equal := range []bool{
		sameTree(p.index.archiving, want.archiving),
		sameTree(p.index.deadlines, want.deadlines), sameTree(p.index.held, want.held), p.index.own == want.own,
	} {
		if !equal {
			return errors.New("the index is not that of the runs")
		}
	}
	return nil
}

func sameTree[T comparable](a, b *btree.BTreeG[T]) bool {
	if a.Len() != b.Len() {
		return false
	}
	items := func(tree *btree.BTreeG[T]) (items []T) {
		tree.Ascend(func(item T) bool {
			items = append(items, item)
			return true
		})
		return items
	}
	return slices.Equal(items(a), items(b))
}
