package queuecmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// pauseFlags are the arguments of `queue pause` and `queue resume`.
type pauseFlags struct {
	connect.Connection
	cli.Format
	Name  string  `arg:"" queue:"" help:"Name of the queue."`
	Group *string `short:"g" placeholder:"NAME" help:"Only this group (default: all groups of the queue)."`
}

type pauseCmd struct{ pauseFlags }

// Help is shown below the flags.
func (c *pauseCmd) Help() string {
	return `No worker gets a message until ` + "`balsa queue resume`" + `. Messages can still be sent,
and those in flight can be acknowledged. Limits stay as they are, and setting them does not end the pause.

Examples:
  balsa queue pause payments
  balsa queue pause orders --group billing
  balsa queue limit payments --key acme --per-key 0     holds back only one key`
}

// Run pauses the groups, and waits until all leaders have stopped.
func (c *pauseCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.run(ctx, std, true)
}

type resumeCmd struct{ pauseFlags }

// Run resumes the groups.
func (c *resumeCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.run(ctx, std, false)
}

func (c *pauseFlags) run(ctx context.Context, std *cli.Streams, pause bool) error {
	group := ""
	if c.Group != nil {
		if group = *c.Group; group == "" { // a script's empty variable must not reach all groups
			return cli.Usagef("leave it out for all groups", "--group is empty")
		}
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	change := q.Resume
	if pause {
		change = q.Pause
	}
	result, err := change(ctx, c.Name, group)
	if err != nil && len(result.Groups) == 0 {
		return q.explain(ctx, err)
	}
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, result); err != nil {
			return err
		}
	} else {
		printPause(std, result, q.label(c.Name), pause)
	}
	if result.Unconfirmed {
		fmt.Fprintln(std.Err, "not all leaders have confirmed this yet; "+
			"each follows when it has the cluster's metadata: see `balsa cluster status`")
	}
	if pause {
		q.warnOfExpiry(ctx, std, c.Name)
	} else {
		limits, _ := q.Limits(ctx, c.Name, group) // only for a note
		noteZeroLimits(std, c.Name, limits)
	}
	if err == nil && len(result.Kept) > 0 {
		hint := "`balsa queue resume " + safetext.Flag("--group", result.Kept[0]) + " " + c.Name + "` resumes it in all"
		return cli.Failf(hint, "still paused, in other topics too: group %s", strings.Join(result.Kept, ", "))
	}
	return q.explain(ctx, err)
}

func printPause(std *cli.Streams, r queue.PauseResult, label string, pause bool) {
	subject := func(groups []string) string {
		if len(groups) == 1 && groups[0] == r.Queue {
			return operator.QueueFor(label, label)
		}
		return operator.QueueFor(label, groups...)
	}
	done, already := "resumed %s\n", "%s was not paused\n"
	if pause {
		done, already = "paused %s\n", "%s was paused already\n"
	}
	if len(r.Changed) > 0 {
		fmt.Fprintf(std.Out, done, subject(r.Changed))
	}
	same := slices.DeleteFunc(slices.Clone(r.Groups), func(g string) bool { return slices.Contains(r.Changed, g) })
	if len(same) > 0 {
		fmt.Fprintf(std.Out, already, subject(same))
	}
}

// warnOfExpiry says that a pause does not stop the time to live of a queue.
func (q *queueClient) warnOfExpiry(ctx context.Context, std *cli.Streams, name string) {
	s, _ := q.Settings(ctx, name) // the user may not see the configs
	ms, _ := strconv.ParseInt(s.Topic[queue.ConfigRetention], 10, 64)
	expires := strings.Contains(s.Topic[queue.ConfigCleanupPolicy], "delete")
	if expires && ms > 0 && ms <= queue.MaxFarDelay.Milliseconds() {
		ttl := time.Duration(ms) * time.Millisecond
		fmt.Fprintf(std.Err, "messages still expire after waiting for %s\n", human.Words(ttl))
	}
}

// pausedNote says that groups of a queue are paused, and how to end that.
func pausedNote(name string, groups ...string) string {
	return operator.QueueFor(name, groups...) + " is paused; `balsa queue resume " + name + "` ends that"
}
