package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
)

type groupResetCmd struct {
	connect.Connection
	cli.Format
	Group string   `arg:"" help:"Group to move. It must have no members."`
	Topic []string `short:"t" xor:"topics" sep:"none" placeholder:"TOPIC[:P,P]" help:"Topic, or some of its partitions, may be repeated (default: all topics with a commit)."`

	ToEarliest bool   `xor:"to" help:"To the first record."`
	ToLatest   bool   `xor:"to" help:"Behind the last record."`
	ToOffset   *int64 `xor:"to" placeholder:"N" help:"To this offset."`
	ToTime     string `xor:"to" placeholder:"TIME" help:"To the first record at or after a time, such as 08:30, 2026-01-31 or 1h (ago)."`
	ShiftBy    *int64 `xor:"to" placeholder:"N" help:"Forward by N records, or back if negative."`

	Execute bool `xor:"execute" aliases:"yes" help:"Do it. Without this flag the plan is only shown."`

	// The flags of Kafka's tool.
	ToDatetime string `hidden:"" xor:"to"` // --to-time, but in UTC unless it has a zone
	ByDuration string `hidden:"" xor:"to"`
	AllTopics  bool   `hidden:"" xor:"topics"`
	DryRun     bool   `hidden:"" xor:"execute"`

	at time.Time // of ToTime
}

// Help is shown below the flags.
func (c *groupResetCmd) Help() string {
	return `Offsets outside of a partition's log are moved to its nearest end.

Examples:
  balsa group reset-offsets billing --to-earliest
  balsa group reset-offsets billing --topic orders:0,1 --to-time 2026-01-31T08:00:00Z --execute`
}

// Run prints the plan. With --execute it commits the new offsets.
func (c *groupResetCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.readTime(std, time.Now()); err != nil {
		return err
	}
	if !c.ToEarliest && !c.ToLatest && c.ToOffset == nil && c.ToTime == "" && c.ShiftBy == nil {
		return cli.Usagef("", "give one of --to-earliest, --to-latest, --to-offset, --to-time and --shift-by")
	}
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	group, plan, err := c.plan(ctx, cluster)
	if err != nil {
		return cli.ExplainTopicError(ctx, cluster, err)
	}
	if err := group.CanReset(); err != nil {
		return cli.Failf("stop its consumers first; `balsa group describe "+safetext.Arguments(c.Group)+"` shows them",
			"%w", err)
	}
	if c.Execute {
		if err := cluster.Reset(ctx, group, plan); err != nil {
			return err
		}
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, map[string]any{"group": c.Group, "executed": c.Execute, "offsets": plan})
	}
	c.print(std, plan)
	return nil
}

// readTime reads --to-time, and tells the user how it was understood.
func (c *groupResetCmd) readTime(std *cli.Streams, now time.Time) (err error) {
	zone := now.Location()
	if c.ToDatetime != "" {
		zone = time.UTC
	}
	if c.ToTime = cmp.Or(c.ToTime, c.ToDatetime, c.ByDuration); c.ToTime == "" {
		return nil
	}
	if c.at, err = human.Time(strings.TrimPrefix(c.ToTime, "time:"), now.In(zone), human.Past); err != nil {
		return cli.Usagef("", "%w", err)
	}
	fmt.Fprintf(std.Err, "to the first record at or after %s\n", human.Describe(c.at, now))
	return nil
}

// plan describes the group and plans its reset. With --topic the group need not exist, because a
// reset can also set the start of a future group.
func (c *groupResetCmd) plan(ctx context.Context, cluster *operator.Cluster) (*operator.Group, []operator.Reset, error) {
	group, err := cluster.Group(ctx, c.Group)
	if _, missing := errors.AsType[*operator.NoGroupError](err); missing && len(c.Topic) > 0 {
		group, err = &operator.Group{Name: c.Group}, nil
	}
	if err != nil {
		return nil, nil, err
	}
	partitions, err := c.partitions(ctx, cluster, group)
	if err != nil {
		return nil, nil, err
	}
	cluster.LeaderTimeout = cli.LeaderTimeout // only for the partitions that move
	plan, err := cluster.PlanReset(ctx, group, partitions, c.target())
	return group, plan, err
}

func (c *groupResetCmd) target() operator.Target {
	switch {
	case c.ToLatest:
		return operator.Target{Kind: operator.ToLatest}
	case c.ToOffset != nil:
		return operator.Target{Kind: operator.ToOffset, Value: *c.ToOffset}
	case c.ToTime != "":
		return operator.Target{Kind: operator.ToTime, At: c.at}
	case c.ShiftBy != nil:
		return operator.Target{Kind: operator.ShiftBy, Value: *c.ShiftBy}
	}
	return operator.Target{Kind: operator.ToEarliest}
}

// partitions returns the partitions that --topic names, or all that the group reads.
func (c *groupResetCmd) partitions(ctx context.Context, cluster *operator.Cluster, group *operator.Group) (wanted []operator.Partition, err error) {
	if len(c.Topic) == 0 {
		if len(group.Progress) == 0 {
			return nil, cli.Usagef("name topics with --topic", "group %s has no commits", c.Group)
		}
		return group.Partitions(), nil
	}
	for _, entry := range c.Topic {
		name, list, some := strings.Cut(entry, ":")
		topic, err := cluster.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		if !some {
			wanted = append(wanted, topic.All()...)
			continue
		}
		for text := range strings.SplitSeq(list, ",") {
			number, err := strconv.ParseInt(text, 10, 32)
			if err != nil || !topic.Has(int32(number)) {
				return nil, cli.Usagef("see `balsa topic describe "+name+"`",
					"topic %s has no partition %q", name, text)
			}
			wanted = append(wanted, operator.Partition{Topic: name, Number: int32(number)})
		}
	}
	return wanted, nil
}

func (c *groupResetCmd) print(std *cli.Streams, plan []operator.Reset) {
	g := cli.NewGrid("topic", "partition", "committed", "new", "end", "lag")
	for _, planned := range plan {
		g.Add(planned.Topic, int64(planned.Partition), cli.Count(planned.Committed),
			cli.Count(planned.New), cli.Count(planned.End), cli.Count(planned.Lag))
	}
	g.Print(std.Out)
	if c.Execute {
		fmt.Fprintf(std.Err, "group %s: %s reset\n", c.Group, human.Plural(int64(len(plan)), "partition"))
		return
	}
	fmt.Fprintln(std.Err, "nothing changed yet; add --execute to do it")
}
