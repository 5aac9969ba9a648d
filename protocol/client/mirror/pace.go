package mirror

import "time"

// burst is for how long the lanes save up an unused rate. It covers the time that a fetch takes.
const burst = 250 * time.Millisecond

// charge counts fetched bytes, and returns how long the lane must wait.
func (m *Mirror) charge(bytes int, now time.Time) time.Duration {
	if bytes == 0 {
		return 0
	}
	_, end := m.pacer.Take(int64(bytes), now.Add(-burst))
	return max(0, end.Sub(now))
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
