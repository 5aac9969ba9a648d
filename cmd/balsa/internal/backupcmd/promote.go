package backupcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/archiving"
	"balsa/server/archive/lease"
)

type promoteCmd struct {
	connect.Connection
	cli.Confirmation
	Force bool `help:"Promote although the original still runs. It then stops writing to the archive."`
}

// Help is shown below the flags.
func (c *promoteCmd) Help() string {
	return `A cluster that was started from old disk images only reads its archive. After this command it writes again,
in a new timeline. The abandoned history stays for backup-retention:
` + "`balsa backup list`" + ` shows its times, and --at restores them.

A cluster that was moved or rebooted may be a copy too, so it deletes nothing from the archive for three days.
This command confirms that it is the original, and ends that wait. See docs/archive.md#copies-of-a-node.`
}

// promoteWait bounds each wait for the nodes. They need up to lease.LongestWatch to see that nobody
// renews a lease.
const promoteWait = lease.LongestWatch + lease.WatchTime

// Run orders the promotion, and waits until all nodes write.
func (c *promoteCmd) Run(ctx context.Context, std *cli.Streams) error {
	r, err := dialRunning(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer r.done()
	a, err := c.awaitLeases(ctx, std, r)
	if err != nil {
		return err
	}
	if !a.Fenced && !a.FrozenUntil.IsZero() {
		return c.confirmOriginal(ctx, std, r, a)
	}
	if !a.Fenced {
		fmt.Fprintf(std.Out, "nothing to promote: this cluster writes to %s, in timeline %d\n", a.Location, a.Timeline)
		return nil
	}
	action := fmt.Sprintf("abandon everything in %s that this cluster does not have", a.Location)
	if err := c.Consent(ctx, std, action); err != nil {
		return err
	}
	promotion := archiving.Promote{Timeline: a.Timeline + 1, ID: rand.Text()}
	if err := r.order(ctx, archiving.PromoteConfig, promotion.String()); err != nil {
		return err
	}
	a, ok, err := r.await(ctx, promoteWait, func(a *operator.Archive) bool {
		return find(a, func(n *protocol.ArchiveHealth) bool {
			return !n.Leased || n.Timeline != promotion.Timeline
		}) == nil
	})
	if err != nil {
		return err
	}
	if !ok {
		return cli.Failf("the nodes keep trying: see `balsa cluster status`",
			"not all nodes write yet%s", firstProblem(a))
	}
	fmt.Fprintf(std.Out, "promoted: this cluster writes to %s, in timeline %d\n", a.Location, promotion.Timeline)
	if a.Backup {
		fmt.Fprintln(std.Out, "the abandoned history stays for backup-retention; `balsa backup list` shows its times")
	}
	return nil
}

// confirmOriginal ends the freezes of a cluster that may be a copy.
func (c *promoteCmd) confirmOriginal(ctx context.Context, std *cli.Streams, r *running, a *operator.Archive) error {
	action := "take this cluster for the original, and let it delete from " + a.Location
	if err := c.Consent(ctx, std, action); err != nil {
		return err
	}
	if err := r.order(ctx, archiving.ConfirmConfig, strconv.FormatInt(a.FrozenUntil.UnixMilli(), 10)); err != nil {
		return err
	}
	a, ok, err := r.await(ctx, promoteWait, func(a *operator.Archive) bool { return a.FrozenUntil.IsZero() })
	if err != nil {
		return err
	}
	if !ok {
		return cli.Failf("run the command again", "a node still waits with its deletions%s", firstProblem(a))
	}
	fmt.Fprintf(std.Out, "confirmed: this cluster writes to %s and deletes there, in timeline %d\n",
		a.Location, a.Timeline)
	return nil
}

// awaitLeases waits until each node has its lease or is fenced, and no original uses the archive.
func (c *promoteCmd) awaitLeases(ctx context.Context, std *cli.Streams, r *running) (*operator.Archive, error) {
	undecided := func(n *protocol.ArchiveHealth) bool { return !n.Leased && n.Copy == "" }
	contested := func(n *protocol.ArchiveHealth) bool { return n.Rival != "" && !c.Force }
	told := false
	a, _, err := r.await(ctx, promoteWait, func(a *operator.Archive) bool {
		ready := find(a, undecided) == nil && find(a, contested) == nil
		if !ready && !told {
			told = true
			fmt.Fprintln(std.Err, "waiting to see whether another cluster writes to the archive")
		}
		return ready
	})
	if err != nil {
		return nil, err
	}
	if h := find(a, contested); h != nil {
		return nil, cli.Failf("stop the original first. --force takes the archive from it, and ends its backup",
			"the original still runs: %s renews the lease of node %d", h.Archive.Rival, h.Node)
	}
	if h := find(a, undecided); h != nil {
		return nil, cli.Failf("all nodes must reach the store",
			"node %d has not compared its data with the archive%s", h.Node, firstProblem(a))
	}
	return a, nil
}

// find returns the first report that matches, or nil.
func find(a *operator.Archive, matches func(*protocol.ArchiveHealth) bool) *protocol.Health {
	if i := slices.IndexFunc(a.Reports, func(h *protocol.Health) bool { return matches(h.Archive) }); i >= 0 {
		return a.Reports[i]
	}
	return nil
}
