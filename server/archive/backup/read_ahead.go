package backup

import (
	"context"
	"iter"
	"sync"
)

// aheadObjects is how many objects are asked for at once. A backup has many small ones, so the
// store's latency would otherwise decide how long a restore takes.
const aheadObjects = 16

// read is the result of a request.
type read[K, T any] struct {
	key   K
	value T
	err   error
}

// readAhead calls get for each key, so many at a time, and iterates over the results in order.
func readAhead[K, T any](ctx context.Context, keys iter.Seq2[K, error], requests int, get func(context.Context, K) (T, error)) iter.Seq[read[K, T]] {
	return func(yield func(read[K, T]) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var queue []chan read[K, T]
		for key, err := range keys {
			result := make(chan read[K, T], 1)
			running.Go(func() {
				r := read[K, T]{key: key, err: err}
				if err == nil {
					r.value, r.err = get(ctx, key)
				}
				result <- r
			})
			if queue = append(queue, result); len(queue) < requests {
				continue
			}
			if !yield(<-queue[0]) {
				return
			}
			queue = queue[1:]
		}
		for _, result := range queue {
			if !yield(<-result) {
				return
			}
		}
	}
}

// each iterates over keys for readAhead.
func each[K any](keys []K) iter.Seq2[K, error] {
	return func(yield func(K, error) bool) {
		for i := 0; i < len(keys) && yield(keys[i], nil); i++ {
		}
	}
}
