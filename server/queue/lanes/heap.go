package lanes

// heap is a binary heap with its least item at index 0. Unlike container/heap, it allocates nothing
// for an item.
type heap[T any] struct {
	items []T
	less  func(a, b T) bool
	moved func(item T, to int) // is told the new index of an item; may be nil
}

func (h *heap[T]) push(item T) {
	h.items = append(h.items, item)
	h.fix(len(h.items) - 1)
}

func (h *heap[T]) remove(i int) T {
	var zero T
	item, last := h.items[i], len(h.items)-1
	h.items[i], h.items[last] = h.items[last], zero
	if h.items = h.items[:last]; i < last {
		h.fix(i)
	}
	if len(h.items) < cap(h.items)/4 && cap(h.items) > 64 {
		h.items = append([]T(nil), h.items...)
	}
	return item
}

// fix moves an item to its place after it has changed.
func (h *heap[T]) fix(i int) {
	item := h.items[i]
	for parent := (i - 1) / 2; i > 0 && h.less(item, h.items[parent]); parent = (i - 1) / 2 {
		h.set(i, h.items[parent])
		i = parent
	}
	for child := 2*i + 1; child < len(h.items); child = 2*i + 1 {
		if child+1 < len(h.items) && h.less(h.items[child+1], h.items[child]) {
			child++
		}
		if !h.less(h.items[child], item) {
			break
		}
		h.set(i, h.items[child])
		i = child
	}
	h.set(i, item)
}

func (h *heap[T]) set(i int, item T) {
	if h.items[i] = item; h.moved != nil {
		h.moved(item, i)
	}
}
