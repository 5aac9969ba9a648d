package controller

import (
	"context"
	"time"

	"balsa/internal/timers"
	"balsa/server/metadata"
)

// tokenInterval is how often the leader looks for expired delegation tokens, as in Kafka. They are
// refused at once when they expire; removing them only frees memory.
const tokenInterval = time.Hour

// removeTokens removes expired delegation tokens while this node leads. It returns when ctx ends.
func (c *Controller) removeTokens(ctx context.Context) {
	for timers.Sleep(ctx, tokenInterval) {
		for more := true; more; {
			l, _ := c.Machine.WatchLeadership()
			if l.Leader != c.Broker.ID || !l.Ready || !c.ClockAgreed.Holds(c.Decider.Now()) {
				break
			}
			err := c.change(ctx, func(img *metadata.Image) []metadata.Record {
				records := c.Decider.ExpiredTokens(img)
				more = len(records) > 0
				return records
			})
			if err != nil {
				c.Logger.Warn("could not remove expired delegation tokens, trying again later", "err", err)
				break
			}
		}
	}
}
