package amqp

import (
	"context"
	"sync"

	"balsa/internal/stack"
)

// batcher passes the items of each key to flush, in order. Items that arrive during a flush share
// the next one. A key has a goroutine only while it has items. Safe for concurrent use.
type batcher[K comparable, T any] struct {
	flush   func(K, []T)
	running stack.Reuser

	mu   sync.Mutex
	busy map[K]*batch[T] // guarded by mu
}

// batch has the items that wait for the next flush.
type batch[T any] struct {
	items   []T
	flushed chan struct{} // closed after the flush; nil: nobody waits for that
}

func (b *batcher[K, T]) add(key K, items ...T) {
	if len(items) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	next := b.busy[key]
	if next == nil {
		if b.busy == nil {
			b.busy = map[K]*batch[T]{}
		}
		next = new(batch[T])
		b.busy[key] = next
		b.running.Go(func() { b.run(key) })
	}
	next.items = append(next.items, items...)
}

func (b *batcher[K, T]) run(key K) {
	for more := true; more; {
		taken := b.take(key)
		if more = len(taken.items) > 0; more {
			b.flush(key, taken.items)
		}
		if taken.flushed != nil {
			close(taken.flushed)
		}
	}
}

func (b *batcher[K, T]) take(key K) (taken batch[T]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if taken, *b.busy[key] = *b.busy[key], (batch[T]{}); len(taken.items) == 0 {
		delete(b.busy, key)
	}
	return taken
}

// wait returns when the items that were added before the call are flushed, or ctx ends.
func (b *batcher[K, T]) wait(ctx context.Context, key K) {
	b.mu.Lock()
	next := b.busy[key]
	if next == nil {
		b.mu.Unlock()
		return
	}
	if next.flushed == nil {
		next.flushed = make(chan struct{})
	}
	flushed := next.flushed
	b.mu.Unlock()
	select {
	case <-flushed:
	case <-ctx.Done():
	}
}

// drain lets a flush take over the items that have arrived since it began.
func (b *batcher[K, T]) drain(key K) (items []T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	items, b.busy[key].items = b.busy[key].items, nil
	return items
}
