package controller

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/raft"
)

// TestTokens: a token belongs to the client that asked another node for it, and it disappears when
// it has expired by an agreed clock.
func TestTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 2)
		tokens := func() int { return len(f.node(2).Machine.Image().Tokens) }
		create := func(through raft.NodeID, lifetime time.Duration) {
			t.Helper()
			req := kmsg.NewPtrCreateDelegationTokenRequest()
			req.Version, req.MaxLifetimeMillis = 3, lifetime.Milliseconds()
			resp, err := f.node(through).Do(t.Context(), acl.User("alice"), req)
			if err != nil {
				t.Fatal(err)
			}
			if r := resp.(*kmsg.CreateDelegationTokenResponse); r.ErrorCode != 0 || r.PrincipalName != "alice" || len(r.HMAC) != 64 {
				t.Fatalf("%+v", r)
			}
		}
		create(1, time.Minute)
		create(2, 3*time.Hour)
		var disputed atomic.Bool
		for id := range raft.NodeID(2) {
			f.node(id + 1).ClockAgreed = func(time.Time) bool { return !disputed.Load() }
		}
		stop := f.run(t.Context())
		defer stop()
		for _, step := range []struct {
			after    time.Duration
			left     int
			disputed bool
		}{
			{59 * time.Minute, 2, false}, {2 * time.Minute, 1, false}, {3 * time.Hour, 1, true}, {time.Hour, 0, false},
		} {
			disputed.Store(step.disputed)
			time.Sleep(step.after)
			synctest.Wait()
			if got := tokens(); got != step.left {
				t.Errorf("%v later: %d tokens, want %d", step.after, got, step.left)
			}
		}
	})
}
