package main

import (
	"slices"
	"testing"
	"time"
)

func TestAMessageThatNeverCameWaitsUntilTheEnd(t *testing.T) {
	idle := &phase{name: "idle", begin: time.Unix(1, 0), end: time.Unix(2, 0)}
	busy := &phase{name: "busy", begin: time.Unix(2, 0), end: time.Unix(3, 0)}
	fillPhases([]*phase{idle, busy}, "sent 5\nsent 1000000\nsent 2000000\n",
		"a banner\ngot 1000000 1010000\ngot 0 2500000\ngot 1000000 2600000\ngot 2000000 20", time.Unix(4, 0))
	for ph, want := range map[*phase][]string{
		idle: {"idle, 1 s", "1", "10", "1.00", "10", "1.00", "0 / 0", "0", "0"},
		busy: {"busy, 1 s", "1", "> 2,000", "> 200.0", "> 2,000", "> 200.0", "1 / 1", "1", "1"},
	} {
		if got := ph.cells(idle); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
