package history

import (
	"bytes"
	"slices"
	"testing"
)

func TestEachDamageOfAValueShows(t *testing.T) {
	value := Value("producer1.7-12", 50)
	if id := IDOf(value); id != "producer1.7-12" {
		t.Fatalf("got %q", id)
	}
	for i := range value {
		damaged := bytes.Clone(value)
		damaged[i] ^= 1
		if IDOf(damaged) != Changed || IDOf(value[:i]) != Changed {
			t.Errorf("a change or a cut at byte %d does not show", i)
		}
	}
}

func TestIDsIn(t *testing.T) {
	a, b := Value("a", 10), Value("b", 0)
	if got := slices.Collect(IDsIn(slices.Concat(a[2:], []byte("header"), b))); !slices.Equal(got, []string{"a", "b", "b"}) {
		t.Errorf("got %v", got)
	}
}
