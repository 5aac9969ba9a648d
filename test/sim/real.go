package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/internal/lossy"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/processes"
)

// randomEachTurn is how many of the simulation's own plans a suite runs for one plan of each scenario.
const randomEachTurn = 2

// realPlans returns the plans that the flag -real names, and their goals. It takes the scenarios in
// turn, so that a run which ends after some time has had each.
func realPlans(f flags) (_ iter.Seq[*plan.Plan], goals []string, _ error) {
	names := strings.Split(f.real, ",")
	named := func(these ...string) bool {
		return slices.ContainsFunc(these, func(name string) bool { return slices.Contains(names, name) })
	}
	first, turns := cmp.Or(f.seed, f.first), cmp.Or(f.count, 1)
	var sources []func(turn uint64) *plan.Plan
	for _, s := range plan.Scenarios() {
		if named(s.Suite, s.Name) {
			sources = append(sources, func(turn uint64) *plan.Plan { return s.Plan(first+turn, f.rounds) })
			goals = append(goals, s.Goals...)
		}
	}
	for _, random := range [][2]string{{"crash", "streams"}, {"queue", "queues"}} {
		if named(random[:]...) {
			next := randomPlans(first, random[1] == "queues")
			sources = append(sources, slices.Repeat([]func(uint64) *plan.Plan{next}, randomEachTurn)...)
		}
	}
	if len(sources) == 0 {
		return nil, nil, fmt.Errorf("-real %s: want a suite or a scenario of test/sim/README.md", f.real)
	}
	fmt.Printf("seeds from %d on\n", first)
	return func(yield func(*plan.Plan) bool) {
		end := time.Now().Add(f.lasts)
		for turn := 0; ; turn++ {
			for _, source := range sources {
				if turn >= turns && time.Now().After(end) || !yield(source(uint64(turn))) {
					return
				}
			}
		}
	}, goals, nil
}

// randomPlans returns a source of the simulation's plans from a seed on. They are reduced to their streams or
// their queues, and to the steps that real processes can take. Plans without a fault are left out, because a
// busy machine is a fault, too.
func randomPlans(seed uint64, queues bool) func(uint64) *plan.Plan {
	wanted := func(w plan.Work) bool {
		isQueue := slices.Contains([]plan.WorkKind{plan.Queue, plan.FIFO, plan.Replay}, w.Kind)
		return !w.Has(plan.Inherited) && w.Kind != plan.AMQP && isQueue == queues
	}
	return func(uint64) *plan.Plan {
		for {
			p := plan.WithoutArchive(seed).Only(wanted, processes.CanTake)
			if seed++; slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind.IsFault() }) && !p.Grown {
				p.TickAt, p.Settings.Distance = 0, 0 // a minute is too long to wait for, and new nodes have no proxies
				return &p
			}
		}
	}
}

// real carries out the flag -real.
func (s *session) real(ctx context.Context, f flags) error {
	plans, goals, err := realPlans(f)
	if f.plan != "" {
		var p *plan.Plan
		p, err = director.ReadPlan(f.plan)
		plans, goals = repeat(p, cmp.Or(f.count, 1)), nil
	}
	if err != nil {
		return err
	}
	if f.undone != "" {
		return s.findPlantedInProcesses(ctx, f.undone, plans)
	}
	binary, err := harness.Build(s.scratch)
	if err != nil {
		return err
	}
	with, err := s.withProcesses(binary)
	if err != nil {
		return err
	}
	return s.search(ctx, with, plans, true, goals...)
}

// findPlantedInProcesses builds the binary with each patch in turn, and requires that a plan fails.
func (s *session) findPlantedInProcesses(ctx context.Context, pattern string, plans iter.Seq[*plan.Plan]) error {
	patches, missed := readPatches(s.root, pattern)
	for _, p := range patches {
		binary, err := s.buildPatched(p)
		if err != nil {
			return err
		}
		with, err := s.withProcesses(binary)
		if err != nil {
			return err
		}
		found := false
		for r := range s.runAll(ctx, with, plans) {
			if found = r.failed(); found {
				fmt.Printf("%s: found: %s; see %s\n", p.name(), r.headline(), s.save(r, "-"+p.name()))
				break
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !found {
			missed = errors.Join(missed, fmt.Errorf("missed %s", p.name()))
		}
	}
	return missed
}

func (s *session) buildPatched(p *patch) (binary string, _ error) {
	changed, err := p.apply(s.root, s.scratch)
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(s.scratch, "build")
	if err != nil {
		return "", err
	}
	overlay, err := writeOverlay(dir, changed)
	if err != nil {
		return "", err
	}
	binary = filepath.Join(dir, "balsa")
	_, err = command(s.root, "go", "build", "-ldflags=-w", "-overlay="+overlay, "-o", binary, "./cmd/balsa")
	return binary, err
}

// withProcesses returns the runner for real processes.
func (s *session) withProcesses(binary string) (runner, error) {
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
