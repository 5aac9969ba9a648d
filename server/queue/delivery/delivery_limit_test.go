package delivery

import (
	"sync/atomic"
	"testing"

	"balsa/server/queue/share"
)

func TestLoweredDeliveryLimit(t *testing.T) {
	for _, name := range []string{"waiting", "ordered", "delayed", "new leader", "returned"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.reconfigure(func(c *GroupConfig) { c.Policy.Ordered = name == "ordered" || name == "delayed" })
			f.keyed("a")
			f.acquire("m", 1)
			f.must(f.acknowledge("m", share.Release, 0, 0, false).Wait(t.Context()))
			f.want("before the change", f.acquire("m", 1), "0/2")
			if name != "returned" {
				release := AcknowledgeArgs{Group: group, Member: "m"}
				release.Acks = []share.Ack{{Types: []share.AckType{share.Release}}}
				if name == "delayed" {
					release.Delay = maxLock
				}
				d, err := f.engine.Acknowledge(release)
				f.must(err)
				f.must(d.Wait(t.Context()))
			}
			f.keyed("a")
			if name == "new leader" {
				f.failover()
			}
			f.reconfigure(func(c *GroupConfig) { c.Policy.DeliveryLimit = 1 })
			if name == "returned" {
				f.must(f.acknowledge("m", share.Return, 0, 0, false).Wait(t.Context()))
			}
			f.want("after the change", f.acquire("m", 9), "1/1")
		})
	}
}

// A node that starts replays the metadata, and may see a limit that was raised long ago.
func TestOldDeliveryLimitGivesNothingUp(t *testing.T) {
	f := newFixture(t)
	f.keyed("a")
	f.acquire("m", 1)
	f.must(f.acknowledge("m", share.Release, 0, 0, false).Wait(t.Context()))
	var caughtUp atomic.Bool
	f.engine.mu.Lock()
	f.engine.CaughtUp = caughtUp.Load
	f.engine.mu.Unlock()
	f.failover()
	f.reconfigure(func(c *GroupConfig) { c.Policy.DeliveryLimit = 1 })
	f.engine.Tick()
	f.reconfigure(func(c *GroupConfig) { c.Policy.DeliveryLimit = 5 })
	caughtUp.Store(true)
	f.want("after the start", f.acquire("m", 9), "0/2")
}
