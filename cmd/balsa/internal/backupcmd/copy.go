package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/server/archive/backup"
	"balsa/server/platform/store"
)

type copyCmd struct {
	Source
	To      string `required:"" placeholder:"PLACE" help:"The bucket or folder: an empty place, or an earlier copy."`
	Compare bool   `help:"Also read the objects that the target has, and replace those that differ."`
	Target  access `embed:"" prefix:"to-" group:"If --to differs from the settings"`
}

// Help is shown below the flags.
func (c *copyCmd) Help() string {
	return `A copy takes what the target lacks, reads it back, and deletes nothing. See docs/archive.md.

Copy while the cluster runs, stop all nodes, copy again, and start them with the new settings:
  balsa archive copy --config balsa.yaml --to s3://bucket/new

The same changes the key:
  balsa archive copy --config balsa.yaml --to s3://bucket/new --to-key-file new.key`
}

// Run fails unless the target has every object that the source had at the beginning and still has.
func (c *copyCmd) Run(ctx context.Context, std *cli.Streams) error {
	job, err := c.job()
	if err != nil {
		return err
	}
	stop := cli.ShowProgress(ctx, std.Err, func() string { return "copied " + human.Bytes(job.Bytes.Load()) })
	result, err := job.Run(ctx)
	if stop(); err != nil {
		return err
	}
	if len(result.Foreign) > 0 {
		cli.Warnf(std, "left out, because they are no part of an archive: %s", strings.Join(result.Foreign, ", "))
	}
	for _, notice := range job.To.Notices() {
		cli.Warnf(std, "%s", notice)
	}
	key := "not encrypted"
	if job.To.Key != "" {
		key = "key " + job.To.Key
	}
	fmt.Fprintf(std.Out, "copied %s (%s) to %s, %s; %d were there already\n",
		human.Plural(result.Copied, "object"), human.Bytes(job.Bytes.Load()), job.To.Location, key, result.Present)
	if printLosses(std.Err, result.Damaged); len(result.Damaged) > 0 {
		return cli.Failf("`balsa backup verify` shows what that costs", "the source has %s, which could not be copied",
			human.Plural(int64(len(result.Damaged)), "damaged object"))
	}
	if result.InUse || result.Vanished > 0 {
		fmt.Fprintln(std.Out, "a node still runs, or did not stop cleanly: copy again when none runs")
	}
	return nil
}

func (c *copyCmd) job() (*backup.Copier, error) {
	if err := store.CheckLocation(c.To); err != nil {
		return nil, cli.Usagef("", "--to: %w", err)
	}
	_, place, err := c.settings(nil)
	if err != nil {
		return nil, err
	}
	job, source := &backup.Copier{Compare: c.Compare}, c.config(&place)
	if job.From, err = store.Open(source); err != nil {
		return nil, err
	}
	// Only --to-key-file none decrypts an archive.
	place.ArchiveKeyFile = cmp.Or(place.ArchiveKeyFile, source.KeyFile)
	target := c.Target.config(c.To, &place)
	target.FollowRegion = true
	job.To, err = store.Open(target)
	return job, err
}
