package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/human"
	"balsa/protocol/queue"
)

type redriveCmd struct {
	connect.Connection
	cli.Format
	letterFilter
	Name      string  `arg:"" queue:"" help:"Queue whose dead letters to move back."`
	To        string  `queue:"" placeholder:"QUEUE" help:"Move them to this queue instead."`
	Limit     int     `short:"n" placeholder:"N" help:"Move N at most."`
	Rate      float64 `placeholder:"N" help:"Move N a second at most."`
	Plan      bool    `help:"Only show which would be moved."`
	AllGroups bool    `help:"Give them to every group of the queue."`
}

// Help is shown below the flags.
func (c *redriveCmd) Help() string {
	return `Each dead letter is sent to its queue again as a new message, without the headers that say why it died, and then
acknowledged. So a crash can duplicate a message, but loses none. Only the group that gave it up gets it again.
Dead letters that arrive meanwhile are not moved, so a message that fails again does not loop. If the queue
is full, the remaining messages stay in the dead-letter queue.

In a queue with --unique, a dead letter is deleted if a later message with its id is not done.

Examples:
  balsa queue redrive orders --reason expired --plan
  balsa queue redrive orders --match-key '^user-7' --rate 100`
}

// Run moves the dead letters.
func (c *redriveCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.Limit < 0 || c.Rate < 0 {
		return cli.Usagef("", "--limit and --rate must be positive")
	}
	filter, err := c.filter()
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	if c.Plan {
		return c.plan(ctx, std, q, filter)
	}
	report, err := q.Redrive(ctx, c.Name, queue.RedriveOptions{
		Filter: filter, To: c.To, Limit: c.Limit, Rate: c.Rate, Progress: c.progress(std), AllGroups: c.AllGroups,
	})
	if len(report.From) == 0 { // nothing was begun
		return q.explain(ctx, err)
	}
	if c.JSON() {
		if printErr := cli.PrintJSON(std.Out, report); printErr != nil {
			return printErr
		}
	} else {
		c.print(std, q, report)
		_, paused := errors.AsType[*queue.PausedError](err) // a pause comes between two batches
		if err != nil && !paused && queue.Temporary(err) || errors.Is(err, context.Canceled) {
			fmt.Fprintln(std.Err, "no dead letter is lost: run the command again to move the rest; "+
				"those of the last batch may then arrive twice")
		}
	}
	return q.explain(ctx, err)
}

// progress returns a function that prints the progress, at most once a second.
func (c *redriveCmd) progress(std *cli.Streams) func(moved int, total int64) {
	started := time.Now()
	told := started
	return func(moved int, total int64) {
		if c.JSON() || time.Since(told) < time.Second {
			return
		}
		told = time.Now()
		fmt.Fprintf(std.Err, "%6.1f s  %d of %s moved\n", time.Since(started).Seconds(), moved, human.Plural(total, "dead letter"))
	}
}

func (c *redriveCmd) print(std *cli.Streams, q *queueClient, report queue.Redriven) {
	way := "to " + q.label(cmp.Or(c.To, c.Name))
	if c.To == "" && slices.Contains(report.From, c.Name) { // a dead-letter topic: each goes to its own queue
		way = "from " + q.label(c.Name)
	}
	fmt.Fprintf(std.Err, "moved %s %s in %.1f s", human.Plural(int64(report.Moved), "dead letter"), way, report.Seconds)
	if report.Left > 0 {
		fmt.Fprintf(std.Err, ", left %d", report.Left)
	}
	if report.Held > 0 {
		fmt.Fprintf(std.Err, ", %d in flight", report.Held)
	}
	fmt.Fprintln(std.Err)
	if report.Duplicates > 0 {
		fmt.Fprintf(std.Err, "%s deleted and not stored again: the queue has a message with the same id\n",
			human.Plural(int64(report.Duplicates), "duplicate"))
	}
	if report.Blocked > 0 {
		fmt.Fprintf(std.Err, "%s left: the queue is unique, and another group is not done with the same message; "+
			"redrive again when it is\n", human.Plural(int64(report.Blocked), "dead letter"))
	}
	if report.Orphaned > 0 {
		fmt.Fprintf(std.Err, "%s cannot be moved without --all-groups: their group no longer reads the queue\n",
			human.Plural(int64(report.Orphaned), "dead letter"))
	}
	tellTruncated(std, report.Truncated)
	tellHomeless(std, report.Homeless)
}

// plan prints the dead letters that would be moved.
func (c *redriveCmd) plan(ctx context.Context, std *cli.Streams, q *queueClient, filter queue.LetterFilter) error {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	letters, err := q.letters(ctx, std, c.Name, filter)
	if err != nil {
		return err
	}
	all := len(letters)
	letters = slices.DeleteFunc(letters, func(l queue.DeadLetter) bool { return l.Truncated })
	truncated := all - len(letters)
	letters = slices.DeleteFunc(letters, func(l queue.DeadLetter) bool { return cmp.Or(c.To, l.Queue) == "" })
	homeless := all - truncated - len(letters)
	if c.Limit > 0 {
		letters = letters[:min(len(letters), c.Limit)]
	}
	if c.JSON() {
		lines := []jsonLetter{}
		for _, letter := range letters {
			lines = append(lines, newJSONLetter(letter, recordcmd.NewJSON(letter.Record)))
		}
		return cli.PrintJSON(std.Out, map[string]any{"queue": c.Name, "letters": lines})
	}
	if len(letters) > 0 {
		if err := printLetters(std, letters, false); err != nil {
			return fmt.Errorf("write output: %w", err)
		}
	}
	fmt.Fprintf(std.Err, "%s would be moved to %s\n", human.Plural(int64(len(letters)), "dead letter"), cmp.Or(c.To, c.Name))
	c.tellUnique(ctx, std, q, letters)
	tellTruncated(std, truncated)
	tellHomeless(std, homeless)
	return nil
}

// tellUnique says that a plan may count too many. Only a queue's leaders know which ids are taken.
func (c *redriveCmd) tellUnique(ctx context.Context, std *cli.Streams, q *queueClient, planned []queue.DeadLetter) {
	targets := map[string]bool{}
	for i := range planned {
		targets[cmp.Or(c.To, planned[i].Queue)] = true
	}
	for _, name := range slices.Sorted(maps.Keys(targets)) {
		configs, err := cli.TopicConfigs(ctx, c.Operator(q.kafka), name)
		const effect = "a dead letter is not moved while a message with its id is not done"
		if err != nil {
			fmt.Fprintf(std.Err, "if queue %s is unique, %s\n", name, effect)
		} else if configs.All[queue.ConfigUntil] == "done" {
			fmt.Fprintf(std.Err, "queue %s is unique: %s\n", name, effect)
		}
	}
}

func tellTruncated(std *cli.Streams, n int) {
	if n > 0 {
		fmt.Fprintf(std.Err, "%s cannot be moved: too large for the dead-letter topic, so without key and value there\n", human.Plural(int64(n), "dead letter"))
	}
}

func tellHomeless(std *cli.Streams, n int) {
	if n > 0 {
		fmt.Fprintf(std.Err, "%s cannot be moved without --to: the broker names no queue that they may go back to\n", human.Plural(int64(n), "dead letter"))
	}
}
