// Package timers has a sleep and a loop that end with their context, a heap of deadlines, and
// the rules for waiting until a wall time. The heap is for state machines that get the time as an
// argument instead of reading a clock.
package timers

import (
	"container/heap"
	"time"
)

// Timer is one deadline. The zero value is not armed. A Timer must not be copied, and belongs to
// one Heap at a time.
type Timer struct {
	// Fire is called by Heap.Expire. The timer is disarmed by then, so Fire may schedule it again.
	Fire func(now time.Time)

	at    time.Time
	index int // in the heap, plus one; 0 when not armed
}

// Armed reports whether the timer is in a Heap.
func (t *Timer) Armed() bool { return t.index > 0 }

// Heap holds armed timers. The zero value is ready for use. A Heap is not safe for concurrent use.
type Heap struct{ timers ordered }

// Schedule arms t to fire at the given time. If t is armed already, it gets the new time. A stored
// time must pass Deadline first: a heap cannot order wall times among monotonic ones.
func (h *Heap) Schedule(t *Timer, at time.Time) {
	t.at = at
	if t.Armed() {
		heap.Fix(&h.timers, t.index-1)
		return
	}
	heap.Push(&h.timers, t)
}

// Cancel disarms t, if it is armed.
func (h *Heap) Cancel(t *Timer) {
	if t.Armed() {
		heap.Remove(&h.timers, t.index-1)
	}
}

// Next returns the earliest deadline. ok is false if there is none.
func (h *Heap) Next() (at time.Time, ok bool) {
	if len(h.timers) == 0 {
		return time.Time{}, false
	}
	return h.timers[0].at, true
}

// Clear disarms all timers.
func (h *Heap) Clear() {
	for _, t := range h.timers {
		t.index = 0
	}
	h.timers = nil
}

// Expire fires the timers that are due at now, in the order of their deadlines. That includes
// timers that are scheduled meanwhile and due already.
func (h *Heap) Expire(now time.Time) {
	for len(h.timers) > 0 && !h.timers[0].at.After(now) {
		t := h.timers[0]
		h.Cancel(t)
		t.Fire(now)
	}
}

// ordered implements heap.Interface.
type ordered []*Timer

func (o ordered) Len() int           { return len(o) }
func (o ordered) Less(i, j int) bool { return o[i].at.Before(o[j].at) }

func (o ordered) Swap(i, j int) {
	o[i], o[j] = o[j], o[i]
	o[i].index, o[j].index = i+1, j+1
}

// Push implements heap.Interface. Use Schedule instead.
func (o *ordered) Push(x any) {
	t := x.(*Timer)
	t.index = len(*o) + 1
	*o = append(*o, t)
}

// Pop implements heap.Interface. Use Expire or Cancel instead.
func (o *ordered) Pop() any {
	old := *o
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*o = old[:len(old)-1]
	t.index = 0
	return t
}
