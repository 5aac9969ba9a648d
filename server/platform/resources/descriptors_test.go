package resources

import (
	"math"
	"testing"
)

func TestDivideDescriptors(t *testing.T) {
	for limit, want := range map[uint64]Descriptors{
		16:             {16, 16, 16}, // not enough, but the broker tries to run
		256:            {112, 112, 16},
		1024:           {448, 448, 64},
		1 << 20:        {523776, 523776, 512},
		math.MaxUint64: {(math.MaxInt32 - 1024) / 2, (math.MaxInt32 - 1024) / 2, 512},
	} {
		if got := DivideDescriptors(limit); got != want {
			t.Errorf("%d: %+v, want %+v", limit, got, want)
		}
	}
}
