package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
)

func TestCasesSayWhatTheyAreAbout(t *testing.T) {
	cases, err := (&session{root: "../.."}).cases()
	if err != nil {
		t.Fatal(err)
	}
	for p := range cases {
		if p.About == "" || len(p.Work) == 0 {
			t.Errorf("the case of seed %d lacks About or Work", p.Seed)
		}
	}
}

func TestShrinkKeepsTheStepsThatFailTogether(t *testing.T) {
	p := plan.Plan{Work: []plan.Work{{Topic: "a"}, {Topic: "b"}, {Topic: "c"}}}
	for i := range uint64(9) {
		p.Steps = append(p.Steps, plan.Step{Seed: i, Topic: "b"})
	}
	// Only every second order fails, and the plan without step 0 fails in another way.
	needsTwoSteps := func(_ context.Context, dir director.Dir) (time.Duration, string) {
		p, _ := dir.ReadPlan()
		has := func(seed uint64) bool {
			return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Seed == seed })
		}
		var result director.Result
		if has(2) && has(7) && p.Order%2 == 1 && slices.ContainsFunc(p.Work, func(w plan.Work) bool { return w.Topic == "b" }) {
			result.Violations = check.Report{{Kind: check.Lost}}
		} else if !has(0) {
			result.Violations = check.Report{{Kind: check.Stuck}}
		}
		dir.WriteResult(result, history.New())
		return 0, ""
	}
	s := &session{scratch: t.TempDir(), parallel: 2}
	p.Order = 1
	short := s.shrink(t.Context(), needsTwoSteps, s.runPlan(t.Context(), needsTwoSteps, &p))
	if got := short.plan; len(got.Work) != 1 || len(got.Steps) != 2 {
		t.Errorf("got %v", got)
	}
	if n := s.frequency(t.Context(), needsTwoSteps, short, 10); n != 5 {
		t.Errorf("fails in %d of 10 runs, want 5", n)
	}
}
