package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/test/sim/internal/plan"
)

// summary adds up runs.
type summary struct {
	runs, failures int
	covered        map[string]int
	simulated, cpu time.Duration
}

func (s *summary) add(r *run) {
	if s.runs++; r.failed() {
		s.failures++
	}
	s.simulated, s.cpu = s.simulated+r.Duration, s.cpu+r.cpu
	if s.covered == nil {
		s.covered = map[string]int{}
	}
	for what, n := range r.Covered {
		s.covered[what] += n
	}
}

// uncovered returns the faults that never fired, the operations that never succeeded, and the
// moments at which no step was taken.
func (s *summary) uncovered() (missing []string) {
	for _, k := range plan.Faults() {
		missing = append(missing, "fault: "+string(k))
	}
	for _, k := range plan.Operations() {
		missing = append(missing, "operation: "+string(k))
	}
	for _, m := range plan.Moments() {
		missing = append(missing, "step at: "+string(m))
	}
	return slices.DeleteFunc(missing, func(what string) bool { return s.covered[what] > 0 })
}

func (s *summary) print(took time.Duration) {
	fmt.Println("\nCovered:")
	for _, what := range slices.Sorted(maps.Keys(s.covered)) {
		fmt.Printf("%9d  %s\n", s.covered[what], what)
	}
	if missing := s.uncovered(); len(missing) > 0 && s.runs > 1 {
		fmt.Println("Not covered:", strings.Join(missing, "; "))
	}
	fmt.Printf("%d runs in %v, %d with a violation; %.0f simulated minutes, %.2f s of processor time for each\n",
		s.runs, took.Round(time.Second), s.failures, s.simulated.Minutes(), s.cpu.Seconds()/s.simulated.Minutes())
}
