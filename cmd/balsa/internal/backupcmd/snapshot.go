package backupcmd

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/archiving"
	"balsa/server/archive/backup"
)

type snapshotCmd struct {
	connect.Connection
	Wait time.Duration `default:"10m" help:"How long to wait for the snapshots. The nodes go on after that."`
}

// Run orders new snapshots, and waits until a point that rests on them is confirmed.
func (c *snapshotCmd) Run(ctx context.Context, std *cli.Streams) error {
	r, err := dialRunning(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer r.done()
	a, err := r.archive(ctx)
	switch {
	case err != nil:
		return err
	case !a.Backup:
		return cli.Failf("start the nodes with the setting backup", "this cluster has no backup")
	case a.Fenced:
		return cli.Failf(a.Problems[0].Remedy, "this cluster cannot write snapshots%s", firstProblem(a))
	}
	var now time.Time // by the nodes' clocks, which date the snapshots
	for _, h := range a.Reports {
		if h.Now.After(now) {
			now = h.Now
		}
	}
	if err := r.order(ctx, archiving.SnapshotConfig, strconv.FormatInt(now.UnixMilli(), 10)); err != nil {
		return err
	}
	// Within a period each node has learned of the order, and has dropped its earlier proof.
	known := time.Now().Add(backup.Period)
	a, ok, err := r.await(ctx, c.Wait, func(a *operator.Archive) bool {
		return time.Now().After(known) && a.BackupConfirmed && a.BackupPoint.After(now)
	})
	if err != nil {
		return err
	}
	if !ok {
		return cli.Failf("the nodes go on: see `balsa cluster status`",
			"the new snapshots are not complete yet%s", firstProblem(a))
	}
	fmt.Fprintf(std.Out, "all partitions have new snapshots; the backup is confirmed up to %s\n",
		backup.FormatTime(a.BackupPoint.UnixMilli()))
	return nil
}
