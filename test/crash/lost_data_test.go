//go:build crash

package crash

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/test/harness"
)

// TestLostData deletes all data of one node after the other under load and lets the node join
// again. In every other round another node is killed while the first is being rebuilt. The records
// that only these two nodes had must not be lost.
func TestLostData(t *testing.T) {
	s := newSuite(t, *nodes, nil)
	s.startLoad()
	// A broker may die during a client's very first request. By default franz-go would then give
	// up, because it suspects that the broker wants SASL.
	for s.load.Acknowledged() < int64(*rate) {
		time.Sleep(10 * time.Millisecond)
	}
	// The load goes on while a node copies everything, so each round is longer than the one before.
	const mostRounds = 12
	for round := range min(*rounds, mostRounds) {
		victim, _ := s.victim()
		s.Must(victim.Kill())
		s.Must(os.RemoveAll(victim.DataDir))
		if !slices.Contains(victim.Argv, "--join") {
			victim.Argv = append(victim.Argv, "--join", s.otherSeeds(victim))
		}
		s.Must(victim.Process.Start())
		if round%2 == 1 {
			s.pause(2 * time.Second)
			other := s.Cluster.Nodes[int(victim.ID)%len(s.Cluster.Nodes)]
			s.Must(other.Kill())
			s.pause(time.Second)
			s.Must(other.Process.Start())
		}
		s.Must(s.Cluster.WaitServing(s.Within(timeout)))
		s.flowing()
		took := s.awaitInSync()
		s.awaitVoters("all nodes vote", func(voters []int32) bool { return len(voters) == len(s.Cluster.Nodes) })
		t.Logf("round %d: %s lost its data; in sync again %v after all served", round, victim.Name, took.Round(10*time.Millisecond))
	}
	s.finish()
}

// otherSeeds returns the peer addresses of the other nodes.
func (s *suite) otherSeeds(n *harness.Node) string {
	seeds := strings.Split(s.Cluster.Seeds(), ",")
	return strings.Join(slices.Delete(seeds, int(n.ID)-1, int(n.ID)), ",")
}

// awaitVoters waits until the metadata has the expected voters.
func (s *suite) awaitVoters(what string, are func(voters []int32) bool) {
	s.Helper()
	s.Eventually(what, timeout, func(ctx context.Context) error {
		voters, err := harness.MetadataVoters(ctx, s.Client)
		if err == nil && !are(voters) {
			err = fmt.Errorf("%v vote on the metadata", voters)
		}
		return err
	})
}
