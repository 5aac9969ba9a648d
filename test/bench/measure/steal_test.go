package measure

import "testing"

func TestSteal(t *testing.T) {
	before := parseTicks("cpu  100 0 100 100 0 0 0 100 7 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n")
	for stat, want := range map[string]float64{
		"cpu  130 5 110 120 4 3 3 125 7 0\n":  0.25,
		"cpu  175 0 100 100 0 0 0 125 82 0\n": 0.25, // the user time includes the guests
		"cpu  200 0 100 100 0 0 0 100 7 0\n":  0,
		"cpu  100 0 100 100 0 0 0 100 7 0\n":  0, // no tick has passed
		"cpu  900 0 100 100 0 0 0 99 7 0\n":   0,
		"cpu  900 0 100 100 0 0 0\n":          0,
		"cpu  900 0 100 x 0 0 0 200 0 0\n":    0,
		"":                                    0,
	} {
		if got := parseTicks(stat).StealSince(before); got != want {
			t.Errorf("%q: got %v, want %v", stat, got, want)
		}
	}
}
