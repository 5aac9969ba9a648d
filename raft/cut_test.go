package raft

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
)

func TestACutIsThePositionAtItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(Host)
		g := &Group{state: &replicaState{store: new(entryStore), cut: cut{planned: &h.cutTime}}}
		apply := func(applied *atomic.Uint64) {
			g.state.cut.beforeApply(log.Index(applied.Load()))
			applied.Add(1)
			time.Sleep(time.Second)
		}
		for round := range 2 {
			h.PlanCut(time.Now().Add(2500 * time.Millisecond))
			for range 5 {
				apply(&g.state.store.applied)
			}
			if got := int(g.Cut()); got != 5*round+3 {
				t.Errorf("round %d: the cut is behind entry %d", round, got)
			}
		}
		if h.PlanCut(time.Now()); g.Cut() != 10 {
			t.Errorf("an idle group is cut behind entry %d", g.Cut())
		}
	})
}
