package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"balsa/test/internal/check"
	"balsa/test/sim/internal/director"
)

// save moves the files of a run to a place that outlives the session.
func (s *session) save(r *run, suffix string) director.Dir {
	dir := filepath.Join(s.out, fmt.Sprint(strings.ReplaceAll(r.name(), " ", "-"), ".", r.plan.Order, suffix))
	err := os.RemoveAll(dir)
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(string(r.dir)))
	}
	if err != nil {
		fmt.Println("cannot keep the files of the run:", err)
	}
	return director.Dir(dir)
}

// explain prints what a reader needs to understand a failure.
func (s *session) explain(ctx context.Context, with runner, failed *run) {
	const runs = 10
	fmt.Printf("\nLooking for the shortest plan of seed %d that still fails.\n", failed.plan.Seed)
	short := s.shrink(ctx, with, failed)
	dir := s.save(short, "-short")
	fmt.Printf("\nThis plan has %d of the %d steps, and fails in %d of %d further runs:\n%v\n",
		len(short.plan.Steps), len(failed.plan.Steps), s.frequency(ctx, with, short, runs), runs, short.plan)
	for _, v := range short.Violations[:min(len(short.Violations), 5)] {
		fmt.Printf("%s at %.6f s: %s\n", v.Kind, v.At.Seconds(), v.Text)
	}
	v := short.Violations[0]
	printLines("The history around it (begin, end, client)", dir.HistoryFile(), v, func(line string) bool {
		return v.ID == "" && strings.Contains(line, v.Topic) || strings.Contains(line+" ", "="+v.ID+" ")
	})
	printLines("The steps and the logs of the nodes before it, without the level DEBUG", dir.LogFile(), v, func(line string) bool {
		return !strings.Contains(line, " DEBUG ")
	})
	fmt.Printf("\nThe whole history and logs are in %s. To run it again:\n  make sim SEED=%d\n  make sim SIMFLAGS='-plan %s'\n",
		dir, failed.plan.Seed, dir.PlanFile())
}

// printLines prints the last lines of a file that match and are not much later than a violation.
func printLines(title, path string, v check.Violation, match func(string) bool) {
	text, err := os.ReadFile(path)
	if err != nil {
		return // a crash leaves no history
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		var begin, end float64 // a line of a log has only the first
		_, _ = fmt.Sscan(line, &begin, &end)
		if match(line) && (v.At == 0 || max(begin, end) <= (v.At+time.Second).Seconds()) {
			lines = append(lines, line)
		}
	}
	const most = 40
	fmt.Printf("\n%s:\n%s", title, strings.Join(lines[max(0, len(lines)-most):], ""))
}
