package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/test/sim/internal/plan"
)

// summary adds up runs.
type summary struct {
	runs, failures int
	seeds          map[uint64]bool
	covered        map[string]int
	simulated, cpu time.Duration
}

func (s *summary) add(r *run) {
	if s.runs++; r.failed() {
		s.failures++
	}
	s.simulated, s.cpu = s.simulated+r.Duration, s.cpu+r.cpu
	if s.covered == nil {
		s.covered, s.seeds = map[string]int{}, map[uint64]bool{}
	}
	s.seeds[r.plan.Seed] = true
	for what, n := range r.Covered {
		s.covered[what] += n
	}
}

// enoughRuns is a number of seeds that must cover everything.
const enoughRuns = 300

// uncovered returns the faults that never fired, the operations that never succeeded, the
// moments at which no step was taken, and the goals that were never reached.
func (s *summary) uncovered() (missing []string) {
	faults := slices.Concat(plan.Faults(), plan.StoreFaults(), plan.StoreLosses())
	missing = append(missing, "recovery: metadata", "rollback: noticed", "rollback: of all nodes in turn")
	for _, k := range append(faults, plan.StoryFaults()...) {
		missing = append(missing, "fault: "+string(k))
	}
	for _, k := range append(plan.Operations(), plan.PauseQueue) {
		missing = append(missing, "operation: "+string(k))
	}
	for _, m := range plan.Moments() {
		missing = append(missing, "step at: "+string(m))
	}
	for _, what := range plan.ArchiveGoals() {
		missing = append(missing, "archive: "+string(what))
	}
	for _, what := range plan.QueueGoals() {
		missing = append(missing, "queue: "+string(what))
	}
	return slices.DeleteFunc(missing, func(what string) bool { return s.covered[what] > 0 })
}

func (s *summary) print(took time.Duration) {
	fmt.Println("\nCovered:")
	for _, what := range slices.Sorted(maps.Keys(s.covered)) {
		fmt.Printf("%9d  %s\n", s.covered[what], what)
	}
	fmt.Printf("%d runs in %v, %d with a violation\n", s.runs, took.Round(time.Second), s.failures)
	if s.cpu > 0 {
		fmt.Printf("%.0f simulated minutes, %.2f s of processor time for each\n", s.simulated.Minutes(), s.cpu.Seconds()/s.simulated.Minutes())
	}
}
