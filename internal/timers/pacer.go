package timers

import (
	"context"
	"sync"
	"time"
)

// Pacer limits the bytes per second of all its users together.
type Pacer struct {
	mu      sync.Mutex
	rate    float64       // bytes per second; 0 or less: no limit
	paid    time.Time     // the time at which all bytes taken so far are within the rate
	changed chan struct{} // closed when the rate changes
}

// NewPacer returns a Pacer with a rate in bytes per second; 0 or less is no limit.
func NewPacer(rate float64) *Pacer { return &Pacer{rate: rate, changed: make(chan struct{})} }

// Rate returns the rate.
func (p *Pacer) Rate() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rate
}

// SetRate changes the rate and ends all waits. Bytes taken at the old rate, which may have been
// close to 0, no longer count.
func (p *Pacer) SetRate(rate float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rate == p.rate {
		return
	}
	p.rate, p.paid = rate, time.Time{}
	close(p.changed)
	p.changed = make(chan struct{})
}

// Wait takes n bytes and waits until they are within the rate, or the rate changes. It fails if ctx
// ends.
func (p *Pacer) Wait(ctx context.Context, n int) error {
	pause, changed := p.take(n, time.Now())
	if pause <= 0 {
		return ctx.Err()
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-changed:
	case <-timer.C:
	}
	return nil
}

// take takes n bytes. It returns how long to wait, and a channel that is closed if the rate changes
// before.
func (p *Pacer) take(n int, now time.Time) (time.Duration, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rate <= 0 {
		return 0, p.changed
	}
	if p.paid.Before(now) {
		p.paid = now
	}
	const forever = 365 * 24 * time.Hour // short enough that the sum of several does not overflow
	pause := min(float64(n)/p.rate*float64(time.Second), float64(forever))
	p.paid = p.paid.Add(time.Duration(pause))
	return p.paid.Sub(now), p.changed
}
