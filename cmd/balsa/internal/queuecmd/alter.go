package queuecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// settingsGroup is the group of the flags that are settings. Each has the name of a queue.Setting.
const settingsGroup = "Settings"

type alterCmd struct {
	connect.Connection
	cli.Format
	Name     string       `arg:"" queue:"" help:"Queue to change."`
	Group    string       `short:"g" placeholder:"NAME" help:"Group to change (default: the queue's own)."`
	Plan     bool         `help:"Only show what would change."`
	Settings settingFlags `embed:"" group:"Settings"`
}

type settingFlags struct {
	Visibility    string `placeholder:"DURATION" help:"How long a received message is hidden from others."`
	MaxDeliveries string `placeholder:"N" help:"Deliveries before a message is dead-lettered."`
	DeadLetters   string `placeholder:"TOPIC|none" help:"Dead-letter queue; it is created if it is missing."`
	Ordered       bool   `negatable:"" help:"Deliver messages with the same key in order."`
	Fair          bool   `negatable:"" help:"Serve keys round-robin."`
	MaxInFlight   string `placeholder:"N" help:"How many messages of a partition can be in flight."`
	keyLimits
	Filter      string `placeholder:"JSON|none" help:"Deliver only messages whose headers match this policy."`
	TTL         string `name:"ttl" placeholder:"DURATION|none" help:"How long a message waits at most."`
	Delay       string `placeholder:"DURATION" help:"Delay of messages that ask for none."`
	Deduplicate string `placeholder:"id|content|none" help:"Store a repeated message only once."`
	Window      string `placeholder:"DURATION" help:"How long repeated messages are recognised."`
	Unique      bool   `negatable:"" help:"Store no message while one with the same id is not done."`
	MaxMessages string `placeholder:"N|none" help:"How many messages can wait in a partition."`
	MaxBytes    string `placeholder:"N|none" help:"The same for the bytes of their values."`
	Overflow    string `placeholder:"MODE" help:"When full: drop-head, reject-publish, reject-publish-dlx."`
	MaxPriority string `placeholder:"N|none" help:"Use strict priorities from 0 to N, at most 255."`
	Role        string `placeholder:"auto|dead-letters|work" help:"What it is behind a dead-letter exchange of AMQP."`
}

// Help is shown below the flags.
func (c *alterCmd) Help() string {
	return `Only the named settings change: all of them, or none. Workers keep running.
The settings from --ttl on apply to all groups. An empty value restores the default.
In a queue that AMQP has declared, a value overrides the argument and the policy, and an empty
one lets them hold again. A value above the limit of an operator policy is refused.

Examples:
  balsa queue alter jobs --visibility 5m --max-deliveries 10
  balsa queue alter jobs --ttl none --no-fair
  balsa queue alter orders --group billing --rate 100/1m`
}

// Run prints each change and its effect on stored messages.
func (c *alterCmd) Run(ctx context.Context, std *cli.Streams, command *kong.Context) error {
	change := queue.Change{Queue: c.Name, Group: c.Group, Values: map[string]string{}, ValidateOnly: c.Plan}
	for _, element := range command.Path {
		if f := element.Flag; f != nil && f.Group != nil && f.Group.Key == settingsGroup {
			change.Values[f.Name] = fmt.Sprint(f.Target.Interface())
		}
	}
	if len(change.Values) == 0 {
		return cli.Usagef("`balsa queue describe` shows the settings", "name a setting to change, such as --ttl 7d")
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	if err := c.check(ctx, std, q, change.Values); err != nil {
		return q.explain(ctx, err)
	}
	defer q.watchLimits(ctx, std, c.Name)()
	differences, err := q.Change(ctx, change)
	if wrong, ok := errors.AsType[*queue.SettingError](err); ok {
		return cli.Usagef("", "--%w", wrong)
	}
	if err != nil {
		return q.explain(ctx, err)
	}
	return c.print(std, differences)
}

// check covers two cases that Queues.Change ignores: a group without settings to change, and a
// dead-letter exchange.
func (c *alterCmd) check(ctx context.Context, std *cli.Streams, q *queueClient, values map[string]string) error {
	if c.Group != "" && c.Group != c.Name {
		return q.Reads(ctx, c.Group, c.Name)
	}
	if _, named := values["dead-letters"]; !named {
		return nil
	}
	if exchange := q.deadLetterExchange(ctx, c.Name); exchange != "" {
		cli.Warnf(std, "queue %s was declared with dead letters to %s: a dead-letter topic takes its place, "+
			"and without one it applies", c.Name, exchange)
	}
	return nil
}

func (c *alterCmd) print(std *cli.Streams, differences []queue.Difference) error {
	if c.JSON() {
		all := append([]queue.Difference{}, differences...)
		return cli.PrintJSON(std.Out, map[string]any{"queue": c.Name, "plan": c.Plan, "differences": all})
	}
	verb := "changed"
	if c.Plan {
		verb = "would change"
	}
	for _, d := range differences {
		fmt.Fprintln(std.Out, verb, changeText(c.Name, d))
		if note, _ := operator.EffectOnStored(d); note != "" {
			fmt.Fprintln(std.Err, note)
		}
	}
	if len(differences) == 0 {
		fmt.Fprintf(std.Out, "queue %s has these settings already\n", c.Name)
	}
	return nil
}

func changeText(name string, d queue.Difference) string {
	if d.Group != "" && d.Group != name {
		d.Setting += " of group " + d.Group
	}
	if d.Have == d.Want {
		return fmt.Sprintf("only the source of %s, which stays %s", d.Setting, d.Have)
	}
	return fmt.Sprintf("%s from %s to %s", d.Setting, d.Have, d.Want)
}
