package metadata

import (
	"slices"
	"testing"
)

func TestAppliedBetween(t *testing.T) {
	m := NewMachine()
	for v := uint64(1); v <= maxRecent; v++ {
		m.recent.add(100+v, v)
	}
	if nonces, complete := m.AppliedBetween(0, 2); !complete || !slices.Equal(nonces, []uint64{102, 101}) {
		t.Errorf("at the limit: %v, complete: %v", nonces, complete)
	}
	m.recent.add(0, maxRecent+1)
	for from, want := range map[uint64]bool{maxRecent/2 - 1: false, maxRecent / 2: true} {
		if nonces, complete := m.AppliedBetween(from, maxRecent); complete != want || len(nonces) != maxRecent/2 {
			t.Errorf("from %d: %d nonces, complete: %v", from, len(nonces), complete)
		}
	}
}
