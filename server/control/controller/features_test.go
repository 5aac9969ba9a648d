package controller

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
)

// lowerLevels gives the cluster the features of one that nobody has ever upgraded.
func (f *fakeCluster) lowerLevels() {
	for _, n := range f.nodes {
		img := *n.Machine.Image()
		img.Features = map[string]int16{"queue.version": 2}
		if err := n.Machine.Restore(img.Snapshot()); err != nil {
			f.t.Fatal(err)
		}
	}
}

// A controller of the last release raises nothing by itself, and refuses while a node is down.
func TestEveryNodeAsksForTheFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 3)
		f.lowerLevels()
		var refuses atomic.Bool
		refuses.Store(true)
		f.onPropose = func(raft.NodeID) (err error, commit bool) {
			if refuses.Load() {
				return raft.ErrNotLeader, false
			}
			return nil, true
		}
		go f.node(2).Run(t.Context())
		if <-f.node(2).Upgraded(); f.node(2).Machine.Image().MissingFloor() == nil {
			t.Fatal("the levels have risen: the test proves nothing")
		}
		refuses.Store(false)
		time.Sleep(2 * upgradeInterval)
		if missing := f.node(2).Machine.Image().MissingFloor(); missing != nil {
			t.Errorf("the cluster lacks %v", missing)
		}
	})
}

// A cluster with low levels gets the floor although a node hangs, and the level of this release when
// the last node agrees.
func TestLevelsRiseByThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 3)
		f.lowerLevels()
		want := func(when string, level int16) {
			t.Helper()
			stop := f.run(t.Context())
			time.Sleep(2 * upgradeInterval)
			stop()
			img := f.node(1).Machine.Image()
			if img.MissingFloor() != nil || img.Feature(metadata.FeatureRelease) != level {
				t.Errorf("%s: the features are %v", when, img.Features)
			}
		}
		f.old[3] = true
		want("beside a node of the last release", 0)
		f.old[3], f.hung[2] = false, true
		want("while a node hangs", 0)
		f.hung[2], f.node(3).Decider.Config.HoldUpgrade = false, true
		want("while a node holds the upgrade back", 0)
		f.node(3).Decider.Config.HoldUpgrade = false
		want("in the end", metadata.ReleaseLevel)
	})
}
