package commands

type groupCmd struct {
	List         groupListCmd     `cmd:"" help:"List consumer groups."`
	Describe     groupDescribeCmd `cmd:"" help:"Show members and lag of groups."`
	ResetOffsets groupResetCmd    `cmd:"" help:"Move a group to other offsets; shows the plan unless --execute."`
	Delete       groupDeleteCmd   `cmd:"" help:"Delete groups and their offsets."`
}
