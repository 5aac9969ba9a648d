package metadata

import "sync/atomic"

// latest holds a value that changes. One goroutine at a time publishes values. Any number of
// goroutines read them or wait for the next one, without locks.
type latest[T any] struct{ current atomic.Pointer[published[T]] }

type published[T any] struct {
	value   T
	changed chan struct{} // closed when the next value is published
}

func newLatest[T any](v T) *latest[T] {
	l := &latest[T]{}
	l.current.Store(&published[T]{value: v, changed: make(chan struct{})})
	return l
}

// get returns the latest value and a channel that is closed when the next one is published.
func (l *latest[T]) get() (T, <-chan struct{}) {
	p := l.current.Load()
	return p.value, p.changed
}

func (l *latest[T]) publish(v T) {
	before := l.current.Swap(&published[T]{value: v, changed: make(chan struct{})})
	close(before.changed)
}
