package main

import (
	"context"
	"slices"
	"time"

	"balsa/test/sim/internal/plan"
)

const (
	// shrinkTries is how often a shorter plan is run before it counts as harmless. The order of
	// goroutines differs from run to run, so a plan does not fail each time.
	shrinkTries = 4
	shrinkLimit = 2 * time.Minute
)

// shrink leaves out works and steps as long as the plan still fails in the same way. It returns
// the failed run of the shortest plan.
func (s *session) shrink(ctx context.Context, with runner, failed *run) *run {
	ctx, cancel := context.WithTimeout(ctx, shrinkLimit)
	defer cancel()
	stillFails := func(p plan.Plan) bool {
		for r := range s.runAll(ctx, with, repeat(&p, shrinkTries)) {
			if r.failsLike(failed) {
				failed = r
				return true
			}
		}
		return false
	}
	for i := len(failed.plan.Work) - 1; i >= 0 && len(failed.plan.Work) > 1; i-- {
		topic := failed.plan.Work[i].Topic
		stillFails(failed.plan.Only(func(w plan.Work) bool { return w.Topic != topic }, func(plan.Step) bool { return true }))
	}
	for size := (len(failed.plan.Steps) + 1) / 2; size > 0; size /= 2 {
		for end := len(failed.plan.Steps); end > 0; end -= size {
			p := *failed.plan
			p.Steps = slices.Delete(slices.Clone(p.Steps), max(0, end-size), end)
			stillFails(p)
		}
	}
	return failed
}

func (r *run) failsLike(other *run) bool {
	return r.failed() && r.Violations[0].Kind == other.Violations[0].Kind
}

// frequency returns how many of n further runs of a failed plan fail in the same way.
func (s *session) frequency(ctx context.Context, with runner, failed *run, n int) (failures int) {
	for r := range s.runAll(ctx, with, repeat(failed.plan, n)) {
		if r.failsLike(failed) {
			failures++
		}
	}
	return failures
}
