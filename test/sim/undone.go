package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"balsa/test/internal/check"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
)

// Any change of the code changes the order of goroutines, so a saved plan does not show its fault
// in every run. A plan is saved only if it shows the fault again within ordersToSave further orders.
// After that it gets many more tries.
const (
	ordersToSave = 3
	ordersToFind = 100
)

// findPlanted plants the fault of each patch in turn. It fails unless every check that a patch
// names fails with the patch, and passes without it.
func (s *session) findPlanted(ctx context.Context, patches []*patch) error {
	unpatched := sync.OnceValues(func() (string, error) { return s.build(nil, false) })
	var missed []string
	simulated := 0
	for _, p := range patches {
		began := time.Now()
		evidence, err := s.find(ctx, p, unpatched)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			fmt.Printf("%s: MISSED: %v\n", p.name(), err)
			missed = append(missed, p.name())
			continue
		}
		fmt.Printf("%s: found in %.0f s: %s\n", p.name(), time.Since(began).Seconds(), strings.Join(evidence, "; "))
		if len(p.violations) > 0 {
			simulated++
		}
	}
	fmt.Printf("found %d of %d planted faults, %d of them with the simulation\n",
		len(patches)-len(missed), len(patches), simulated)
	if len(missed) > 0 {
		return fmt.Errorf("missed %s", strings.Join(missed, ", "))
	}
	return nil
}

// find runs the checks of one patch, and describes how each has failed.
func (s *session) find(ctx context.Context, p *patch, unpatched func() (string, error)) (evidence []string, _ error) {
	changed, err := p.apply(s.root, s.scratch)
	if err != nil {
		return nil, err
	}
	for _, test := range p.tests {
		failure, err := s.findWithTest(ctx, test, changed)
		if err != nil {
			return nil, err
		}
		evidence = append(evidence, test.name+": "+failure)
	}
	if len(p.violations) == 0 {
		return evidence, nil
	}
	saved, err := director.ReadPlan(p.planFile())
	if err != nil {
		return nil, err
	}
	sound, err := unpatched()
	if err != nil {
		return nil, err
	}
	faulty, err := s.build(changed, false)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(filepath.Dir(faulty))
	violation, err := s.findWithPlan(ctx, saved, p.violations, inBubble(faulty), inBubble(sound))
	return append(evidence, violation), err
}

// findWithPlan runs a plan until it shows the wanted violations, and describes that run. Other
// violations do not count: a crash says nothing about the check for lost records.
func (s *session) findWithPlan(
	ctx context.Context, p *plan.Plan, want []check.Kind, faulty, sound runner,
) (string, error) {
	found := s.firstShowing(ctx, faulty, repeat(p, ordersToFind), want)
	if found == nil {
		return "", fmt.Errorf("%d runs of the plan do not show %q", ordersToFind, want)
	}
	if control := s.runPlan(ctx, sound, found.plan); control.failed() {
		return "", fmt.Errorf("the plan also fails without the patch: %s", control.headline())
	}
	found.Violations = slices.DeleteFunc(found.Violations, func(v check.Violation) bool { return v.Kind != want[0] })
	return found.headline(), nil
}

// firstShowing returns the first run with all the wanted violations, or nil.
func (s *session) firstShowing(ctx context.Context, with runner, plans iter.Seq[*plan.Plan], want []check.Kind) *run {
	for r := range s.runAll(ctx, with, plans) {
		_ = os.RemoveAll(string(r.dir))
		if r.shows(want) {
			return r
		}
	}
	return nil
}

func (r *run) shows(kinds []check.Kind) bool {
	return !slices.ContainsFunc(kinds, func(k check.Kind) bool { return r.Violations.Count(k) == 0 })
}

// testFailure matches the line with which a test fails. A test that is killed prints none.
var testFailure = regexp.MustCompile(`(?m)^(--- FAIL|panic|fatal error): .*`)

// findWithTest requires that a test fails only on the changed code, and describes the failure.
func (s *session) findWithTest(ctx context.Context, test namedTest, changed map[string]string) (string, error) {
	failure, err := s.runTest(ctx, test, changed)
	if err != nil {
		return "", err
	}
	if !testFailure.MatchString(failure) {
		return "", fmt.Errorf("%s does not fail with the patch\n%s", test.name, failure)
	}
	control, err := s.runTest(ctx, test, nil)
	if control != "" {
		return "", fmt.Errorf("%s also fails without the patch:\n%s", test.name, control)
	}
	return testFailure.FindString(failure), err
}

// runTest runs a test on changed code, and returns its output if it fails. It returns an error if
// the test does not start, for example because the code does not compile.
func (s *session) runTest(ctx context.Context, test namedTest, changed map[string]string) (failure string, _ error) {
	dir, err := os.MkdirTemp(s.scratch, "test")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	overlay, err := writeOverlay(dir, changed)
	if err != nil {
		return "", err
	}
	library, err := s.libraryFlags(dir, changed)
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-v", "-count=1", "-failfast", "-vet=off", "-tags=e2e",
		"-timeout=2m", "-run=^"+test.name+"$", test.pkg)
	cmd.Dir = s.root
	// An end-to-end test must build its own binary, with the same overlay.
	cmd.Env = append(cmd.Environ(), "BALSA_BINARY=", "GOFLAGS="+os.Getenv("GOFLAGS")+" '-overlay="+overlay+"'"+library)
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), "=== RUN   "+test.name+"\n") {
		return "", fmt.Errorf("%s did not run:\n%s", test.name, out)
	}
	if err != nil {
		failure = string(out)
	}
	return failure, nil
}

// savePlan runs plans with a patch until one shows the patch's violations twice, and saves that plan
// beside the patch.
func (s *session) savePlan(ctx context.Context, p *patch, plans iter.Seq[*plan.Plan]) error {
	if len(p.violations) == 0 {
		return fmt.Errorf("%s names no Violation to look for", p.path)
	}
	changed, err := p.apply(s.root, s.scratch)
	if err != nil {
		return err
	}
	binary, err := s.build(changed, false)
	if err != nil {
		return err
	}
	for r := range s.runAll(ctx, inBubble(binary), plans) {
		if !r.failed() {
			continue
		}
		fmt.Printf("%s; see %s\n", r.headline(), s.save(r, "-"+p.name()))
		next := *r.plan
		next.Order++
		again := repeat(&next, ordersToSave)
		if r.shows(p.violations) && s.firstShowing(ctx, inBubble(binary), again, p.violations) != nil {
			r.plan.About = p.about
			fmt.Println("saving the plan as", p.planFile())
			return director.WritePlan(p.planFile(), r.plan)
		}
	}
	return errors.Join(ctx.Err(), fmt.Errorf("no plan shows %q twice", p.violations))
}
