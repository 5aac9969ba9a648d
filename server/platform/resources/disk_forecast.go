package resources

import "time"

const (
	forecastInterval = time.Minute
	forecastSamples  = 360 // six hours
	// forecastLeast is the shortest time from which a rate is computed. Segments are written ahead
	// and deleted whole, so the free space jumps.
	forecastLeast = 10
)

// diskForecast tells when the disk will be full if it goes on as in the last hours. Its zero value
// knows nothing yet. It is not safe for concurrent use.
type diskForecast struct {
	free []int64 // bytes, one for each forecastInterval, oldest first
	last time.Time
}

// due says whether it is time for the next call of observe.
func (f *diskForecast) due(now time.Time) bool { return now.Sub(f.last) >= forecastInterval }

// observe notes the free bytes.
func (f *diskForecast) observe(now time.Time, free int64) {
	if now.Sub(f.last) >= 2*forecastInterval {
		f.free = f.free[:0] // the machine slept, or this is the first call
	}
	f.last = now
	if len(f.free) == forecastSamples {
		copy(f.free, f.free[1:])
		f.free = f.free[:forecastSamples-1]
	}
	f.free = append(f.free, free)
}

// left returns the time until the disk is full. known is false if the disk does not fill up, or was
// not watched for long enough.
func (f *diskForecast) left() (left time.Duration, known bool) {
	n := len(f.free) - 1
	if n < forecastLeast {
		return 0, false
	}
	used := f.free[0] - f.free[n]
	if used <= 0 {
		return 0, false
	}
	const longest = 10 * 365 * 24 * time.Hour // time.Duration ends at 292 years
	intervals := float64(f.free[n]) / float64(used) * float64(n)
	return time.Duration(min(intervals*float64(forecastInterval), float64(longest))), true
}
