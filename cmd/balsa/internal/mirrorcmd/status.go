package mirrorcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/mirror"
)

type statusCmd struct {
	clusters
	cli.Format
}

// Help is shown below the flags.
func (c *statusCmd) Help() string {
	return `It compares both clusters itself, and changes nothing. Without --from it asks the address from which the
mirrors were made. LAG counts offsets, BEHIND is the time since the copy last had everything, and OFFSETS
is the age of the groups' offsets. For a promoted topic, LAG counts the records that only the source has.
The exit code is 1 if it shows a problem.`
}

// Run prints the state of each selected topic.
func (c *statusCmd) Run(ctx context.Context, std *cli.Streams) error {
	config, done, err := c.dialBoth(ctx, std)
	if err != nil {
		return err
	}
	defer done()
	r, err := mirror.New(config).Status(ctx)
	if err != nil {
		return err
	}
	if count(r, mirror.Missing) == len(r.Topics) {
		return errNoMirrors
	}
	r.Problems = append(r.Problems, standstill(r)...)
	if c.JSON() {
		err = cli.PrintJSON(std.Out, r)
	} else {
		printStatus(std.Out, r)
	}
	if err == nil && len(r.Problems) > 0 {
		return cli.ErrPrinted
	}
	return err
}

// staleOffsets is the age of the groups' offsets from which no copy seems to run.
const staleOffsets = time.Minute

// standstill returns a problem if nothing has kept some mirrors up to date for a while. An idle topic has
// no lag even then.
func standstill(r *mirror.Report) []mirror.Problem {
	p := mirror.Problem{
		Reason: "the groups' offsets have not been copied for over a minute: is `balsa mirror run` running?",
		Since:  time.Now(),
	}
	for _, t := range r.Topics {
		if slices.Contains([]mirror.State{mirror.CaughtUp, mirror.Behind}, t.State) &&
			t.OffsetsAge != nil && *t.OffsetsAge > staleOffsets.Seconds() {
			p.Where = append(p.Where, t.Name)
		}
	}
	if len(p.Where) == 0 {
		return nil
	}
	return []mirror.Problem{p}
}

func printStatus(w io.Writer, r *mirror.Report) {
	grid := cli.NewGrid("topic", "state", "partitions", "lag", "behind", "offsets")
	for _, t := range r.Topics {
		lag, behind, offsets := cli.Number("unknown"), period(t.LagSeconds), period(t.OffsetsAge)
		if t.Lag != nil {
			lag = cli.Count(*t.Lag)
		}
		if t.State == mirror.Promoted {
			behind, offsets = "-", "-"
		}
		grid.Add(t.Name, t.State, t.Partitions, lag, behind, offsets)
	}
	grid.Print(w)
	if len(r.Problems) > 0 {
		fmt.Fprintln(w)
	}
	printList(w, "", texts(r.Problems))
}

// period rounds up, so that only no time at all is 0s.
func period(seconds *float64) cli.Number {
	if seconds == nil {
		return "unknown"
	}
	d := time.Duration(*seconds*float64(time.Second)) + time.Second - 1
	return cli.Number(human.Roughly(d.Truncate(time.Second)))
}
