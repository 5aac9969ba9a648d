package timers

import "time"

// smallestStep is the smallest change of the system clock that Steps reports.
const smallestStep = time.Second

// Steps notices that the system clock was set. The zero value is ready. It is not safe for
// concurrent use.
type Steps struct{ last time.Time }

// Next returns how far the clock was set since the previous call: forwards if the result is
// positive. now comes from time.Now. For times without a monotonic reading the result is 0.
func (s *Steps) Next(now time.Time) time.Duration {
	step := now.Round(0).Sub(s.last.Round(0)) - now.Sub(s.last)
	if s.last = now; step.Abs() < smallestStep {
		return 0
	}
	return step
}
