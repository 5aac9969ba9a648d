package share

import (
	"slices"
	"testing"
)

// Times come back exactly, at both limits of packedWide and in both directions.
func TestPackDistantTimes(t *testing.T) {
	const base = 1 << 41
	for distance, size := range map[int64]int{
		minWide - 1: 5, minWide: 5, minWide + 31: 5, maxWide - 1: 5, maxWide: 7,
	} {
		for _, until := range []int64{base + distance, base - distance} {
			runs := []Run{{Until: base}, {First: 1, Last: 1, Until: until}}
			c := pack(runs)
			if got := c.appendRuns(nil); !slices.Equal(got, runs) || c.due != min(base, until) {
				t.Errorf("%+v is unpacked as %+v, due at %d", runs, got, c.due)
			}
			if got := len(c.packed) - len(pack(runs[:1]).packed); got != size {
				t.Errorf("a distance of %d takes %d bytes, want %d", until-base, got, size)
			}
		}
	}
	others := []Run{
		{Until: base},
		{First: 1, Last: 2, Until: base + minWide},
		{First: 3, Last: 3, Until: base, DeliveryCount: 1},
		{First: 4, Last: 4, Until: base + minWide, State: Acquired, Member: "m"},
	}
	if got := pack(others).appendRuns(nil); !slices.Equal(got, others) {
		t.Errorf("%+v is unpacked as %+v", others, got)
	}
}
