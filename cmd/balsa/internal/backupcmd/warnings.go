package backupcmd

import (
	"context"
	"fmt"
	"time"

	"balsa/internal/human"
	"balsa/server/archive/backup"
)

// timeWarnings says how a plan may fall short of the time that was asked for. The plan has been
// replayed. unconfirmed is set if no node has confirmed that time.
func timeWarnings(ctx context.Context, plan *backup.Plan, at int64) (warnings []string, unconfirmed bool) {
	warnings = futureWarning(at)
	gap, unconfirmed, err := plan.Gap(ctx, at)
	if unconfirmed {
		return append(warnings, gapWarning(gap)), true
	}
	var late []*backup.Group
	var since int64
	if err == nil {
		late, since, err = plan.Late(ctx)
	}
	switch {
	case err != nil:
		return append(warnings, fmt.Sprintf("cannot tell whether all partitions end together: %v", err)), true
	case len(late) > 0:
		warnings = append(warnings, fmt.Sprintf(
			"a node was late: the backup of %s, such as %s, ends up to %s earlier. With --at %s all end together",
			human.Plural(int64(len(late)), "partition"), late[0].Name(),
			human.Roughly(time.Duration(plan.Point-since)*time.Millisecond), backup.FormatTime(since)))
	}
	return warnings, false
}

// futureWarning returns a warning if the value of --at has not come yet.
func futureWarning(at int64) []string {
	if at == backup.Latest || at <= time.Now().Add(time.Minute).UnixMilli() {
		return nil
	}
	return []string{fmt.Sprintf("--at is %s, which is in the future, so this is the latest state. "+
		"A time without a zone is in this machine's zone", backup.FormatTime(at))}
}

func gapWarning(gap backup.Gap) string {
	return fmt.Sprintf("records that were written after %s may be missing: %s. The cluster was stopped, "+
		"a partition had no leader, or a node could not write to the archive", backup.FormatTime(gap.From), describeGap(gap))
}

func describeGap(gap backup.Gap) string {
	if gap.To == backup.Latest {
		return "the backup is not confirmed from then on"
	}
	return "the backup is not confirmed again until " + backup.FormatTime(gap.To)
}

// wholeWarning says that a restore has gone back from one point to another.
func wholeWarning(point, asked int64) string {
	return fmt.Sprintf("the backup of some partitions may end at %s, so all end there, and transactions are whole. "+
		"--partial also restores the next %s of the others", backup.FormatTime(point),
		human.Roughly(time.Duration(asked-point)*time.Millisecond))
}
