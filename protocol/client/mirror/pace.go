package mirror

import (
	"sync"
	"time"
)

// pacer holds the lanes of a Mirror to a rate. Safe for concurrent use.
type pacer struct {
	rate int64 // bytes per second; 0: no limit

	mu   sync.Mutex // guards paid
	paid time.Time  // when all bytes so far are within the rate
}

// burst is for how long a pacer saves up an unused rate. It covers the time that a fetch takes.
const burst = 250 * time.Millisecond

// charge counts fetched bytes, and returns how long the lane must wait.
func (p *pacer) charge(bytes int, now time.Time) time.Duration {
	if p.rate == 0 || bytes == 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if earliest := now.Add(-burst); p.paid.Before(earliest) {
		p.paid = earliest
	}
	p.paid = p.paid.Add(time.Duration(float64(bytes) / float64(p.rate) * float64(time.Second)))
	return p.paid.Sub(now)
}

// The sizes of fetches, in bytes. A lane holds two fetches at a time.
const (
	allFetchBytes   = 16 << 20 // of all lanes together
	mostFetchBytes  = 8 << 20
	leastFetchBytes = 1 << 20
	slowFetchBytes  = 16 << 10 // the least for a low rate or a slow link
)

// fetchBytes returns the largest fetch for each of some lanes.
func (m *Mirror) fetchBytes(lanes int) int32 {
	size := min(max(allFetchBytes/int64(lanes), leastFetchBytes), mostFetchBytes)
	if m.Rate > 0 {
		size = min(size, max(m.Rate/4/int64(lanes), slowFetchBytes))
	}
	return int32(size)
}
