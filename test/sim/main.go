// Command sim runs whole clusters with their clients under faults, and checks balsa's promises.
// docs/reliability.md describes it.
//
//	make sim                         new seeds
//	make sim SEED=7                  one seed, ten times
//	make planted                     does each planted fault fail its checks?
//	make crash                       scenarios with real processes
//	make sim SIMFLAGS=-scale         how do the costs grow with the number of nodes?
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/test/harness"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/scale"
)

// session is one call of the command.
type session struct {
	root     string // of the module
	scratch  string // deleted in the end
	out      string // for the files of failed runs
	parallel int
	keep     bool
	with     string // see only
	runs     atomic.Int64
	oldData  sync.Mutex // held while a release writes its data
}

type flags struct {
	seed, first             uint64
	count                   int
	plan, undone            string
	savePlan                bool
	all, cases, race        bool
	archive, rules          bool
	outages, distant        bool
	mistakes, slips, mirror bool
	real                    string
	rounds                  int
	lasts                   time.Duration
	scale                   bool
	nodes                   string
	replicas                int
}

func main() {
	var f flags
	var s session
	flag.Uint64Var(&f.seed, "seed", 0, "run this seed again and again")
	flag.StringVar(&f.plan, "plan", "", "run the plan in this `file` again and again")
	flag.Uint64Var(&f.first, "from", 0, "the first seed (default: a random one)")
	flag.IntVar(&f.count, "count", 0,
		"number of runs (default: 300 seeds, one plan 10 times, or each scenario once)")
	flag.StringVar(&f.undone, "undone", "", "plant and find the faults in test/sim/undone that match this `pattern`")
	flag.BoolVar(&f.savePlan, "save-plan", false, "with -undone: search the seeds for a plan that finds the fault")
	flag.BoolVar(&f.cases, "cases", false, "run the plans in test/sim/cases, which have shown faults")
	flag.StringVar(&f.real, "real", "", "run these suites or `scenarios` with real processes, as in eos,kill-one")
	flag.IntVar(&f.rounds, "rounds", 10, "with -real: rounds of faults in each scenario")
	flag.DurationVar(&f.lasts, "for", 0, "with -real: go on with further seeds until this time has passed")
	flag.BoolVar(&f.scale, "scale", false, "measure traffic, memory and recovery of clusters of several sizes")
	flag.StringVar(&f.nodes, "nodes", "3,6,9,15", "the `sizes` of the clusters of -scale")
	flag.IntVar(&f.replicas, "replicas", 300, "replicas on each node, for -scale")
	flag.BoolVar(&f.archive, "archive", false, "leave out the seeds whose plans have no archive")
	flag.BoolVar(&f.outages, "outages", false, "leave out the seeds without a hung disk, a rollback or a recovery")
	flag.BoolVar(&f.mistakes, "mistakes", false, "leave out the seeds in which no operator undoes a mistake")
	flag.BoolVar(&f.slips, "slips", false, "leave out the seeds in which no operator forgets or mistypes settings")
	flag.BoolVar(&f.mirror, "mirror", false, "give the plan of each seed a mirror")
	flag.BoolVar(&f.distant, "distant", false, "leave out the seeds whose nodes are near each other")
	flag.BoolVar(&f.rules, "rules", false, "leave out the seeds whose plans have no queue with limits, priorities or other rules")
	flag.StringVar(&s.with, "with", "", "run only the workloads with one of these `options` or kinds, as in sqs,fifo")
	flag.BoolVar(&f.all, "all", false, "go on after a failure, and explain none")
	flag.BoolVar(&f.race, "race", false, "with the race detector")
	flag.BoolVar(&s.keep, "keep", false, "also keep the logs of runs that pass")
	flag.IntVar(&s.parallel, "parallel", runtime.NumCPU(), "runs at a time")
	flag.StringVar(&s.out, "out", filepath.Join(os.TempDir(), "balsa-sim"), "`directory` for the files of failed runs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := s.main(ctx, f)
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "sim:", err)
		os.Exit(1)
	}
}

func (s *session) main(ctx context.Context, f flags) (err error) {
	if s.root, err = harness.Root(); err != nil {
		return err
	}
	// bbolt's files are real. In memory their fsyncs cost nothing. Real processes get a real disk.
	if f.real == "" {
		s.scratch, _ = os.MkdirTemp("/dev/shm", "balsa-sim-")
	}
	if s.scratch == "" {
		if s.scratch, err = os.MkdirTemp("", "balsa-sim-"); err != nil {
			return err
		}
	}
	defer os.RemoveAll(s.scratch)
	f.first = cmp.Or(f.first, 1_000_000+rand.Uint64N(1<<40))
	if f.real != "" {
		return s.real(ctx, f)
	}
	if f.undone != "" {
		return s.undone(ctx, f)
	}
	if f.scale {
		runs, err := s.measureSizes(ctx, f.nodes, f.replicas)
		if err == nil {
			fmt.Print(scale.Table(runs))
		}
		return err
	}
	plans, err := s.plans(f)
	if err != nil {
		return err
	}
	binary, err := s.build(nil, f.race)
	if err != nil {
		return err
	}
	return s.search(ctx, inBubble(binary), plans, f.all)
}

// undone carries out the flag -undone.
func (s *session) undone(ctx context.Context, f flags) error {
	patches, err := readPatches(s.root, f.undone)
	if err != nil {
		return err
	}
	if !f.savePlan {
		return s.findPlanted(ctx, patches)
	}
	if len(patches) > 1 {
		return fmt.Errorf("-save-plan takes one patch, but %s matches %d", f.undone, len(patches))
	}
	plans, err := s.plans(f)
	if err != nil {
		return err
	}
	return s.savePlan(ctx, patches[0], plans)
}

// plans returns the plans that the flags ask for, and says which they are.
func (s *session) plans(f flags) (iter.Seq[*plan.Plan], error) {
	p := slices.Collect(seeds(f.seed, 1, f))[0]
	switch {
	case f.cases:
		return s.cases()
	case f.plan != "":
		var err error
		if p, err = director.ReadPlan(f.plan); err != nil {
			return nil, err
		}
	case f.seed == 0:
		count := cmp.Or(f.count, 300)
		fmt.Printf("%d seeds from %d on\n", count, f.first)
		if f.archive || f.rules || f.outages || f.distant || f.mistakes || f.slips {
			unwanted := func(p *plan.Plan) bool {
				return f.archive && p.Archive == nil || f.rules && !p.HasRules() || f.outages && !p.HasOutage() ||
					f.distant && p.Settings.Distance == 0 || f.mistakes && !p.HasMistake() ||
					f.slips && !p.HasSlips()
			}
			wanted := slices.DeleteFunc(slices.Collect(seeds(f.first, count, f)), unwanted)
			return s.only(slices.Values(wanted)), nil
		}
		return s.only(seeds(f.first, count, f)), nil
	}
	fmt.Print(p)
	return repeat(p, cmp.Or(f.count, 10)), nil
}

// search runs plans until one fails, and explains that. With all it runs all of them. It also fails
// if no run covers one of the goals.
func (s *session) search(
	ctx context.Context, with runner, plans iter.Seq[*plan.Plan], all bool, goals ...string,
) error {
	var sum summary
	var failed *run
	began := time.Now()
	for r := range s.runAll(ctx, with, plans) {
		if sum.add(r); r.failed() {
			fmt.Printf("%s; see %s\n", r.headline(), s.save(r, ""))
			if failed = r; !all {
				break
			}
		} else if s.keep {
			s.save(r, "-passed")
		}
		if r.plan.Scenario != "" {
			fmt.Printf("%s has ended after %v\n", r.name(), r.Duration.Round(time.Second))
		}
	}
	sum.print(time.Since(began))
	if s.with == "" && len(sum.seeds) >= enoughRuns && sum.cpu > 0 { // only simulated runs count their processor time
		goals = append(goals, everything()...)
	}
	if missing := sum.uncovered(goals); failed == nil && ctx.Err() == nil && len(missing) > 0 {
		return fmt.Errorf("the runs prove too little, because they lack this: %s", strings.Join(missing, "; "))
	}
	if failed == nil {
		return ctx.Err()
	}
	if !all {
		s.explain(ctx, with, failed)
	}
	return errors.New("a promise is broken")
}

func (r *run) name() string {
	return strings.TrimSpace(fmt.Sprint(r.plan.Scenario, " seed ", r.plan.Seed))
}

// headline describes a failed run in one line.
func (r *run) headline() string {
	v := r.Violations[0]
	text := strings.Join(strings.Fields(v.Text), " ")
	return fmt.Sprintf("%s, order %d: %s at %.3f s: %.300s", r.name(), r.plan.Order, v.Kind, v.At.Seconds(), text)
}
