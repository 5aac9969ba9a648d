package timers

import "time"

// Agreement reports whether the other nodes agree with now, a fresh reading of the system clock. Nothing
// may be deleted or ended by its age otherwise. A nil Agreement has no other nodes to ask.
type Agreement func(now time.Time) bool

// Holds calls a, and is true if a is nil.
func (a Agreement) Holds(now time.Time) bool { return a == nil || a(now) }
