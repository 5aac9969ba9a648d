package lease

import (
	"context"
	"testing"
	"time"
)

func TestAStartWithoutProofBeginsAHold(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*node)
		holds     int
		movedFrom string
	}{
		"the same directory":      {func(*node) {}, 0, ""},
		"a new container":         {func(n *node) { n.name, n.boot = "orig", "inal" }, 0, ""},
		"a reboot or a cloned VM": {func(n *node) { n.boot += "+" }, 1, ""},
		"another host":            {func(n *node) { n.name = "test" }, 1, "original"},
		"a lost lease":            {func(n *node) { n.w.memory.Lose(Name(1)) }, 1, ""},
		"a new pod in a running cluster": {func(n *node) {
			n.name = "pod"
			n.cluster.Peers = func(context.Context) map[int32]State { return map[int32]State{2: {Held: true}} }
		}, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inBothStores(t, func(w *world) {
				n := w.running()
				n.stop()
				c.change(n)
				n.cluster.Retention = time.Hour
				for range 2 { // a restart neither ends the hold nor begins another
					w.must(n.start())
					holds := n.State().Holds
					if len(holds) != c.holds || c.holds > 0 &&
						(holds[0].MovedFrom != c.movedFrom || holds.Retention() != time.Hour) {
						w.Errorf("the holds are %+v", holds)
					}
					n.stop()
				}
			})
		})
	}
}

func TestTheFirstLeaseOfAUsedDirectoryBeginsAHold(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.newNode("of a release without leases")
		n.used = true
		if w.must(n.start()); len(n.State().Holds) != 1 {
			w.Errorf("state %+v", n.State())
		}
	})
}

func TestANewNodeOfACopyGetsItsHold(t *testing.T) {
	inBothStores(t, func(w *world) {
		holds := Holds{{Until: time.Now().Add(time.Hour).UnixMilli()}}
		n := w.newNode("new")
		n.joining = true
		peers := map[int32]State{2: {Held: true, Holds: holds}}
		n.cluster.Peers = func(context.Context) map[int32]State { return peers }
		if w.must(n.start()); !n.State().Holds.Keep(time.Now()) {
			w.Errorf("state %+v", n.State())
		}
	})
}

func TestDailyRebootsKeepNoObjectForEver(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		var unneeded time.Time
		for day := range 6 {
			n.stop()
			n.boot += "+"
			if w.must(n.start()); day == 0 {
				unneeded = time.Now()
			}
			holds := n.State().Holds.After(time.Now().UnixMilli())
			if holds.Keep(unneeded) != (day < 3) || !holds.Keep(time.Now()) || holds.Keep(unneeded.Add(-2*holdSlack)) {
				w.Errorf("on day %d the holds are %+v", day, holds)
			}
			time.Sleep(24 * time.Hour)
		}
	})
}

func TestAPromotionEndsTheHolds(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.stop()
		n.boot += "+"
		w.must(n.start())
		n.stop()
		var err error
		w.claim, err = w.claim.Promote(w.Context(), n.opened, Promotion{Timeline: 2, ID: "x"})
		w.must(err)
		n.cluster.Promotion = "x"
		if w.must(n.start()); len(n.State().Holds) != 0 {
			w.Errorf("state %+v", n.State())
		}
	})
}
