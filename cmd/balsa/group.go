package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/suggest"
)

type groupCmd struct {
	List         groupListCmd     `cmd:"" help:"List consumer groups."`
	Describe     groupDescribeCmd `cmd:"" help:"Show members and lag of groups."`
	ResetOffsets groupResetCmd    `cmd:"" help:"Move a group to other offsets; shows the plan unless --execute."`
	Delete       groupDeleteCmd   `cmd:"" help:"Delete groups and their offsets."`
}

// existingGroup describes a group of any protocol, or fails with the name that was probably meant.
// Kafka describes a group that does not exist as Dead instead of refusing.
func existingGroup(ctx context.Context, c *connect.Connection, admin *kadm.Client, name string) (groupLag, error) {
	lags, err := admin.Lag(ctx, name)
	if err != nil {
		return groupLag{}, err
	}
	classic := groupLag{DescribedGroupLag: lags[name]}
	if classic.State != "Dead" && classic.DescribeErr == nil {
		return classic, classic.FetchErr
	}
	if classic.State != "Dead" && !isGroupMissing(classic.DescribeErr) {
		return classic, fmt.Errorf("describe group %s: %w", name, classic.DescribeErr)
	}
	if lag, found, err := consumerGroupLag(ctx, admin, name); found || err != nil {
		return lag, err
	}
	if lag, found, err := shareGroupLag(ctx, admin, name); found || err != nil {
		return lag, err
	}
	hint := "list the groups with `balsa group list`"
	if all, err := admin.ListGroups(ctx); err == nil {
		if listed, ok := all[name]; ok && listed.ProtocolType == streamsProtocol {
			return streamsGroupLag(ctx, c, admin, listed)
		} else if ok {
			return classic, exit.Failf("use the tools that come with its clients", "group %s is of the %s protocol, which this command does not know",
				name, cmp.Or(listed.ProtocolType, "another"))
		}
		if near := suggest.Nearest(name, all.Groups()); near != "" {
			hint = "did you mean " + near + "? `balsa group list` shows all groups"
		}
	}
	return classic, exit.Failf(hint, "group %s does not exist", name)
}
