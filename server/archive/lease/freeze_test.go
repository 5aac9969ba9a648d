package lease

import (
	"context"
	"testing"
	"time"
)

func TestAStartWithoutProofBeginsAFreeze(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*node)
		freezes   int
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
				for range 2 { // a restart neither ends the freeze nor begins another
					w.must(n.start())
					freezes := n.State().Freezes
					if len(freezes) != c.freezes || c.freezes > 0 &&
						(freezes[0].MovedFrom != c.movedFrom || freezes.Retention() != time.Hour) {
						w.Errorf("the freezes are %+v", freezes)
					}
					n.stop()
				}
			})
		})
	}
}

func TestTheFirstLeaseOfAUsedDirectoryBeginsAFreeze(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.newNode("that has had no lease")
		n.used = true
		if w.must(n.start()); len(n.State().Freezes) != 1 {
			w.Errorf("state %+v", n.State())
		}
	})
}

func TestANewNodeOfACopyGetsItsFreeze(t *testing.T) {
	inBothStores(t, func(w *world) {
		freezes := Freezes{{Until: time.Now().Add(time.Hour).UnixMilli()}}
		n := w.newNode("new")
		n.joining = true
		peers := map[int32]State{2: {Held: true, Freezes: freezes}}
		n.cluster.Peers = func(context.Context) map[int32]State { return peers }
		if w.must(n.start()); !n.State().Freezes.Keep(time.Now()) {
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
			freezes := n.State().Freezes.After(time.Now().UnixMilli())
			if freezes.Keep(unneeded) != (day < 3) || !freezes.Keep(time.Now()) ||
				freezes.Keep(unneeded.Add(-2*freezeSlack)) {
				w.Errorf("on day %d the freezes are %+v", day, freezes)
			}
			time.Sleep(24 * time.Hour)
		}
	})
}

func TestAPromotionEndsTheFreezes(t *testing.T) {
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
		if w.must(n.start()); len(n.State().Freezes) != 0 {
			w.Errorf("state %+v", n.State())
		}
	})
}
