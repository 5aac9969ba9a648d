package queue

import (
	"fmt"
	"strings"
	"time"

	"balsa/test/internal/perkey"
)

// Limits are the limits by key of a group.
type Limits struct {
	// Key returns the key of a message, or "" if the limits do not apply to it.
	Key      func(Message) string
	InFlight int
	Rate     int // deliveries in any Period
	Period   time.Duration
}

// rounding covers that brokers keep times in whole milliseconds.
const rounding = 2 * time.Millisecond

type keyDelivery = perkey.Delivery[*history]

// checkLimits checks that no key exceeds its limits, and notes how many keys have reached them.
func (c *Checker) checkLimits() {
	l := c.Limits
	if l == nil {
		return
	}
	byKey := map[string][]keyDelivery{}
	for _, h := range c.histories {
		key := l.Key(h.message)
		for _, d := range h.deliveries {
			byKey[key] = append(byKey[key], keyDelivery{
				Of: h, Earliest: time.Duration(d.sent), Latest: time.Duration(d.received), Held: time.Duration(c.holds(h, d) - 1),
			})
		}
	}
	delete(byKey, "")
	always := func(n int) perkey.Limit { return func(_, _ time.Duration) int { return n } }
	for key, all := range byKey {
		if crowd := perkey.Crowd(all, always(l.InFlight)); crowd != nil {
			c.report.Violate(OverLimit, "key %s had %d messages in flight, its limit is %d:%s", key, len(crowd), l.InFlight, describe(crowd))
		}
		if burst := perkey.Burst(all, l.Period-rounding, always(l.Rate)); burst != nil {
			c.report.Violate(OverRate, "key %s had %d deliveries within %v, its limit is %d:%s", key, len(burst), l.Period, l.Rate, describe(burst))
		}
		if perkey.Crowd(all, always(l.InFlight-1)) != nil {
			c.report.AtLimit++
		}
		if perkey.Burst(all, l.Period-rounding, always(l.Rate-1)) != nil {
			c.report.AtRate++
		}
	}
}

func describe(all []keyDelivery) string {
	var b strings.Builder
	for _, d := range all {
		fmt.Fprintf(&b, "\n    %v: fetch sent %d, received %d, held until %d", d.Of.message, d.Earliest, d.Latest, d.Held)
	}
	return b.String()
}

// CheckTicks checks the times of the messages of a schedule that ticks each minute. The ticks from first
// to last must be there, and none may be there twice.
func CheckTicks(ticks []time.Time, first, last time.Time) error {
	count := map[int64]int{}
	for _, tick := range ticks {
		if count[tick.Unix()]++; count[tick.Unix()] > 1 {
			return fmt.Errorf("the tick of %v was sent twice", tick)
		}
	}
	for tick := first; !tick.After(last); tick = tick.Add(time.Minute) {
		if count[tick.Unix()] == 0 {
			return fmt.Errorf("the tick of %v is missing", tick)
		}
	}
	return nil
}
