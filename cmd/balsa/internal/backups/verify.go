package backups

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/archive/backup"
	"balsa/internal/human"
)

type verifyCmd struct {
	Source
	Moment
	Topics []string `placeholder:"NAME" help:"Only these topics, comma separated."`
	Quick  bool     `help:"Of the archived segments, check only that they are there."`
}

// quietAge is longer than an idle cluster leaves its backup alone.
const quietAge = 10 * time.Minute

// Run fails if a restore would lack anything.
func (c *verifyCmd) Run(ctx context.Context, std *stdio.Streams) error {
	source, _, err := c.open(nil)
	if err != nil {
		return err
	}
	request := backup.Request{Source: source, Topics: c.Topics}
	if request.At, err = c.millis(); err != nil {
		return err
	}
	plan, err := request.Plan(ctx)
	if err != nil {
		return explain(err)
	}
	var read atomic.Int64
	stop := stdio.ShowProgress(ctx, std.Err, func() string { return "checked " + human.Bytes(read.Load()) })
	if err = plan.CheckSegments(ctx, plan.Groups); err == nil {
		err = plan.Replay(ctx, func(*backup.Group) backup.Target { return backup.Target{Snapshot: true, Segments: !c.Quick} }, &read)
	}
	if stop(); err != nil {
		return err
	}
	if printLosses(std.Out, plan.Losses); len(plan.Losses) > 0 {
		return exit.Failf("a cluster that has just got the setting backup needs time for its first snapshots: see `balsa cluster status`. "+
			"`balsa restore --partial` restores what is left", "the backup at %s is not complete", backup.FormatTime(plan.Point))
	}
	warnOfLate(ctx, std, plan)
	if age := time.Since(time.UnixMilli(plan.Point)); c.At == "" && age > quietAge {
		stdio.Warnf(std, "the cluster has written nothing for %s: it is stopped, or cannot reach the archive", human.Roughly(age))
	}
	fmt.Fprintf(std.Out, "the backup at %s is complete: %s; checked %s\n", backup.FormatTime(plan.Point), contents(plan), human.Bytes(read.Load()))
	return nil
}

// contents counts the topics and partitions of a plan.
func contents(plan *backup.Plan) string {
	var topics, partitions int64
	for _, g := range plan.Groups {
		if g.Topic.Internal() {
			continue
		}
		if partitions++; g.ID.Partition == 0 {
			topics++
		}
	}
	return human.Plural(topics, "topic") + ", " + human.Plural(partitions, "partition")
}
