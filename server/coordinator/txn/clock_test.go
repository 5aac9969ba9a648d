package txn

import (
	"testing"
	"time"
)

func TestTimeoutAfterTheClockWasSetBack(t *testing.T) {
	h, _ := begun(t)
	h.now = h.now.Add(-time.Hour)
	h.failover(0)
	h.advance(time.Minute)
	if h.status("tx") != "PrepareAbort" {
		t.Errorf("status %s after the timeout", h.status("tx"))
	}
}

// The host compares the deadline with those of groups and sleeps until the first. That goes wrong
// after a change of the system clock, unless all have a reading of the monotonic clock.
func TestTimeoutIsMonotonic(t *testing.T) {
	h, _ := begun(t)
	h.now = time.Now()
	h.lead()
	if at := h.leader.NextDeadline(); at == at.Round(0) { // == sees the monotonic reading
		t.Errorf("the deadline %v is a wall time", at)
	}
}

func TestTimeoutAfterTheClockWasSetForward(t *testing.T) {
	for step, want := range map[time.Duration]string{59 * time.Second: "Ongoing", time.Minute: "PrepareAbort"} {
		h, _ := begun(t)
		h.state.transactions["tx"].StartTime -= step.Milliseconds() // the timer knows nothing of the step
		h.leader.expireByDate(h.now)
		h.advance(0)
		if got := h.status("tx"); got != want {
			t.Errorf("status %s after a step of %v, want %s", got, step, want)
		}
	}
}

func TestDisputedClockEndsNothingEarly(t *testing.T) {
	h, _ := begun(t)
	h.initProducer("idle", noProducer)
	agreed := false
	h.leader.env.ClockAgreed = func(time.Time) bool { return agreed }
	h.state.transactions["tx"].StartTime -= time.Hour.Milliseconds()
	h.leader.expireByDate(h.now)
	if h.advance(0); h.status("tx") != "Ongoing" {
		t.Errorf("the transaction is %s", h.status("tx"))
	}
	if h.advance(h.config.IDExpiration + h.config.IDExpirationCheck); h.status("idle") == "none" {
		t.Error("the id has expired")
	}
	agreed = true
	if h.advance(h.config.IDExpirationCheck); h.status("idle") != "none" {
		t.Error("the id stays although the clock is agreed")
	}
}
