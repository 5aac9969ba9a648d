package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/mirror"
)

type promoteCmd struct {
	clusters
	cli.Format
	All     bool       `help:"Promote all mirrors of the source."`
	Execute bool       `help:"Promote; without it the command only shows what stands in the way."`
	Force   bool       `help:"Promote despite obstacles, also without the source. Records may be lost."`
	Quiet   cli.Period `default:"10s" placeholder:"TIME" help:"How long nobody must have written or committed at the source (default: ${default})."`
	Wait    cli.Period `default:"5m" placeholder:"TIME" help:"How long to wait for obstacles to end (default: ${default})."`
}

// Help is shown below the flags.
func (c *promoteCmd) Help() string {
	return `First stop the producers and consumers at the source. With --execute, the command copies the missing
records. It then waits until the source gets no new records, has no open transaction, and has no group with members.
A promotion cannot be undone. If the command is interrupted, repeat it.`
}

// Run promotes, or shows the obstacles.
func (c *promoteCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.All == (len(c.Topics) > 0) {
		return cli.Usagef("", "name the topics with --topics, or give --all")
	}
	config, done, err := c.dialBoth(ctx, std)
	if err != nil {
		return err
	}
	defer done()
	var shown []string
	var told time.Time
	p, err := mirror.New(config).Promote(ctx, mirror.PromoteOptions{
		Execute: c.Execute, Force: c.Force, Quiet: c.Quiet.Duration(), Wait: c.Wait.Duration(),
		Waiting: func(obstacles []string) {
			since := time.Since(told)
			if !c.Force && (since > logInterval || since > briefTrouble && !slices.Equal(obstacles, shown)) {
				told, shown = time.Now(), obstacles
				printList(std.Err, "waiting: ", obstacles)
			}
		},
	})
	switch {
	case errors.Is(err, mirror.ErrNoTopics):
		return errNoMirrors
	case errors.Is(err, context.Canceled):
		return err
	case err != nil && !errors.Is(err, mirror.ErrObstacles):
		hint, code := cli.Explain(err)
		return &cli.Error{Err: err, Code: code, Hint: strings.TrimPrefix(hint+"; the command can be repeated", "; ")}
	case c.JSON():
		if err := cli.PrintJSON(std.Out, p); err != nil {
			return err
		}
	default:
		c.print(std.Out, p)
	}
	return c.outcome(p, err)
}

func (c *promoteCmd) print(w io.Writer, p *mirror.Promotion) {
	topics := func(names []string) string {
		return human.Plural(int64(len(names)), "topic") + ": " + mirror.Some(names)
	}
	if len(p.Earlier) > 0 {
		fmt.Fprintf(w, "promoted before, %s\n", topics(p.Earlier))
	}
	if p.Executed {
		printList(w, "overridden: ", p.Obstacles)
	} else {
		printList(w, "in the way: ", p.Obstacles)
	}
	switch {
	case len(p.Topics) == 0:
	case p.Executed:
		fmt.Fprintf(w, "promoted %s\n", topics(p.Topics))
		if p.Aborted > 0 {
			fmt.Fprintf(w, "aborted %s\n", human.Plural(int64(p.Aborted), "open transaction"))
		}
		fmt.Fprintln(w, "restart the clients with the address of the target; "+
			"`balsa mirror status` names topics that somebody still writes at the source")
	case len(p.Obstacles) == 0 || c.Force:
		fmt.Fprintf(w, "--execute would promote %s\n", topics(p.Topics))
	}
	printList(w, "warning: ", texts(p.Problems))
}

// outcome returns the error with which the command ends.
func (c *promoteCmd) outcome(p *mirror.Promotion, err error) error {
	switch {
	case err != nil && !p.Compared:
		return cli.Failf("if the source is lost for good, --execute --force promotes the copy as it is",
			"nothing is promoted")
	case err != nil && c.Execute:
		return cli.Failf("remove the obstacles and repeat the command; --force overrides them", "nothing is promoted")
	case err != nil:
		return cli.Failf("--execute copies what is missing, and waits for the rest", "the mirrors are not ready")
	case len(p.Problems) > 0 && !c.Force:
		return cli.ErrPrinted
	}
	return nil
}
