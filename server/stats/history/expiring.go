package history

import (
	"sync"
	"time"

	"balsa/protocol/rules/bounds"
)

// maxRecent limits the entries of an expiring.
const maxRecent = 10_000

// expiring is a map whose entries end by themselves. One user gets only a part of its room. The
// zero value is empty. Safe for concurrent use.
type expiring[K comparable, V any] struct {
	mu      sync.Mutex // guards the fields below
	entries map[K]entry[V]
	users   map[string]int64 // the number of entries of each
}

type entry[V any] struct {
	value V
	user  string
	until time.Time
}

// set adds or replaces an entry. It never shortens its life. Without room it does nothing.
func (e *expiring[K, V]) set(k K, user string, value V, life time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.entries == nil {
		e.entries, e.users = map[K]entry[V]{}, map[string]int64{}
	}
	one, ok := e.entries[k]
	if !ok {
		if own := e.users[user]; own >= bounds.ForOne(maxRecent-int64(len(e.entries))+own) {
			return
		}
		one.user = user
		e.users[user]++
	}
	if until := time.Now().Add(life); until.After(one.until) {
		one.until = until
	}
	one.value = value
	e.entries[k] = one
}

// get returns the zero value if there is no such entry.
func (e *expiring[K, V]) get(k K) V {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.entries[k].value
}

func (e *expiring[K, V]) delete(k K) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.remove(k)
}

// remove deletes an entry. The caller holds mu.
func (e *expiring[K, V]) remove(k K) {
	if one, ok := e.entries[k]; ok {
		delete(e.entries, k)
		if e.users[one.user]--; e.users[one.user] == 0 {
			delete(e.users, one.user)
		}
	}
}

// each removes the entries that have ended, and visits the others.
func (e *expiring[K, V]) each(visit func(K, V)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	for k, one := range e.entries {
		if now.Before(one.until) {
			visit(k, one.value)
		} else {
			e.remove(k)
		}
	}
}

func (e *expiring[K, V]) expire() { e.each(func(K, V) {}) }
