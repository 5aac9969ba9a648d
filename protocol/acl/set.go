package acl

import (
	"iter"
	"slices"
	"sync"

	"github.com/google/btree"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Set is an immutable collection of bindings. The zero value is empty. With and Without return
// changed copies, which share memory with the original.
type Set struct {
	mu       sync.Mutex // guards copying the tree
	bindings *btree.BTreeG[Binding]

	indexed sync.Once
	index   map[resource]*entries
	prefix  map[kmsg.ACLResourceType][]int // the lengths of the prefixes of a type, ascending
}

// resource is what a pattern names.
type resource struct {
	kind    kmsg.ACLResourceType
	pattern kmsg.ACLResourcePatternType
	name    string
}

// entries are the bindings of one resource, those that deny first.
type entries []Binding

// treeDegree is a size of nodes at which copies are cheap.
const treeDegree = 32

// With returns a set that has these bindings as well.
func (s *Set) With(bindings ...Binding) *Set {
	changed := s.copy()
	for _, b := range bindings {
		changed.bindings.ReplaceOrInsert(b)
	}
	return changed
}

// Without returns a set that lacks these bindings.
func (s *Set) Without(bindings ...Binding) *Set {
	changed := s.copy()
	for _, b := range bindings {
		changed.bindings.Delete(b)
	}
	return changed
}

func (s *Set) copy() *Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bindings == nil {
		return &Set{bindings: btree.NewG(treeDegree, func(a, b Binding) bool { return a.compare(b) < 0 })}
	}
	return &Set{bindings: s.bindings.Clone()}
}

// Len returns the number of bindings.
func (s *Set) Len() int {
	if s.bindings == nil {
		return 0
	}
	return s.bindings.Len()
}

// Has says whether the set contains b.
func (s *Set) Has(b Binding) bool { return s.bindings != nil && s.bindings.Has(b) }

// All returns the bindings ordered by resource.
func (s *Set) All() iter.Seq[Binding] {
	return func(yield func(Binding) bool) {
		if s.bindings != nil {
			s.bindings.Ascend(yield)
		}
	}
}

// Select returns the bindings that a filter selects, ordered by resource. It looks only at those of
// one resource if the filter names it (see Filter.Exact), and otherwise at all.
func (s *Set) Select(f Filter) []Binding {
	var selected []Binding
	if s.bindings == nil {
		return nil
	}
	var first Binding
	exact := f.Exact()
	if exact {
		first.Type, first.Name = f.Type, *f.Name
	}
	s.bindings.AscendGreaterOrEqual(first, func(b Binding) bool {
		if exact && (b.Type != f.Type || b.Name != *f.Name) {
			return false
		}
		if f.Matches(b) {
			selected = append(selected, b)
		}
		return true
	})
	return selected
}

// covering returns the bindings whose patterns stand for a resource, in groups of one pattern each.
// The index is made at the first call, so that a long series of changes does not pay for it.
func (s *Set) covering(kind kmsg.ACLResourceType, name string) iter.Seq[entries] {
	s.indexed.Do(s.makeIndex)
	return func(yield func(entries) bool) {
		look := func(pattern kmsg.ACLResourcePatternType, name string) bool {
			found := s.index[resource{kind, pattern, name}]
			return found == nil || yield(*found)
		}
		if !look(kmsg.ACLResourcePatternTypeLiteral, name) {
			return
		}
		if name != Wildcard && !look(kmsg.ACLResourcePatternTypeLiteral, Wildcard) {
			return
		}
		for _, length := range s.prefix[kind] {
			if length > len(name) || !look(kmsg.ACLResourcePatternTypePrefixed, name[:length]) {
				return
			}
		}
	}
}

func (s *Set) makeIndex() {
	s.index = make(map[resource]*entries)
	s.prefix = make(map[kmsg.ACLResourceType][]int)
	for b := range s.All() {
		r := resource{b.Type, b.Pattern, b.Name}
		e := s.index[r]
		if e == nil {
			e = new(entries)
			s.index[r] = e
			if b.Pattern == kmsg.ACLResourcePatternTypePrefixed {
				s.prefix[b.Type] = append(s.prefix[b.Type], len(b.Name))
			}
		}
		*e = append(*e, b)
	}
	for _, e := range s.index {
		slices.SortStableFunc(*e, func(a, b Binding) int { return compareBool(a.Allow, b.Allow) })
	}
	for kind, lengths := range s.prefix {
		slices.Sort(lengths)
		s.prefix[kind] = slices.Compact(lengths)
	}
}
