package throttle

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestGates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gates[string]
		enter := func(user string, admitted bool) (leave func()) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			leave, err := g.Enter(ctx, user, 2)
			if (err == nil) != admitted {
				t.Fatalf("%s: %v", user, err)
			}
			return leave
		}
		first, second := enter("a", true), enter("a", true)
		enter("a", false)
		enter("b", true)()
		time.AfterFunc(time.Minute, first)
		enter("a", true)()
		if second(); len(g.gates) != 0 {
			t.Errorf("gates are left: %v", g.gates)
		}
	})
}
