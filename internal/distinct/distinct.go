// Package distinct finds duplicates in lists that clients send. A name takes a few bytes, but its
// description may take many thousand. So a request that repeats a name gets one description.
package distinct

// Set holds the elements seen so far. Make one with Set[K]{}.
type Set[K comparable] map[K]struct{}

// Add adds k, and reports whether it is new.
func (s Set[K]) Add(k K) bool {
	before := len(s)
	s[k] = struct{}{}
	return len(s) > before
}

// Of returns the elements of list without duplicates, in their order.
func Of[K comparable](list []K) []K {
	seen := make(Set[K], len(list))
	once := make([]K, 0, len(list))
	for _, k := range list {
		if seen.Add(k) {
			once = append(once, k)
		}
	}
	return once
}
