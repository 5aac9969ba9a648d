// Package perkey finds deliveries of one key that exceed its limits. It reports only what the times of
// the clients prove.
package perkey

import (
	"cmp"
	"slices"
	"time"
)

// Delivery is a delivery of a message. All times count from the same moment.
type Delivery[T any] struct {
	Of T
	// The leader has decided the delivery between these times.
	Earliest, Latest time.Duration
	// Held is a time until which the message was certainly in flight. It may be before Latest.
	Held time.Duration
}

// Limit returns the largest limit that can have applied between two times.
type Limit func(from, to time.Duration) int

// Crowd returns deliveries that were in flight at the same time, and are more than the limit. It
// returns nil if there are none. The last one has arrived last.
func Crowd[T any](all []Delivery[T], limit Limit) []Delivery[T] {
	slices.SortStableFunc(all, func(a, b Delivery[T]) int { return cmp.Compare(a.Latest, b.Latest) })
	var held []Delivery[T]
	for _, d := range all {
		crowd := []Delivery[T]{d}
		if d.Held >= d.Latest {
			held = append(slices.DeleteFunc(held, func(h Delivery[T]) bool { return h.Held < d.Latest }), d)
			crowd = held
		}
		// The others were in flight when the leader decided the last one. Earlier limits do not matter.
		last := slices.MaxFunc(crowd, byEarliest)
		if len(crowd) > limit(last.Earliest, d.Latest) {
			return crowd
		}
	}
	return nil
}

// Burst returns deliveries that were decided within less than a period, and are more than the limit.
// It returns nil if there are none.
func Burst[T any](all []Delivery[T], period time.Duration, limit Limit) []Delivery[T] {
	slices.SortStableFunc(all, byEarliest)
	var burst []Delivery[T]
	for i, first := range all {
		end := first.Earliest + period
		burst = burst[:0]
		for _, d := range all[i:] {
			if d.Earliest >= end {
				break
			}
			if d.Latest < end {
				burst = append(burst, d)
			}
		}
		if len(burst) > 0 && len(burst) > limit(first.Earliest, end) {
			return burst
		}
	}
	return nil
}

func byEarliest[T any](a, b Delivery[T]) int { return cmp.Compare(a.Earliest, b.Earliest) }
