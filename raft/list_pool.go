package raft

import "sync"

// The lists of each frame of heartbeats are reused. They grow with the number of groups, and an idle node
// collects garbage only every two minutes. So they would add a third to its heap.
var (
	beatLists   listPool[beat]
	answerLists listPool[beatAnswer]
)

// listPool lends empty slices. The zero value is ready. Safe for concurrent use.
type listPool[T any] struct{ pool sync.Pool }

func (p *listPool[T]) get() *[]T {
	if list, ok := p.pool.Get().(*[]T); ok {
		return list
	}
	return new([]T)
}

func (p *listPool[T]) put(list *[]T) {
	clear(*list)
	*list = (*list)[:0]
	p.pool.Put(list)
}
