package mirrorcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/client/mirror"
)

const (
	// logInterval is the time between two lines of progress in a log.
	logInterval = 30 * time.Second
	// briefTrouble is how long a problem may last without being shown. Leaders move in less time.
	briefTrouble = 5 * time.Second
	// mostProblems is the number of problems that are printed at once.
	mostProblems = 20
)

// display shows the progress of a copy. At a terminal that is one line, which is replaced. Safe for
// concurrent use.
type display struct {
	w        io.Writer
	terminal bool

	mu sync.Mutex // serialises writes
}

func newDisplay(w io.Writer) *display { return &display{w: w, terminal: cli.IsTerminal(w)} }

// line prints a line that stays.
func (d *display) line(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.terminal {
		fmt.Fprint(cli.Verbatim(d.w), "\x1b[K")
	}
	fmt.Fprintln(d.w, text)
}

// replace prints a line at a terminal that the next one overwrites.
func (d *display) replace(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	fmt.Fprintf(cli.Verbatim(d.w), "%s\x1b[K\r", text)
}

// follow shows the progress and the problems of a copy until stop is called.
func (d *display) follow(ctx context.Context, m *mirror.Mirror) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var showing sync.WaitGroup
	showing.Go(func() {
		var shown map[string]bool
		var logged time.Time
		var bytes int64
		last, caughtUp := time.Now(), false
		timers.Every(ctx, time.Second, func() {
			r := m.Report()
			shown = d.showProblems(r.Problems, shown)
			lag, known := r.Lag()
			hasOffsets := slices.ContainsFunc(r.Topics, func(t mirror.TopicReport) bool { return t.OffsetsAge != nil })
			first := !caughtUp && known && lag == 0 && hasOffsets
			if !d.terminal && !first && time.Since(logged) < logInterval {
				return
			}
			text := progressLine(r, float64(r.Bytes-bytes)/time.Since(last).Seconds())
			bytes, last, logged, caughtUp = r.Bytes, time.Now(), time.Now(), caughtUp || first
			if d.terminal {
				d.replace(text)
			} else {
				d.line(text)
			}
		})
		if d.terminal {
			d.replace("")
		}
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

// progressLine fits into 80 columns.
func progressLine(r *mirror.Report, bytesPerSecond float64) string {
	lag := "lag unknown"
	if records, ok := r.Lag(); ok && records == 0 {
		lag = "caught up"
	} else if ok {
		lag = human.Plural(records, "record") + " behind"
	}
	if stopped := count(r, mirror.Stopped); stopped > 0 {
		lag = fmt.Sprint(stopped, " stopped")
	}
	if len(r.Topics) == 0 {
		return "looking for topics"
	}
	mirrors := len(r.Topics) - count(r, mirror.Promoted)
	what := human.Plural(int64(mirrors), "topic")
	if r.Groups > 0 {
		what += ", " + human.Plural(int64(r.Groups), "group")
	}
	return fmt.Sprintf("%s: %s; copied %s, %s/s", what, lag, human.Bytes(r.Bytes), human.Bytes(int64(bytesPerSecond)))
}

// showProblems prints the lasting problems that are not in shown. It returns the reasons of all of them.
func (d *display) showProblems(problems []mirror.Problem, shown map[string]bool) map[string]bool {
	lasting := map[string]bool{}
	var fresh []mirror.Problem
	for _, p := range problems {
		if p.Stopped || time.Since(p.Since) > briefTrouble {
			if lasting[p.Reason] = true; !shown[p.Reason] {
				fresh = append(fresh, p)
			}
		}
	}
	for _, text := range problemLines(fresh) {
		d.line(text)
	}
	if len(problems) == 0 && len(shown) > 0 {
		d.line("all problems are over")
	}
	if len(problems) > 0 && len(shown) < 100*mostProblems { // an outage may show one reason, and then another
		for reason := range shown {
			lasting[reason] = true
		}
	}
	return lasting
}

func problemLines(problems []mirror.Problem) (lines []string) {
	for _, p := range problems[:min(len(problems), mostProblems)] {
		if p.Stopped {
			lines = append(lines, "stopped: "+p.String())
		} else {
			lines = append(lines, "waiting: "+p.String())
		}
	}
	if more := len(problems) - mostProblems; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more; `balsa mirror status -o json` has all", more))
	}
	return lines
}

// printList prints the first lines, each with a prefix.
func printList(w io.Writer, prefix string, lines []string) {
	for _, line := range lines[:min(len(lines), mostProblems)] {
		fmt.Fprintln(w, prefix+line)
	}
	if len(lines) > mostProblems {
		fmt.Fprintf(w, "%sand %d more\n", prefix, len(lines)-mostProblems)
	}
}

func texts(problems []mirror.Problem) (lines []string) {
	for _, p := range problems {
		lines = append(lines, p.String())
	}
	return lines
}
