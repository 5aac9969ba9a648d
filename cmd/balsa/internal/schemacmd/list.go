package schemacmd

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
	"balsa/protocol/rules/registering"
)

type listCmd struct {
	target
	cli.Format
	Subject string `arg:"" optional:"" help:"List the versions of this subject."`
	Deleted bool   `help:"Include what is deleted softly."`
}

// Run lists the latest version of each subject, or all versions of one.
func (c *listCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.with(ctx, func(api *schemas.API) error {
		all, err := c.find(ctx, api)
		if err != nil {
			return err
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, all)
		}
		if len(all) == 0 {
			fmt.Fprintln(std.Err, "no subjects; add one with `balsa schema register SUBJECT FILE`")
			return nil
		}
		g := cli.NewGrid("subject", "version", "id", "type", "references", "state")
		for _, s := range all {
			state := "live"
			if s.Deleted {
				state = "deleted"
			}
			g.Add(s.Subject, int(s.Version), int(s.ID), s.Type, len(s.References), state)
		}
		g.Print(std.Out)
		return nil
	})
}

func (c *listCmd) find(ctx context.Context, api *schemas.API) ([]registering.Schema, error) {
	if c.Subject == "" {
		names, err := api.Subjects(ctx, c.Deleted)
		if err != nil {
			return nil, err
		}
		return api.Latest(ctx, names, c.Deleted)
	}
	numbers, err := api.Versions(ctx, c.Subject, c.Deleted)
	all := make([]registering.Schema, len(numbers))
	for i := 0; i < len(numbers) && err == nil; i++ {
		all[i], err = api.Version(ctx, c.Subject, numbers[i], true)
		all[i].Schema = ""
	}
	return all, err
}
