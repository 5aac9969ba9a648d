package raft

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHeldUp(t *testing.T) {
	for name, c := range map[string]struct {
		pauses []int  // before each tick, in ms
		judged string // for each tick: + if it may judge
	}{
		"on time":          {[]int{100, 100, 100}, "+++"},
		"a little late":    {[]int{100, 600, 100}, "+++"},
		"late once":        {[]int{100, 601, 500, 500, 100}, "+---+"},
		"late again":       {[]int{100, 5000, 600, 600, 600, 5000}, "+--++-"},
		"always late":      {[]int{700, 700, 700, 700}, "+--+"},
		"always very late": {[]int{3000, 3000, 3000, 3000, 3000}, "+-+-+"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var h pauseDetector
			judged := ""
			for _, pause := range c.pauses {
				time.Sleep(time.Duration(pause) * time.Millisecond)
				judged += map[bool]string{true: "+", false: "-"}[h.observe(beatInterval, Timing{}.withDefaults())]
			}
			if judged != c.judged {
				t.Errorf("%s: %s, want %s", name, judged, c.judged)
			}
		})
	}
}
