package tier

import (
	"context"
	"fmt"
	"strings"
	"time"

	"balsa/server/platform/store"
)

// marker is an empty object that dates the evidence for a deletion. It outlasts leaders, so the
// grace time does not begin anew with each. It counts only in the timeline that wrote it.
//
// A full store may refuse even an empty object. The node with the evidence then keeps the date in
// memory, and deletes when the grace time has passed.
type marker struct {
	time     int64 // ms since 1970
	timeline int
}

// String returns the end of the marker's name.
func (m marker) String() string {
	if m.timeline <= 1 {
		return fmt.Sprint(m.time)
	}
	return fmt.Sprintf("%d-%d", m.time, m.timeline)
}

// parseMarker is the inverse of String.
func parseMarker(text string) (m marker, ok bool) {
	m.timeline = 1
	_, _ = fmt.Sscanf(text, "%d-%d", &m.time, &m.timeline) // the second number is optional
	return m, m.String() == text
}

// put writes the marker. prefix is the beginning of its name.
func (m marker) put(ctx context.Context, s store.Store, prefix string) error {
	return s.Put(ctx, prefix+m.String(), strings.NewReader(""), 0)
}

// grace returns the time from a marker to the deletion.
func (t *Tier) grace(ctx context.Context) (time.Duration, error) {
	keep, err := t.Keep(ctx)
	if keep == 0 {
		keep = t.DeleteDelay()
	}
	return keep, err
}

// deletable returns the time at which a grace time from since on ends. since is in ms since 1970.
func (t *Tier) deletable(since int64, grace time.Duration) time.Time {
	if end := time.UnixMilli(since).Add(grace); end.After(t.KeepUntil) {
		return end
	}
	return t.KeepUntil
}

// hasCome reports whether the time of a deletion has come. It checks the clock again, because that may
// have been set since the step began.
func (t *Tier) hasCome(due time.Time) bool {
	now := time.Now()
	return !now.Before(due) && t.ClockAgreed.Holds(now)
}

// isFrozen reports whether a freeze keeps an object that has not been needed since a time, in ms since
// 1970. An operator may end a freeze at any moment.
func (t *Tier) isFrozen(since int64) bool { return t.Freezes().Keep(time.UnixMilli(since)) }
