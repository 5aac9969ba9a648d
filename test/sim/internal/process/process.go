// Package process lets the goroutines of one program act as several processes. Each process has a
// system clock of its own, and can be paused or slowed down. A goroutine belongs to the process of
// the goroutine that started it.
//
// This takes a few additions to Go's runtime, see Overlay. Without them a Process has no effect.
package process

import (
	"sync/atomic"
	"time"
)

// Process is a set of goroutines. Its zero value runs freely. It is safe for concurrent use.
type Process struct {
	// Skew is how far the system clock is ahead, in nanoseconds. Nil: it is right. The processes
	// that run one after another on a machine share it.
	Skew *atomic.Int64

	resumed atomic.Pointer[chan struct{}] // set during a pause
	load    atomic.Pointer[[]Load]
}

// Go runs f in a new goroutine of the process.
func (p *Process) Go(f func()) {
	go func() {
		enter(p)
		f()
	}()
}

// Pause stops each goroutine of the process at its next lock, until Resume. It reports whether the
// process ran before.
func (p *Process) Pause() bool {
	resumed := make(chan struct{})
	return p.resumed.CompareAndSwap(nil, &resumed)
}

// Resume ends a pause.
func (p *Process) Resume() {
	if resumed := p.resumed.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

// SetLoads replaces the loads of the machine.
func (p *Process) SetLoads(loads ...Load) { p.load.Store(&loads) }

// ClockSkew is called by the runtime for time.Now.
func (p *Process) ClockSkew() int64 {
	if p.Skew == nil {
		return 0
	}
	return p.Skew.Load()
}

// BeforeLock is called by the runtime before a goroutine takes a sync.Mutex or sync.RWMutex.
func (p *Process) BeforeLock() {
	if loads := p.load.Load(); loads != nil {
		for _, l := range *loads {
			time.Sleep(l.wait())
		}
	}
	if resumed := p.resumed.Load(); resumed != nil {
		<-*resumed
	}
}
