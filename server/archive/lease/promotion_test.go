package lease

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"balsa/server/platform/store/storetest"
)

// All nodes of a cluster carry out its promotion, each with the time of its own clock. That time is
// in the name of the timeline's folder, so they must agree on one.
func TestNodesAgreeOnAPromotion(t *testing.T) {
	for name, delay := range map[string]time.Duration{"slow": landingTime / 2, "late": 2 * landingTime} {
		t.Run("the first token is "+name, func(t *testing.T) {
			inBothStores(t, func(w *world) {
				var delayed atomic.Bool
				w.memory.Intercept(func(op storetest.Op, name string) storetest.Fault {
					if op == storetest.Put && strings.Contains(name, "timeline") && !delayed.Swap(true) {
						time.Sleep(delay)
					}
					return storetest.Fault{}
				})
				var nodes sync.WaitGroup
				var claims [3]Claim
				var errs [3]error
				for i := range claims {
					opened, p := w.newNode("").opened, Promotion{Timeline: 2, ID: "x", Began: time.Now().UnixMilli()}
					nodes.Go(func() { claims[i], errs[i] = w.claim.Promote(w.Context(), opened, p) })
					time.Sleep(time.Millisecond)
				}
				nodes.Wait()
				stored, err := ReadClaim(w.Context(), w.newNode("").opened)
				w.must(err)
				for i, c := range claims {
					if errs[i] != nil || c != stored || c.Timeline() != 2 {
						w.Errorf("node %d has %v, and the store %v; error: %v", i, c, stored, errs[i])
					}
				}
			})
		})
	}
}
