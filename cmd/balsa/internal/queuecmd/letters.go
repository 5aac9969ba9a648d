package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/protocol/queue"
)

type deadLettersCmd struct {
	connect.Connection
	connect.Registry
	letterFilter
	Name   string `arg:"" queue:"" help:"Queue whose dead letters to list."`
	Max    int    `short:"n" default:"100" placeholder:"N" help:"Show the oldest N (default ${default})."`
	Errors bool   `help:"Add a column with the worker's last error (default at a terminal)."`
	Output string `short:"o" enum:"table,json" default:"table" help:"table, or json: one object per line."`
}

// Help is shown below the flags.
func (c *deadLettersCmd) Help() string {
	return `Reasons are: rejected, delivery count limit reached, expired. Dead letters are in a queue of their own, which has the
same commands: to delete some of them, receive and acknowledge them. ` + "`balsa queue redrive`" + ` moves them back.`
}

// letterFilter is embedded by the commands that choose among dead letters.
type letterFilter struct {
	Reason    string `placeholder:"TEXT" unbounded:"" help:"Only dead letters whose reason contains this text."`
	LastError string `placeholder:"TEXT" unbounded:"" help:"Only dead letters whose last error contains this text."`
	MatchKey  string `placeholder:"REGEXP" unbounded:"" help:"Only dead letters whose key matches."`
	Group     string `short:"g" placeholder:"NAME" help:"Only dead letters that this group gave up."`
}

// filter returns the filter that the flags ask for.
func (f *letterFilter) filter() (queue.LetterFilter, error) {
	filter := queue.LetterFilter{Reason: f.Reason, LastError: f.LastError, Group: f.Group}
	if f.MatchKey == "" {
		return filter, nil
	}
	key, err := regexp.Compile(f.MatchKey)
	if err != nil {
		return filter, cli.Usagef("write a regular expression, such as ^user-", "--match-key: %w", err)
	}
	filter.Key = key
	return filter, nil
}

// Run prints the dead letters, the oldest first.
func (c *deadLettersCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.Max < 1 || c.Max > maxReceive {
		return cli.Usagef("", "--max must be 1 to %d", maxReceive)
	}
	filter, err := c.filter()
	if err != nil {
		return err
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	session, err := c.Schemas(ctx, &c.Connection, q.kafka)
	if err != nil {
		return err
	}
	decoder := recordcmd.NewDecoder(session, std)
	defer decoder.Finish()
	letters, err := q.letters(ctx, std, c.Name, filter)
	if err != nil {
		return err
	}
	letters = letters[:min(len(letters), c.Max)]
	if c.Output == "json" {
		for _, letter := range letters {
			line := newJSONLetter(letter, decoder.JSON(ctx, letter.Record))
			if err := cli.PrintJSONLine(std.Out, line); err != nil {
				return fmt.Errorf("write output: %w", err)
			}
		}
		return nil
	}
	if len(letters) == 0 {
		fmt.Fprintln(std.Err, "no dead letters")
		return nil
	}
	for i := range letters {
		letters[i].Record = decoder.Text(ctx, letters[i].Record, true)
	}
	if err := printLetters(std, letters, c.Errors); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

// letters returns the dead letters of a queue that match, and tells if there may be more.
func (q *queueClient) letters(
	ctx context.Context, std *cli.Streams, name string, filter queue.LetterFilter,
) ([]queue.DeadLetter, error) {
	found, err := q.DeadLetters(ctx, name, filter)
	for _, topic := range found.Partial {
		fmt.Fprintf(std.Err, "looked at the oldest %d of %s\n", queue.MaxLetters, topic)
	}
	return found.Letters, q.explain(ctx, err)
}

// printLetters prints the table. Scripts take the rest of a line for the value, so they get the
// column of errors only if they ask for it.
func printLetters(std *cli.Streams, letters []queue.DeadLetter, withErrors bool) error {
	header := []any{"died", "from", "group", "deliveries", "reason", "key", "value"}
	if withErrors || cli.IsTerminal(std.Out) {
		header = append(header, "last error")
	} else if slices.ContainsFunc(letters, func(l queue.DeadLetter) bool { return l.LastError != "" }) {
		defer fmt.Fprintln(std.Err, "`balsa queue dead-letters --errors` shows the last errors of the workers")
	}
	g := cli.NewGrid(header...)
	for _, l := range letters {
		from := fmt.Sprintf("%s/%s@%s", l.Topic, cli.Count(l.Partition), cli.Count(l.Offset))
		row := []any{
			clock(l.At), from, l.Group, cli.Count(l.Deliveries), l.Reason,
			short(l.Record.Key), short(l.Record.Value), cmp.Or(l.LastError, "-"),
		}
		g.Add(row[:len(header)]...)
	}
	return g.Write(std.Out)
}

// jsonLetter is one line of --output json: the record, and where it came from.
type jsonLetter struct {
	From       jsonPlace `json:"from"`
	Group      string    `json:"group"`
	Deliveries int64     `json:"deliveries"`
	Reason     string    `json:"reason"`
	LastError  string    `json:"last_error,omitempty"`
	Died       int64     `json:"died"` // milliseconds since the epoch
	recordcmd.JSON
}

type jsonPlace struct {
	Topic     string `json:"topic"`
	Partition int64  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func newJSONLetter(l queue.DeadLetter, record recordcmd.JSON) jsonLetter {
	return jsonLetter{
		From: jsonPlace{l.Topic, l.Partition, l.Offset}, Group: l.Group, Deliveries: l.Deliveries, Reason: l.Reason,
		LastError: l.LastError, Died: l.At.UnixMilli(), JSON: record,
	}
}
