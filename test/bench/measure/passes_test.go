package measure

import (
	"strings"
	"testing"
)

func TestRotated(t *testing.T) {
	peers := []string{"a", "b", "c"}
	for pass, want := range []string{"abc", "bca", "cab", "abc"} {
		if got := strings.Join(Rotated(peers, pass), ""); got != want {
			t.Errorf("pass %d: got %s, want %s", pass, got, want)
		}
	}
	if got := Rotated[string](nil, 1); got != nil {
		t.Errorf("got %q without peers", got)
	}
}
