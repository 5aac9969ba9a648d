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
	planned        []string                   // the steps of scenarios, as entries of covered
	outages        map[string][]time.Duration // by scenario and fault
}

func (s *summary) add(r *run) {
	if s.runs++; r.failed() {
		s.failures++
	}
	s.simulated, s.cpu = s.simulated+r.Duration, s.cpu+r.cpu
	if s.covered == nil {
		s.covered, s.seeds = map[string]int{}, map[uint64]bool{}
		s.outages = map[string][]time.Duration{}
	}
	s.seeds[r.plan.Seed] = true
	for what, n := range r.Covered {
		s.covered[what] += n
	}
	for _, o := range r.Outages {
		name := fmt.Sprintf("%s: %s", r.plan.Scenario, o.Fault)
		s.outages[name] = append(s.outages[name], o.Lasted)
	}
	for _, step := range r.plan.Steps {
		if step.Round > 0 && step.Kind.IsFault() {
			s.planned = append(s.planned, "fault: "+step.KindAndTarget())
		} else if step.Round > 0 && step.Value != plan.Cancelled {
			s.planned = append(s.planned, "operation: "+string(step.Kind))
		}
	}
}

// enoughRuns is a number of seeds that must cover everything.
const enoughRuns = 300

// uncovered returns the goals, and the steps of scenarios, that no run has covered.
func (s *summary) uncovered(goals []string) []string {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(goals, s.planned))))
	return slices.DeleteFunc(all, func(what string) bool { return s.covered[what] > 0 })
}

// everything returns all faults, operations, moments and goals of the simulation.
func everything() (all []string) {
	faults := slices.Concat(plan.Faults(), plan.StoreFaults(), plan.StoreLosses())
	all = append(all, "recovery: metadata", "rollback: noticed", "rollback: of all nodes in turn")
	for _, k := range append(faults, plan.StoryFaults()...) {
		all = append(all, "fault: "+string(k))
	}
	for _, k := range append(plan.Operations(), plan.PauseQueue) {
		all = append(all, "operation: "+string(k))
	}
	for _, m := range plan.Moments() {
		all = append(all, "step at: "+string(m))
	}
	for _, what := range plan.ArchiveGoals() {
		all = append(all, "archive: "+string(what))
	}
	for _, what := range plan.QueueGoals() {
		all = append(all, "queue: "+string(what))
	}
	return all
}

func (s *summary) print(took time.Duration) {
	fmt.Println("\nCovered:")
	for _, what := range slices.Sorted(maps.Keys(s.covered)) {
		fmt.Printf("%9d  %s\n", s.covered[what], what)
	}
	if len(s.outages) > 0 {
		fmt.Println("\nTime from a fault until the clients make progress in all partitions (faults, median, longest):")
	}
	for _, name := range slices.Sorted(maps.Keys(s.outages)) {
		all := slices.Sorted(slices.Values(s.outages[name]))
		fmt.Printf("%9d %8.3f s %8.3f s  %s\n", len(all), all[len(all)/2].Seconds(), slices.Max(all).Seconds(), name)
	}
	fmt.Printf("%d runs in %v, %d with a violation\n", s.runs, took.Round(time.Second), s.failures)
	if s.cpu > 0 {
		fmt.Printf("%.0f simulated minutes, %.2f s of processor time for each\n", s.simulated.Minutes(), s.cpu.Seconds()/s.simulated.Minutes())
	}
}
