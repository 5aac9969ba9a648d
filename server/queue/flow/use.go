package flow

import (
	"strings"
	"sync"
	"time"
)

// Use remembers when something was last used. It reads the monotonic clock, so it does not notice when
// the system's clock is set. Safe for concurrent use.
type Use struct {
	mu   sync.Mutex
	last time.Time // guarded by mu
}

// Note notes a use.
func (u *Use) Note() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.last = time.Now()
}

// Idle returns the time since the last use. Without any use it is the longest Duration.
func (u *Use) Idle() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	return time.Since(u.last)
}

// Idle has the times since the last use of a partition.
type Idle struct {
	All     time.Duration
	Pollers time.Duration // the clients that ask for messages themselves: all but those of AMQP
}

// Min returns the shorter of each time.
func (i Idle) Min(other Idle) Idle { return Idle{min(i.All, other.All), min(i.Pollers, other.Pollers)} }

// IsPoller says whether a member of a share group is not a session of package push.
func IsPoller(member string) bool { return !strings.Contains(member, "@") }
