//go:build crash

package crash

import (
	"testing"
	"time"

	"balsa/test/internal/lossy"
)

// ledWithin limits the time until every partition accepts writes after the disks have recovered.
const ledWithin = 20 * time.Second

// TestDisks lets the disks of two nodes stall or fail, one after the other, again and again.
// Afterwards every partition must soon have a leader without a restart of any node. In the end the
// power fails, because the page caches still have data that failed fsyncs did not write.
func TestDisks(t *testing.T) {
	disks := lossy.Disks{}
	s := newSuite(t, *nodes, disks.Under(t))
	s.startLoad()
	var outages []time.Duration
	for round := range *rounds {
		first := s.Rand.IntN(len(s.Cluster.Nodes))
		for k := range 2 {
			n := s.Cluster.Nodes[(first+k)%len(s.Cluster.Nodes)]
			trouble := []string{"stall", "fail"}[(round+s.Rand.IntN(2)*k)%2]
			s.Must(disks[n.ID].Ail(trouble))
			lasts := time.Second/2 + s.Random(5*time.Second)
			t.Logf("round %d, %s: %s for %v", round, n.Name, trouble, lasts.Round(time.Millisecond))
			time.Sleep(lasts)
			s.Must(disks[n.ID].Ail("heal"))
		}
		lasted, err := s.load.Wait(s.Within(ledWithin), s.load.Fault())
		if err != nil {
			t.Fatalf("round %d, all disks are well: %v", round, err)
		}
		outages = append(outages, lasted...)
		for _, n := range s.Cluster.Nodes {
			if !n.Running() {
				t.Fatalf("round %d: %s ended", round, n.Name)
			}
		}
	}
	s.logOutages("after the second disk was well again", outages)
	s.cutPower(disks, s.Cluster.Nodes, &lossy.Loss{})
	s.flowing()
	s.finish()
	s.Must(s.Cluster.Close()) // the nodes must end before their disks
}
