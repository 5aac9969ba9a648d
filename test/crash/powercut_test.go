//go:build crash

package crash

import (
	"testing"
	"time"

	"balsa/test/harness"
	"balsa/test/internal/distance"
	"balsa/test/internal/lossy"
)

// TestPowerCutAll cuts the power of all nodes at once under load. Changes that were not fsynced are
// lost, except for pages that the kernel happened to write back.
func TestPowerCutAll(t *testing.T) {
	powerCuts(t, 0, func(s *suite) []*harness.Node { return s.Cluster.Nodes })
}

// TestPowerCutOne cuts the power of one node.
func TestPowerCutOne(t *testing.T) {
	powerCuts(t, 0, func(s *suite) []*harness.Node {
		victim, _ := s.victim()
		return []*harness.Node{victim}
	})
}

// TestPowerCutAtDistance cuts the power of one or more nodes, while each partition has several appends
// in flight.
func TestPowerCutAtDistance(t *testing.T) {
	powerCuts(t, 50*time.Millisecond, func(s *suite) (victims []*harness.Node) {
		all := s.Cluster.Nodes
		for _, i := range s.Rand.Perm(len(all))[:1+s.Rand.IntN(len(all))] {
			victims = append(victims, all[i])
		}
		return victims
	})
}

func powerCuts(t *testing.T, roundTrip time.Duration, choose func(*suite) []*harness.Node) {
	disks := lossy.Disks{}
	s := newSuite(t, *nodes, func(o *harness.Options) {
		disks.Under(t)(o)
		if roundTrip > 0 {
			network := distance.New()
			t.Cleanup(network.Close)
			network.Set(distance.Layout{RoundTrip: roundTrip})
			o.Prepare = network.Separate
		}
	})
	s.startLoad()
	var total lossy.Loss
	for range *rounds {
		s.pause(2 * time.Second)
		s.cutPower(disks, choose(s), &total)
		s.flowing()
	}
	t.Logf("%d power cuts; of what was not synced: %+v", *rounds, total)
	if total.PagesLost == 0 {
		t.Error("no unsynced page was lost: the test proves nothing")
	}
	s.finish()
	s.Must(s.Cluster.Close()) // the nodes must end before their disks
}

// cutPower cuts the power of some nodes, starts them again, and adds the losses of their disks to
// total.
func (s *suite) cutPower(disks lossy.Disks, victims []*harness.Node, total *lossy.Loss) {
	s.Helper()
	s.Must(disks.CutPower(victims, s.Rand, total))
	s.Must(s.Cluster.Restore(s.Within(timeout), victims...))
}
