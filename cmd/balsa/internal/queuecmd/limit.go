package queuecmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

type limitCmd struct {
	connect.Connection
	cli.Format
	Name  string  `arg:"" queue:"" help:"Queue whose limits to show or change."`
	Group string  `short:"g" placeholder:"NAME" help:"Only this group (default: all groups of the queue)."`
	Key   *string `short:"k" placeholder:"KEY" unbounded:"" help:"Override the limit for this key (default: the limit of all other keys)."`
	keyLimits
	Reset bool `help:"Remove the override for --key, or else the limit of all other keys."`
}

// keyLimits are the flags for the limits of a key.
type keyLimits struct {
	PerKey string `placeholder:"N|none" help:"How many messages with the same key can be in flight; with 0 they wait."`
	Rate   string `placeholder:"N/TIME|none" help:"How many messages with the same key are delivered in a time, such as 100/1m."`
}

func (l *keyLimits) check() error {
	if _, err := keylimit.ParseInFlight(l.PerKey); err != nil && l.PerKey != "" {
		return cli.Usagef("", "--per-key: %w", err)
	}
	_, err := keylimit.ParseRate(l.Rate)
	if _, period, _ := strings.Cut(l.Rate, "/"); err == nil {
		err = human.CheckCapitalM(period)
	}
	if err != nil && l.Rate != "" {
		return cli.Usagef("", "--rate: %w", err)
	}
	return nil
}

// Help is shown below the flags.
func (c *limitCmd) Help() string {
	return `A change applies at once, also while workers run. The messages of a partition that have no key count as one key.

Examples:
  balsa queue limit jobs
  balsa queue limit jobs --per-key 5 --rate 100/1m
  balsa queue limit jobs --key acme --per-key 50 --rate none
  balsa queue limit jobs --key acme --reset`
}

// Run changes a limit if a flag asks for it, and shows the limits.
func (c *limitCmd) Run(ctx context.Context, std *cli.Streams) error {
	key, sets := "", c.keyLimits != keyLimits{}
	if c.Key != nil {
		key = *c.Key
	}
	switch err := c.check(); {
	case err != nil:
		return err
	case c.Key != nil && key == "": // a script's empty variable must not change the limit of all keys
		return cli.Usagef("leave it out for the limit of all keys", "--key is empty")
	case strings.ContainsRune(key, utf8.RuneError): // the parser of flags puts it in place of invalid bytes
		return cli.Usagef("a flag takes only text; SetLimit of package protocol/queue takes any key",
			"--key %.60q is not UTF-8", key)
	case len(key) > keylimit.MaxExceptionKey:
		return cli.Usagef("", "--key has %d bytes, and the key of an override can have at most %d",
			len(key), keylimit.MaxExceptionKey)
	case c.Reset && sets:
		return cli.Usagef("", "--reset excludes --per-key and --rate")
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	before, _ := q.Limits(ctx, c.Name, c.Group) // only for notes
	if c.Reset {
		err = q.ResetLimit(ctx, c.Name, c.Group, key)
	} else if sets {
		err = q.SetLimit(ctx, c.Name, queue.Limit{Group: c.Group, Key: key, PerKey: c.PerKey, Rate: c.Rate})
	}
	if err != nil {
		return q.explain(ctx, err)
	}
	limits, err := q.Limits(ctx, c.Name, c.Group)
	if err != nil {
		return q.explain(ctx, err)
	}
	if key == "" && c.limiting() {
		defer notePartitions(std, q.partitionsOf(ctx, c.Name), true, false)
	}
	defer q.noteLimits(ctx, std, c.Name, before, limits)
	other := func(l queue.Limit) bool { return key != "" && l.Key != "" && l.Key != key }
	return c.print(std, slices.DeleteFunc(slices.Clone(limits), other))
}

func (c *limitCmd) print(std *cli.Streams, limits []queue.Limit) error {
	if c.JSON() {
		return cli.PrintJSON(std.Out, limits)
	}
	g := cli.NewGrid("group", "key", "in flight", "rate")
	for _, l := range limits {
		g.Add(l.Group, keyCell(l.Key), l.PerKey, l.Rate)
	}
	if err := g.Write(std.Out); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

// keyCell returns the key of a limit for a table. It quotes a key that could be taken for another one.
func keyCell(key string) string {
	const each = "(each)"
	switch {
	case key == "":
		return each
	case key == each, key != strings.TrimSpace(key):
		return strconv.Quote(key)
	}
	return cell([]byte(key))
}
