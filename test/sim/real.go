package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/internal/lossy"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/processes"
)

// realPlans returns count plans from the seed first on, reduced to their streams or their queues,
// and to the steps that real processes can take. Plans without a fault are left out, because a busy
// machine is a fault, too.
func realPlans(which string, first uint64, count int) (iter.Seq[*plan.Plan], error) {
	if which != "streams" && which != "queues" {
		return nil, fmt.Errorf("-real %s: must be streams or queues", which)
	}
	wanted := func(w plan.Work) bool {
		isQueue := slices.Contains([]plan.WorkKind{plan.Queue, plan.FIFO, plan.Replay}, w.Kind)
		return !w.Has(plan.Inherited) && w.Kind != plan.AMQP && isQueue == (which == "queues")
	}
	var plans []*plan.Plan
	for seed := first; len(plans) < count; seed++ {
		if p := plan.WithoutArchive(seed).Only(wanted, processes.CanTake); slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind.IsFault() }) && !p.Grown {
			p.TickAt = 0 // a real minute is too long to wait for
			plans = append(plans, &p)
		}
	}
	return slices.Values(plans), nil
}

// withProcesses returns the runner for real processes.
func (s *session) withProcesses() (runner, error) {
	binary, err := harness.Build(s.scratch)
	if err != nil {
		return nil, err
	}
	lossyFS, err := lossy.Build(s.scratch)
	if errors.Is(err, lossy.ErrUnavailable) && !testenv.Strict() {
		fmt.Println("the disks have no faults:", err)
	} else if err != nil {
		return nil, err
	}
	return func(ctx context.Context, dir director.Dir) (time.Duration, string) {
		if err := processes.Run(ctx, dir, binary, lossyFS); err != nil {
			return 0, err.Error()
		}
		return 0, ""
	}, nil
}
