package stack

import "sync"

// Reuser runs functions concurrently, as the go statement does, on grown stacks. A goroutine whose
// function has returned takes the next one that has not started. So a burst of short functions, as in a
// broadcast, grows only a few stacks. No function waits for another, and no goroutine stays idle.
// The zero value is ready. Safe for concurrent use.
type Reuser struct {
	mu      sync.Mutex
	waiting []func() // guarded by mu; for each, a goroutine is about to start
}

// Go runs f on another goroutine.
func (r *Reuser) Go(f func()) {
	r.mu.Lock()
	r.waiting = append(r.waiting, f)
	r.mu.Unlock()
	go r.work()
}

func (r *Reuser) work() {
	f := r.next()
	if f == nil {
		return
	}
	for Grow(); f != nil; f = r.next() {
		f()
	}
}

func (r *Reuser) next() (f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) > 0 {
		f, r.waiting[0], r.waiting = r.waiting[0], nil, r.waiting[1:]
	}
	return f
}
