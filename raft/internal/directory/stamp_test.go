package directory

import "testing"

func TestStampCoversOnlyItsOwnPast(t *testing.T) {
	wrote := func(s stamp, times uint64) stamp { s.count += times; return s }
	image := wrote(stamp{}.restarted(1, 100), 5)
	later := wrote(image, 1)
	restarting := image
	for run := range uint64(50) {
		restarting = restarting.restarted(1, 200+run)
	}
	veteran := later
	for run := range uint64(2 * len(pastRuns{})) {
		veteran = wrote(veteran.restarted(1, 300+run), 1)
	}
	for name, c := range map[string]struct {
		own, remembered stamp
		want            bool
	}{
		"unchanged":                   {image, image, true},
		"has written":                 {later, image, true},
		"has restarted":               {later.restarted(1, 101), later, true},
		"has restarted twice":         {wrote(later.restarted(1, 101), 1).restarted(1, 102), image, true},
		"empty disk":                  {wrote(stamp{}.restarted(3, 101), 99), image, false},
		"image with its memory":       {image, later, false},
		"image":                       {image.restarted(1, 101), later, false},
		"image that keeps restarting": {restarting, later, false},
		"image that has written more": {wrote(image.restarted(1, 101), 99), later, false},
		"second start of one image":   {image.restarted(1, 102), image.restarted(1, 101), false},
		"image that then restarts":    {wrote(image.restarted(1, 101), 99).restarted(1, 102), later, false},
		"after a refused image":       {later.restarted(1, 102), image.restarted(1, 101), true},
		"has restarted very often":    {veteran, later, true},
	} {
		if got := c.own.covers(c.remembered); got != c.want {
			t.Errorf("%s: %+v covers %+v: %t", name, c.own, c.remembered, got)
		}
	}
}
