package bubble

import (
	"context"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// compareWithSingle repeats the compared works of the plan on one partition of one node, and
// compares the figures. The cluster has stopped.
func (w *World) compareWithSingle(ctx context.Context) {
	p := w.plan.Only(func(w plan.Work) bool { return w.Kind == plan.Compared }, func(plan.Step) bool { return false })
	if len(p.Work) == 0 || w.plan.Nodes == 1 {
		return
	}
	single := newWorld(&work.Env{Plan: p.Single(), History: w.Env.History.Branch()}, w.dir, w.out, "single")
	w.Add(single.Run(ctx))
	measures := func(h *history.History) []*history.Event {
		return h.Events(func(e *history.Event) bool { return e.Op == history.Measure })
	}
	var report check.Report
	for _, line := range check.Compare(measures(single.Env.History), measures(w.Env.History), &report) {
		w.Note("%s", line)
	}
	for _, v := range report {
		w.Violate(v.Kind, "%s", v.Text)
	}
}
