package bounds

import "testing"

func TestLimitsAtANodeFitItsMemory(t *testing.T) {
	small, large := New(Config{Memory: 400 * mib}), New(Config{Memory: 64 << 30})
	for k := range Kinds() {
		row := k.Bound()
		if large.Limit(k) != row.All || row.Scope != atNode && small.Limit(k) != row.All {
			t.Errorf("%s: %d and %d, want %d", k, small.Limit(k), large.Limit(k), row.All)
		}
		if row.Scope == atNode && small.Limit(k)*max(itemBytes[k], 1) > 100*mib {
			t.Errorf("%s: %d on a small node", k, small.Limit(k))
		}
	}
	if doubled := New(Config{Memory: 400 * mib, Percent: 200}); doubled.Limit(Indexes) != 2*small.Limit(Indexes) {
		t.Errorf("limits-percent gives %d", doubled.Limit(Indexes))
	}
}
