package leadership

import (
	"context"
	"time"

	"balsa/internal/timers"
)

// staleAfter is the longest gap in the contact with a controller that leaves the metadata trusted.
const staleAfter = missedChecks * contactInterval

// Stale says whether the node may have missed changes of the metadata. That is so after its start, a
// pause or an isolation, until a controller has confirmed its version. Stale does not wait.
func (c *Contact) Stale() bool {
	at := c.currentAt.Load()
	return at == nil || time.Since(*at) > staleAfter
}

// watchStaleness updates Stale from the time when ready is closed until ctx ends. It sends nothing
// while the contact lasts.
func (c *Contact) watchStaleness(ctx context.Context, ready <-chan struct{}) {
	select {
	case <-ready:
	case <-ctx.Done():
		return
	}
	check := func() {
		began := time.Now()
		if c.hearsMajority() && c.hearsController() && (!c.Stale() || c.Confirm(ctx) == nil) {
			c.currentAt.Store(&began)
		}
	}
	check()
	timers.Every(ctx, contactInterval, check)
}
