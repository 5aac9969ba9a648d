package commands

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

type groupDescribeCmd struct {
	connect.Connection
	cli.Format
	Groups []string `arg:"" name:"group" help:"Groups to describe."`
}

type describedGroup struct {
	Group       string            `json:"group"`
	State       string            `json:"state"`
	Protocol    string            `json:"protocol"`
	Coordinator int32             `json:"coordinator"`
	TotalLag    int64             `json:"total_lag"` // of the partitions whose lag is known
	Members     []describedMember `json:"members"`
	Offsets     []describedOffset `json:"offsets"`
	History     operator.History  `json:"history"`
	AMQPQueue   string            `json:"amqp_queue,omitempty"` // see QueueNames.Other
}

type describedMember struct {
	MemberID   string             `json:"member_id"`
	InstanceID string             `json:"instance_id,omitempty"`
	ClientID   string             `json:"client_id"`
	Host       string             `json:"host"`
	Assigned   map[string][]int32 `json:"assigned"`
}

type describedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`    // -1: none
	Start     int64  `json:"start_offset"` // -1: unknown
	End       int64  `json:"end"`          // -1: unknown
	Lag       int64  `json:"lag"`          // -1: unknown
	MemberID  string `json:"member_id,omitempty"`
	ClientID  string `json:"client_id,omitempty"`
}

// Run shows groups in the order they were named.
func (c *groupDescribeCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	deadline := time.Now().Add(cli.LeaderTimeout) // all groups share one wait
	var groups []describedGroup
	names := cluster.QueueNames(ctx, c.Groups...)
	for _, name := range c.Groups {
		cluster.LeaderTimeout = time.Until(deadline)
		group, err := cluster.Group(ctx, name)
		if err != nil {
			return cli.ExplainTopicError(ctx, cluster, err)
		}
		coordinator, err := cluster.Coordinator(ctx, name)
		if err != nil {
			return err
		}
		described := describeGroup(group, coordinator)
		described.History = cluster.GroupHistory(ctx, *group)[0]
		described.AMQPQueue = names.Other(name)
		groups = append(groups, described)
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, groups)
	}
	for i, group := range groups {
		if i > 0 {
			fmt.Fprintln(std.Out)
		}
		group.print(std.Out)
	}
	return nil
}

func describeGroup(g *operator.Group, coordinator int32) describedGroup {
	group := describedGroup{
		Group: g.Name, State: g.State, Protocol: g.Assignor, Coordinator: coordinator, TotalLag: g.Lag(),
		Members: []describedMember{}, Offsets: []describedOffset{},
	}
	for _, m := range g.Members {
		assigned := map[string][]int32{}
		for _, p := range m.Reads {
			assigned[p.Topic] = append(assigned[p.Topic], p.Number)
		}
		group.Members = append(group.Members, describedMember{m.ID, m.Instance, m.Client, m.Host, assigned})
	}
	for _, p := range g.Progress {
		offset := describedOffset{Topic: p.Topic, Partition: p.Number, Committed: p.Committed, Start: p.Start, End: p.End, Lag: p.Lag}
		if p.Member != nil {
			offset.MemberID, offset.ClientID = p.Member.ID, p.Member.Client
		}
		group.Offsets = append(group.Offsets, offset)
	}
	return group
}

func (d *describedGroup) print(w io.Writer) {
	lag := strconv.FormatInt(d.TotalLag, 10)
	if slices.ContainsFunc(d.Offsets, func(offset describedOffset) bool { return offset.Lag < 0 }) {
		lag = "at least " + lag
	} else if len(d.Offsets) == 0 { // brokers leave out the other topics
		lag = "unknown: no offsets in topics that you may describe"
	}
	fmt.Fprintf(w, "group %s  state %s  coordinator %d  members %d  lag %s\n", d.Group, d.State, d.Coordinator, len(d.Members), lag)
	if d.AMQPQueue != "" {
		fmt.Fprintln(w, "AMQP queue", d.AMQPQueue)
	}
	fmt.Fprintln(w, d.History.BacklogLine("lag", time.Local))
	if len(d.Members) > 0 {
		members := cli.NewGrid("member", "client", "host", "assigned")
		for _, member := range d.Members {
			members.Add(member.MemberID, member.ClientID, member.Host, assignment(member.Assigned))
		}
		members.Print(w)
		fmt.Fprintln(w)
	}
	offsets := cli.NewGrid("topic", "partition", "committed", "end", "lag", "member")
	missed := int64(0)
	for _, offset := range d.Offsets {
		if offset.Committed >= 0 {
			missed += max(0, offset.Start-offset.Committed)
		}
		member := offset.MemberID
		if member == "" {
			member = "-"
		}
		offsets.Add(offset.Topic, int64(offset.Partition), cli.Count(offset.Committed),
			cli.Count(offset.End), cli.Count(offset.Lag), member)
	}
	if len(d.Offsets) > 0 {
		offsets.Print(w)
	}
	if missed > 0 {
		fmt.Fprintf(w, "%s deleted before the group read them\n", human.Plural(missed, "record"))
	}
}

// assignment writes orders[0,1] payments[2].
func assignment(assigned map[string][]int32) string {
	var parts []string
	for topic, partitions := range assigned {
		ids := make([]string, 0, len(partitions))
		for _, partition := range partitions {
			ids = append(ids, strconv.Itoa(int(partition)))
		}
		parts = append(parts, topic+"["+strings.Join(ids, ",")+"]")
	}
	if len(parts) == 0 {
		return "-"
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}
