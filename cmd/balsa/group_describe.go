package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
)

type groupDescribeCmd struct {
	connect.Connection
	show.Format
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

func isGroupMissing(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) }

// Run shows groups in the order they were named.
func (c *groupDescribeCmd) Run(ctx context.Context, std *stdio.Streams) error {
	admin, ctx, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	var groups []describedGroup
	for _, name := range c.Groups {
		lag, err := existingGroup(ctx, &c.Connection, admin, name)
		if err != nil {
			return err
		}
		groups = append(groups, describeGroup(lag))
	}
	if c.JSON() {
		return show.JSON(std.Out, groups)
	}
	for i, group := range groups {
		if i > 0 {
			fmt.Fprintln(std.Out)
		}
		group.print(std.Out)
	}
	return nil
}

func describeGroup(lag groupLag) describedGroup {
	group := describedGroup{
		Group: lag.Group, State: lag.State, Protocol: lag.Protocol, Coordinator: lag.Coordinator.NodeID,
		Members: []describedMember{}, Offsets: []describedOffset{},
	}
	for _, member := range lag.Members {
		described := describedMember{MemberID: member.MemberID, ClientID: member.ClientID, Host: member.ClientHost, Assigned: lag.partitions(member)}
		if member.InstanceID != nil {
			described.InstanceID = *member.InstanceID
		}
		group.Members = append(group.Members, described)
	}
	for _, partition := range lag.Lag.Sorted() {
		offset := describePartition(partition)
		group.TotalLag += max(0, offset.Lag)
		group.Offsets = append(group.Offsets, offset)
	}
	return group
}

func describePartition(p kadm.GroupMemberLag) describedOffset {
	offset := describedOffset{Topic: p.Topic, Partition: p.Partition, Committed: p.Commit.At, Start: -1, End: -1, Lag: p.Lag}
	if p.Start.Err == nil {
		offset.Start = p.Start.Offset
	}
	if p.End.Err == nil {
		offset.End = p.End.Offset
	}
	if p.Start.Err == nil && p.End.Err == nil {
		offset.Lag = min(p.Lag, max(0, p.End.Offset-p.Start.Offset)) // nobody can read deleted records
	}
	if p.Member != nil {
		offset.MemberID, offset.ClientID = p.Member.MemberID, p.Member.ClientID
	}
	return offset
}

func (d *describedGroup) print(w io.Writer) {
	lag := strconv.FormatInt(d.TotalLag, 10)
	if slices.ContainsFunc(d.Offsets, func(offset describedOffset) bool { return offset.Lag < 0 }) {
		lag = "at least " + lag
	}
	fmt.Fprintf(w, "group %s  state %s  coordinator %d  members %d  lag %s\n", d.Group, d.State, d.Coordinator, len(d.Members), lag)
	if len(d.Members) > 0 {
		members := show.NewGrid("member", "client", "host", "assigned")
		for _, member := range d.Members {
			members.Add(member.MemberID, member.ClientID, member.Host, assignment(member.Assigned))
		}
		members.Print(w)
		fmt.Fprintln(w)
	}
	offsets := show.NewGrid("topic", "partition", "committed", "end", "lag", "member")
	missed := int64(0)
	for _, offset := range d.Offsets {
		if offset.Committed >= 0 {
			missed += max(0, offset.Start-offset.Committed)
		}
		member := offset.MemberID
		if member == "" {
			member = "-"
		}
		offsets.Add(offset.Topic, int64(offset.Partition), show.Count(offset.Committed), show.Count(offset.End), show.Count(offset.Lag), member)
	}
	if len(d.Offsets) > 0 {
		offsets.Print(w)
	}
	if missed > 0 {
		fmt.Fprintf(w, "%s deleted before the group read them\n", show.Plural(missed, "record"))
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
