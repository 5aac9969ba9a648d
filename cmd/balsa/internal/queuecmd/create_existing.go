package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

// SwitchedOff returns the spec with the settings that a flag turns off, such as --fair=false. For a
// new queue they are off anyway. Create applies only those of the groups.
func (c *CreateCmd) SwitchedOff(command *kong.Context) queue.Spec {
	spec := c.Spec()
	spec.Configs, spec.GroupConfigs = map[string]string{}, map[string]string{}
	maps.Copy(spec.Configs, c.topicConfigs())
	for _, element := range command.Path {
		if element.Flag == nil {
			continue
		}
		switch name := element.Flag.Name; {
		case name == "fair" && !c.Fair:
			spec.GroupConfigs[keylimit.ConfigFair] = ""
		case name == "ordered" && !c.Ordered:
			spec.GroupConfigs[queue.ConfigOrdering] = ""
		case name == "no-dead-letters" && c.NoDeadLetters:
			spec.GroupConfigs[queue.ConfigDeadLetters] = ""
		case name == "unique" && !c.Unique:
			spec.Configs[queue.ConfigUntil] = "window"
		case name == "ttl" && spec.TTL == 0:
			spec.Configs[queue.ConfigRetention] = "-1"
		}
	}
	return spec
}

// comparison says how an existing queue differs from the flags.
type comparison struct {
	differences []queue.Difference
	err         error // why that is unknown
	// toExchange says that its dead letters go to an exchange, which a dead-letter topic would replace.
	toExchange bool
}

// compare returns the spec to create, and how an existing queue differs from it.
func (c *CreateCmd) compare(ctx context.Context, q *queueClient, command *kong.Context) (queue.Spec, comparison) {
	if !c.IfNotExists {
		return c.Spec(), comparison{}
	}
	spec := c.SwitchedOff(command)
	toExchange := spec.DeadLetters == "" && (len(spec.Groups) == 0 || slices.Contains(spec.Groups, c.Name)) &&
		q.deadLetterExchange(ctx, c.Name) != ""
	spec.NoDeadLetters = spec.NoDeadLetters || toExchange
	differences, err := q.Differences(ctx, spec)
	if _, missing := errors.AsType[*queue.NotFoundError](err); missing {
		return c.Spec(), comparison{}
	}
	spec.Configs = nil
	return spec, comparison{differences, err, toExchange}
}

// tell prints the changes, unless the output is JSON, and warns of each flag that had no effect.
func (c *CreateCmd) tell(std *cli.Streams, found comparison) {
	if found.err != nil {
		cli.Warnf(std, "cannot compare queue %s with the flags; its topic stays as it is: %v", c.Name, found.err)
	}
	noted := map[string]bool{} // several groups get a note once
	for _, d := range found.differences {
		switch {
		case !d.Applied:
			flag := d.Setting
			switch {
			case flag == "deduplicate" && c.Deduplicate == "":
				flag = "unique"
			case flag == "unique" && c.Window > 0:
				flag = "window"
			}
			cli.WarnUnchanged(std, "--"+flag, "queue", c.Name, d)
		case c.JSON():
		case d.Setting == "group":
			fmt.Fprintf(std.Out, "added group %s\n", d.Group)
		default:
			fmt.Fprintln(std.Out, "changed", changeText(c.Name, d))
		}
		if note, _ := operator.EffectOnStored(d); note != "" && !noted[note] {
			noted[note] = true
			fmt.Fprintln(std.Err, note)
		}
	}
}

// warnOfUnpaused warns of each group that was added while other groups of the queue are paused.
func (c *CreateCmd) warnOfUnpaused(ctx context.Context, std *cli.Streams, q *queueClient, found comparison) {
	for _, d := range found.differences {
		if d.Setting != "group" {
			continue
		}
		queues, _ := q.List(ctx) // only for a warning
		i := slices.IndexFunc(queues, func(info queue.Info) bool { return info.Name == c.Name })
		if i >= 0 && len(queues[i].Paused) > 0 && !slices.Contains(queues[i].Paused, d.Group) {
			cli.Warnf(std, "the new group %s is not paused, and gets messages; `balsa queue pause %s %s` pauses it",
				d.Group, safetext.Flag("--group", d.Group), safetext.Arguments(c.Name))
		}
	}
}
