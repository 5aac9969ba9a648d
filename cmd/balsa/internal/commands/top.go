package commands

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

type topCmd struct {
	connect.Connection
	cli.Format
	Interval time.Duration `short:"i" default:"2s" help:"Time between two measurements."`
	Count    int           `short:"n" placeholder:"N" help:"Stop after this many (default: go on until interrupted)."`
}

// Help is shown below the flags.
func (c *topCmd) Help() string {
	return `It shows which topics are written to, how far groups and queues are behind, and in which partition most.
In a terminal it refreshes the screen; otherwise, and with --output json, each measurement follows the last one.`
}

// Run shows measurements until it is interrupted, or has shown --count of them.
func (c *topCmd) Run(ctx context.Context, std *cli.Streams) error {
	const shortest = 100 * time.Millisecond
	if c.Interval < shortest {
		return cli.Usagef("for example --interval 2s", "--interval must be at least %s", shortest)
	}
	if c.Count < 0 {
		return cli.Usagef("for example --count 1", "--count must not be negative")
	}
	cluster, _, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	rows, onScreen := screenRows(cli.Unwrapped(std.Out))
	var last *positions
	for shown := 0; c.Count == 0 || shown < c.Count; {
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		now, err := readPositions(limited, cluster)
		cancel()
		if ctx.Err() != nil {
			return c.interrupted(ctx)
		}
		if err != nil {
			return err
		}
		if last != nil {
			if err := c.show(std.Out, now.measure(last), rows, onScreen); err != nil {
				return err
			}
			shown++
		}
		last = now
		if (c.Count == 0 || shown < c.Count) && !timers.Sleep(ctx, c.Interval) {
			return c.interrupted(ctx)
		}
	}
	return nil
}

// interrupted returns the result after an interrupt. Without --count that is the usual end.
func (c *topCmd) interrupted(ctx context.Context) error {
	if c.Count == 0 {
		return nil
	}
	return ctx.Err()
}

// measurement has the values that `top` shows at one time.
type measurement struct {
	Time   time.Time   `json:"time"`
	Topics []topicRate `json:"topics"`
	Groups []groupRate `json:"groups"`
	// Missing says what the numbers lack.
	Missing []string `json:"missing,omitempty"`

	names operator.QueueNames
}

func (p *positions) measure(earlier *positions) *measurement {
	return &measurement{p.at, p.topicRates(earlier), p.groupRates(earlier), p.missing, p.names}
}

func (c *topCmd) show(w io.Writer, m *measurement, rows int, isTerminal bool) error {
	if c.JSON() {
		return cli.PrintJSON(w, m)
	}
	var page bytes.Buffer
	if isTerminal {
		page.WriteString("\x1b[H\x1b[J") // to the top left, and clear all below
	}
	m.print(safetext.LineWriter{W: &page}, rows)
	if !isTerminal {
		page.WriteString("\n")
	}
	if _, err := cli.Verbatim(w).Write(page.Bytes()); err != nil {
		return fmt.Errorf("write the measurement: %w", err)
	}
	return nil
}

// screenRows returns how many rows of each table fit, and whether w is a terminal.
func screenRows(w io.Writer) (rows int, isTerminal bool) {
	const others, least, unlimited = 7, 3, 20 // others: headers, empty lines and notes
	file, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return unlimited, false
	}
	_, height, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return unlimited, true
	}
	return max(least, (height-others)/2), true
}

// longestDrain is the longest time that the column "empty in" shows. A longer one might not fit
// into a time.Duration, which ends at 292 years.
const longestDrain = 999 * human.Day

func (m *measurement) print(w io.Writer, rows int) {
	written := 0.0
	for _, t := range m.Topics {
		written += t.Written
	}
	fmt.Fprintf(w, "%s  %s, %.0f records/s\n", m.Time.Format(time.TimeOnly), human.Plural(int64(len(m.Topics)), "topic"), written)
	if len(m.Missing) > 0 {
		fmt.Fprintf(w, "incomplete, not counted: %s\n", strings.Join(m.Missing, "; "))
	}
	g := cli.NewGrid("topic", "written/s")
	for _, t := range m.Topics[:min(rows, len(m.Topics))] {
		g.Add(m.names.Label(t.Topic), cli.Number(fmt.Sprintf("%.0f", t.Written)))
	}
	g.Print(w)
	printMore(w, len(m.Topics)-rows)
	if len(m.Groups) == 0 {
		return
	}
	fmt.Fprintln(w)
	g = cli.NewGrid("group", "topic", "done/s", "lag", "empty in", "slowest partition", "its lag")
	for _, r := range m.Groups[:min(rows, len(m.Groups))] {
		emptyIn := cli.Number("-")
		if r.EmptyIn >= 0 && r.Lag > 0 {
			seconds := min(r.EmptyIn, longestDrain.Seconds())
			emptyIn = cli.Number(human.Roughly(time.Duration(seconds * float64(time.Second))))
		}
		g.Add(m.names.Label(r.Group), m.names.Label(r.Topic), cli.Number(fmt.Sprintf("%.0f", r.Done)), r.Lag,
			emptyIn, cli.Count(int64(r.Slowest)), r.SlowestLag)
	}
	g.Print(w)
	printMore(w, len(m.Groups)-rows)
}

func printMore(w io.Writer, n int) {
	if n > 0 {
		fmt.Fprintf(w, "... and %d more, see --output json\n", n)
	}
}
