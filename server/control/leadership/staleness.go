package leadership

import (
	"context"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
)

const (
	// staleAfter is how long the metadata counts as current without contact with a controller.
	staleAfter = 3 * contactInterval
	// confirmInterval is how often a node confirms its metadata while it hears a controller. Its
	// replica of the metadata may be stuck all the same.
	confirmInterval = 30 * time.Second
	// staleWarning is how long the metadata may be stale before a warning is logged.
	staleWarning = time.Minute
)

// Stale says whether the node may have missed changes of the metadata. That is so after its start, a
// pause or an isolation, until a controller has confirmed its version. Stale does not wait.
func (c *Contact) Stale() bool { return !isWithin(c.currentAt.Load(), staleAfter) }

// isWithin says whether at is set, and less than d ago.
func isWithin(at *time.Time, d time.Duration) bool { return at != nil && time.Since(*at) < d }

// Run updates Stale until ctx ends. Start it when the broker serves clients.
func (c *Contact) Run(ctx context.Context) {
	var warning throttle.LogLine
	check := func() {
		began := time.Now()
		trusted := !c.Stale() && isWithin(c.confirmedAt.Load(), confirmInterval)
		if c.nodes.HearsMajority() && c.nodes.HearsController() && (trusted || c.Confirm(ctx) == nil) {
			c.currentAt.Store(&began)
		}
		if !c.Stale() {
			warning = throttle.LogLine{}
		} else if warning.Lasts(time.Now(), staleWarning) {
			c.logger.Warn("retention and compaction are paused, because no controller confirms this node's metadata")
		}
	}
	check()
	timers.Every(ctx, contactInterval, check)
}
