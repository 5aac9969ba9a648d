package flow

import (
	"testing"
	"time"

	"balsa/protocol/rules/routing"
)

func TestRateIsThatOfTheLastCompleteSeconds(t *testing.T) {
	var m Meter
	for _, step := range []struct{ second, add, total, recent int64 }{
		{0, 3, 3, 0},
		{1, 0, 3, 3},
		{4, 7, 10, 3},
		{5, 1, 11, 10},
		{6, 0, 11, 8},
		{10, 2, 13, 1},
		{16, 0, 13, 0},
		{22, 4, 17, 0},
		{-60, 1, 18, 0}, // the clock was set back
		{-59, 0, 18, 1},
	} {
		now := time.Unix(1000+step.second, 0)
		if step.add > 0 {
			m.Add(now, step.add)
		}
		if got, want := m.Read(now), (routing.Count{Total: step.total, Recent: step.recent}); got != want {
			t.Errorf("at %d s: got %+v, want %+v", step.second, got, want)
		}
	}
}

func TestMarks(t *testing.T) {
	for k := Delivered; k <= GotNoAck; k++ {
		if member := Mark("detached-n@1.g", k); KindOf(member) != k || IsPoller(member) {
			t.Errorf("kind %d: %s has kind %d", k, member, KindOf(member))
		}
	}
}
