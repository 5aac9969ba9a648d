// Package immutable has an ordered map whose changes make new maps. A change takes logarithmic time
// and memory, because the maps share all other nodes of their B-tree.
package immutable

import (
	"iter"

	"github.com/google/btree"
)

// Map is an immutable ordered map. Use NewMap to make one. It is safe for concurrent use.
type Map[K, V any] struct{ tree *btree.BTreeG[entry[K, V]] }

type entry[K, V any] struct {
	key   K
	value V
}

// degree keeps the nodes small, because a change copies one of each level.
const degree = 8

// NewMap returns an empty map whose keys have the order of compare.
func NewMap[K, V any](compare func(K, K) int) Map[K, V] {
	return Map[K, V]{btree.NewG(degree, func(a, b entry[K, V]) bool { return compare(a.key, b.key) < 0 })}
}

// Get returns the value of a key, or the zero value.
func (m Map[K, V]) Get(key K) V {
	e, _ := m.tree.Get(entry[K, V]{key: key})
	return e.value
}

// Len returns the number of keys.
func (m Map[K, V]) Len() int { return m.tree.Len() }

// All yields the entries in the order of their keys.
func (m Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.tree.Ascend(func(e entry[K, V]) bool { return yield(e.key, e.value) })
	}
}

// Keys yields the keys in their order.
func (m Map[K, V]) Keys() iter.Seq[K] {
	return func(yield func(K) bool) {
		m.tree.Ascend(func(e entry[K, V]) bool { return yield(e.key) })
	}
}

// Ceiling returns the value of the lowest key that is not below key, or the zero value.
func (m Map[K, V]) Ceiling(key K) (value V) {
	m.tree.AscendGreaterOrEqual(entry[K, V]{key: key}, func(e entry[K, V]) bool {
		value = e.value
		return false
	})
	return value
}

// With returns a map in which a key has this value.
func (m Map[K, V]) With(key K, value V) Map[K, V] {
	next := m.clone()
	next.tree.ReplaceOrInsert(entry[K, V]{key, value})
	return next
}

// Without returns a map that lacks a key.
func (m Map[K, V]) Without(key K) Map[K, V] {
	next := m.clone()
	next.tree.Delete(entry[K, V]{key: key})
	return next
}

func (m Map[K, V]) clone() Map[K, V] {
	header := *m.tree // Clone writes to its receiver, which other goroutines may be cloning too
	return Map[K, V]{header.Clone()}
}
