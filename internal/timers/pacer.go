package timers

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Pacer holds all its users together to a rate. The unit is the caller's, and is usually a byte.
// Safe for concurrent use.
type Pacer struct {
	rate atomic.Uint64 // the bits of a float64; changes hold mu

	mu      sync.Mutex    // guards the fields below
	due     time.Time     // see Due
	changed chan struct{} // closed when the rate changes
}

// NewPacer returns a Pacer with a rate in units per second; 0 or less is no limit.
func NewPacer(rate float64) *Pacer {
	p := &Pacer{changed: make(chan struct{})}
	p.rate.Store(math.Float64bits(rate))
	return p
}

// Rate returns the rate. It takes no lock.
func (p *Pacer) Rate() float64 { return math.Float64frombits(p.rate.Load()) }

// SetRate changes the rate and ends all calls of Wait. Units taken at the old rate, which may have
// been close to 0, no longer count.
func (p *Pacer) SetRate(rate float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rate == p.Rate() {
		return
	}
	p.rate.Store(math.Float64bits(rate))
	close(p.changed)
	p.due, p.changed = time.Time{}, make(chan struct{})
}

// Take books the time that n units need, after all earlier bookings and not before earliest. An
// earliest in the past lets the caller use a rate that was unused since then.
func (p *Pacer) Take(n int64, earliest time.Time) (start, end time.Time) {
	rate := p.Rate()
	if rate <= 0 {
		return earliest, earliest
	}
	const forever = 365 * 24 * time.Hour // short enough that the sum of several does not overflow
	needs := time.Duration(min(math.Round(float64(n)/rate*float64(time.Second)), float64(forever)))
	p.mu.Lock()
	defer p.mu.Unlock()
	if rate != p.Rate() { // see SetRate
		return earliest, earliest
	}
	if start = p.due; start.Before(earliest) {
		start = earliest
	}
	p.due = start.Add(needs)
	return start, p.due
}

// Due returns the end of the last booking, or the zero time.
func (p *Pacer) Due() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.due
}

// Forgive cancels the booked time after latest.
func (p *Pacer) Forgive(latest time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.due.After(latest) {
		p.due = latest
	}
}

// Wait takes n units and waits until they are within the rate, or the rate changes. It fails if ctx
// ends.
func (p *Pacer) Wait(ctx context.Context, n int) error {
	p.mu.Lock()
	changed := p.changed
	p.mu.Unlock()
	now := time.Now()
	_, end := p.Take(int64(n), now)
	if !end.After(now) {
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-changed:
	case <-time.After(end.Sub(now)):
	}
	return nil
}
