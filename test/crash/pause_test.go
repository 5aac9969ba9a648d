//go:build crash

package crash

import (
	"syscall"
	"testing"
	"time"
)

// TestPause stops one node with SIGSTOP for up to eight seconds, long enough for new leaders to be
// elected. When it goes on, it must notice that it no longer leads. Every third time it is killed
// instead.
func TestPause(t *testing.T) {
	s := newSuite(t, *nodes, nil)
	s.startLoad()
	var outages []time.Duration
	for round := range *rounds {
		s.pause(time.Second)
		victim, _ := s.victim()
		outage := s.load.Fault()
		s.Must(victim.Pause())
		s.pause(8 * time.Second)
		if round%3 == 2 {
			s.Must(victim.Kill())
			s.Must(victim.Process.Start())
		} else {
			s.Must(victim.Signal(syscall.SIGCONT))
		}
		lasted, err := s.load.Wait(s.Within(timeout), outage)
		if err != nil {
			t.Fatalf("round %d, %s stopped: %v", round, victim.Name, err)
		}
		outages = append(outages, lasted...)
		s.Must(s.Cluster.WaitServing(s.Within(timeout)))
	}
	s.logOutages("one node stopped", outages)
	s.finish()
}
