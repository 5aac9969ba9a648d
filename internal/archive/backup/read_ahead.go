package backup

import (
	"context"
	"iter"
	"sync"
)

// aheadObjects is how many objects are asked for at once. A backup has many small ones, so the
// store's latency would otherwise decide how long a restore takes.
const aheadObjects = 16

// read is an object that was read.
type read[T any] struct {
	name  name
	value T
	err   error
}

// readAhead reads objects, several at a time, and iterates over them in their order.
func readAhead[T any](ctx context.Context, names iter.Seq2[name, error], get func(context.Context, name) (T, error)) iter.Seq[read[T]] {
	return func(yield func(read[T]) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var queue []chan read[T]
		for n, err := range names {
			result := make(chan read[T], 1)
			running.Go(func() {
				r := read[T]{name: n, err: err}
				if err == nil {
					r.value, r.err = get(ctx, n)
				}
				result <- r
			})
			if queue = append(queue, result); len(queue) < aheadObjects {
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
