package delivery

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"balsa/server/queue/share"
)

// A message is as old as the time since it became due.
func TestDueSince(t *testing.T) {
	f := newFixture(t)
	begun, delay := f.clock(), time.Hour
	f.engine.Delay = func() time.Duration { return delay }
	want := func(what string, after time.Duration) {
		t.Helper()
		if since, ok := f.engine.DueSince(group); ok != (after >= 0) || ok && since.Sub(begun) != after {
			t.Errorf("%s: due after %v (%v), want %v", what, since.Sub(begun), ok, after)
		}
	}
	f.produce("a")
	want("delayed and unread", -1)
	f.acquire("m", 1)
	want("delayed", -1)
	f.advance(90 * time.Minute)
	want("due", time.Hour)
	f.want("received", f.acquire("m", 1), "0/1")
	want("in flight", time.Hour)
	_, err := f.engine.Acknowledge(AcknowledgeArgs{Group: group, Member: "m", Delay: time.Hour, Acks: []share.Ack{{Types: []share.AckType{share.Release}}}})
	f.must(err)
	want("waiting for its retry", -1)
	delay = 0
	f.produce("b")
	want("behind a delayed one", 90*time.Minute)
}

func TestLimitInFlightIsLoggedOnce(t *testing.T) {
	f := newFixture(t)
	var logged bytes.Buffer
	f.engine.Logger, f.config.Policy.MaxLocks = slog.New(slog.NewTextHandler(&logged, nil)), 1
	f.produce("a", "b")
	f.want("first", f.acquire("m", 9), "0/1")
	f.want("second", f.acquire("m", 9))
	f.want("third", f.acquire("m", 9))
	if n := strings.Count(logged.String(), "share.partition.max.record.locks"); n != 1 {
		t.Errorf("%d warnings: %s", n, &logged)
	}
}
