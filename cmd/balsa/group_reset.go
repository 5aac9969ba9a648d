package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/human"
	"balsa/internal/safetext"
)

type groupResetCmd struct {
	connect.Connection
	show.Format
	Group string   `arg:"" help:"Group to move. It must have no members."`
	Topic []string `short:"t" xor:"topics" sep:"none" placeholder:"TOPIC[:P,P]" help:"Topic, or some of its partitions, may be repeated (default: all topics with a commit)."`

	ToEarliest bool   `xor:"to" help:"To the first record."`
	ToLatest   bool   `xor:"to" help:"Behind the last record."`
	ToOffset   *int64 `xor:"to" placeholder:"N" help:"To this offset."`
	ToTime     string `xor:"to" placeholder:"TIME" help:"To the first record at or after a time, such as 08:30, 2026-01-31 or 1h (ago)."`
	ShiftBy    *int64 `xor:"to" placeholder:"N" help:"Forward by N records, or back if negative."`

	Execute bool `xor:"execute" help:"Do it. Without this flag the plan is only shown."`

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

// plannedOffset is one line of the plan.
type plannedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"` // -1: none
	New       int64  `json:"new"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"` // after the reset
}

// Run prints the plan. With --execute it commits the new offsets.
func (c *groupResetCmd) Run(ctx context.Context, std *stdio.Streams) error {
	if err := c.readTime(std, time.Now()); err != nil {
		return err
	}
	if !c.ToEarliest && !c.ToLatest && c.ToOffset == nil && c.ToTime == "" && c.ShiftBy == nil {
		return exit.Usagef("", "give one of --to-earliest, --to-latest, --to-offset, --to-time and --shift-by")
	}
	admin, ctx, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	group, err := c.group(ctx, admin)
	if err != nil {
		return err
	}
	plan, err := c.plan(ctx, admin, group)
	if err != nil {
		return err
	}
	if len(group.Members) > 0 {
		return exit.Failf("stop its consumers first; `balsa group describe "+safetext.Arguments(c.Group)+"` shows them",
			"group %s has %s, which would overwrite the reset", c.Group, show.Plural(int64(len(group.Members)), "member"))
	}
	if c.Execute {
		if err := c.commit(ctx, admin, group.ProtocolType, plan); err != nil {
			return err
		}
	}
	if c.JSON() {
		return show.JSON(std.Out, map[string]any{"group": c.Group, "executed": c.Execute, "offsets": plan})
	}
	c.print(std, plan)
	return nil
}

// readTime reads --to-time, and tells the user how it was understood.
func (c *groupResetCmd) readTime(std *stdio.Streams, now time.Time) (err error) {
	zone := now.Location()
	if c.ToDatetime != "" {
		zone = time.UTC
	}
	if c.ToTime = cmp.Or(c.ToTime, c.ToDatetime, c.ByDuration); c.ToTime == "" {
		return nil
	}
	if c.at, err = human.Time(strings.TrimPrefix(c.ToTime, "time:"), now.In(zone), human.Past); err != nil {
		return exit.Usagef("", "%w", err)
	}
	fmt.Fprintf(std.Err, "to the first record at or after %s\n", human.Describe(c.at, now))
	return nil
}

// group describes the group. With --topic the group need not exist, because a reset can also set
// the start of a future group.
func (c *groupResetCmd) group(ctx context.Context, admin *kadm.Client) (groupLag, error) {
	group, err := existingGroup(ctx, &c.Connection, admin, c.Group)
	if err != nil && (group.State == "Dead" || isGroupMissing(group.DescribeErr)) && len(c.Topic) > 0 {
		return group, nil
	}
	return group, err
}

func (c *groupResetCmd) plan(ctx context.Context, admin *kadm.Client, group groupLag) ([]plannedOffset, error) {
	wanted, err := c.partitions(ctx, admin, group)
	if err != nil {
		return nil, err
	}
	topics := wanted.Topics()
	starts, err := inspect.ListOffsets(ctx, admin.ListStartOffsets, topics...)
	if err != nil {
		return nil, err
	}
	ends, err := inspect.ListOffsets(ctx, admin.ListEndOffsets, topics...)
	if err != nil {
		return nil, err
	}
	var times kadm.ListedOffsets
	if c.ToTime != "" {
		if times, err = admin.ListOffsetsAfterMilli(ctx, c.at.UnixMilli(), topics...); err != nil {
			return nil, err
		}
	}
	var plan []plannedOffset
	for _, topic := range wanted.Sorted() {
		for _, p := range slices.Sorted(slices.Values(topic.Partitions)) {
			start, end := inspect.OffsetOf(starts, topic.Topic, p), inspect.OffsetOf(ends, topic.Topic, p)
			if start < 0 || end < 0 {
				return nil, inspect.Leaderless(topic.Topic, p)
			}
			committed := int64(-1)
			if lag, ok := group.Lag.Lookup(topic.Topic, p); ok {
				committed = lag.Commit.At
			}
			to := c.target(committed, start, end, inspect.OffsetOf(times, topic.Topic, p))
			plan = append(plan, plannedOffset{topic.Topic, p, committed, to, end, end - to})
		}
	}
	return plan, nil
}

// target is the new offset of one partition.
func (c *groupResetCmd) target(committed, start, end, atTime int64) int64 {
	to := start
	switch {
	case c.ToLatest:
		to = end
	case c.ToOffset != nil:
		to = *c.ToOffset
	case c.ToTime != "" && atTime >= 0:
		to = atTime
	case c.ToTime != "":
		to = end
	case c.ShiftBy != nil:
		to = max(committed, start) + *c.ShiftBy
	}
	return max(start, min(to, end))
}

// partitions returns the partitions that --topic names, or all with a committed offset.
func (c *groupResetCmd) partitions(ctx context.Context, admin *kadm.Client, group groupLag) (kadm.TopicsSet, error) {
	wanted := kadm.TopicsSet{}
	if len(c.Topic) == 0 {
		for _, lag := range group.Lag.Sorted() {
			wanted.Add(lag.Topic, lag.Partition)
		}
		if len(wanted) == 0 {
			return nil, exit.Usagef("name topics with --topic", "group %s has no commits", c.Group)
		}
		return wanted, nil
	}
	for _, entry := range c.Topic {
		name, list, some := strings.Cut(entry, ":")
		details, err := inspect.KnownTopics(ctx, admin, name)
		if err != nil {
			return nil, err
		}
		if !some {
			wanted.Add(name, details[name].Partitions.Numbers()...)
			continue
		}
		for text := range strings.SplitSeq(list, ",") {
			number, err := strconv.ParseInt(text, 10, 32)
			if _, ok := details[name].Partitions[int32(number)]; err != nil || !ok {
				return nil, exit.Usagef("see `balsa topic describe "+name+"`", "topic %s has no partition %q", name, text)
			}
			wanted.Add(name, int32(number))
		}
	}
	return wanted, nil
}

func (c *groupResetCmd) commit(ctx context.Context, admin *kadm.Client, protocol string, plan []plannedOffset) error {
	offsets := kadm.Offsets{}
	for _, planned := range plan {
		offsets.AddOffset(planned.Topic, planned.Partition, planned.New, -1)
	}
	var err error
	if protocol == shareProtocol {
		var altered kadm.AlterShareGroupOffsetsResponses
		if altered, err = admin.AlterShareGroupOffsets(ctx, c.Group, offsets); err == nil {
			err = altered.Error()
		}
	} else {
		err = admin.CommitAllOffsets(ctx, c.Group, offsets)
	}
	if err != nil {
		return fmt.Errorf("commit offsets of group %s: %w", c.Group, err)
	}
	return nil
}

func (c *groupResetCmd) print(std *stdio.Streams, plan []plannedOffset) {
	g := show.NewGrid("topic", "partition", "committed", "new", "end", "lag")
	for _, planned := range plan {
		g.Add(planned.Topic, int64(planned.Partition), show.Count(planned.Committed), show.Count(planned.New), show.Count(planned.End), show.Count(planned.Lag))
	}
	g.Print(std.Out)
	if c.Execute {
		fmt.Fprintf(std.Err, "group %s: %s reset\n", c.Group, show.Plural(int64(len(plan)), "partition"))
		return
	}
	fmt.Fprintln(std.Err, "nothing changed yet; add --execute to do it")
}
