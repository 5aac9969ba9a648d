package schemacmd

import (
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/schemas"
)

type compatibilityCmd struct {
	target
	Subject string `arg:"" optional:"" help:"Name of a subject (default: all that have no level of their own)."`
	Set     string `placeholder:"LEVEL" help:"backward, forward or full, each also with _transitive, or none."`
}

// Help is shown below the flags.
func (c *compatibilityCmd) Help() string {
	return `With backward, a new version must read the records of the latest one. With forward, the latest one must
read those of the new version. full is both. A transitive level compares with all versions.`
}

// Run prints the level, after it has set it.
func (c *compatibilityCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.with(ctx, func(api *schemas.API) (err error) {
		level := strings.ToUpper(strings.ReplaceAll(c.Set, "-", "_"))
		if level == "" {
			level, err = api.Level(ctx, c.Subject)
		} else {
			err = api.SetLevel(ctx, c.Subject, level)
		}
		if err == nil {
			fmt.Fprintln(std.Out, level)
		}
		return err
	})
}

type reserveCmd struct {
	connect.Connection
	ID int32 `arg:"" name:"id" help:"The highest id that may have been given."`
}

// Help is shown below the flags.
func (c *reserveCmd) Help() string {
	return `Use it after all disks of a cluster were set back to an earlier time. Clients and records may then know ids
that the registry has forgotten. A restore and a recovery skip ids by themselves.

It cannot be undone, and ids end at 2147483647.`
}

// mostReserved leaves ids for new schemas after a slip of the finger.
const mostReserved = 2_000_000_000

// Run reserves the ids.
func (c *reserveCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.ID < 1 || c.ID > mostReserved {
		return cli.Usagef("", "id %d: want 1 to %d", c.ID, mostReserved)
	}
	return withBuiltin(ctx, &c.Connection, func(api *schemas.API) error {
		if err := api.Reserve(ctx, c.ID); err != nil {
			return err
		}
		fmt.Fprintf(std.Out, "new schemas get ids above %d\n", c.ID)
		return nil
	})
}
