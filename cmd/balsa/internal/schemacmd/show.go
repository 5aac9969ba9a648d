package schemacmd

import (
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
	"balsa/protocol/rules/registering"
)

// oneVersion is the optional version of a subject. --version would print balsa's own.
type oneVersion struct {
	Version *int32 `arg:"" optional:"" name:"number" help:"Number of a version."`
}

// number returns 0 if no version is named.
func (v *oneVersion) number() (int32, error) {
	switch {
	case v.Version == nil:
		return 0, nil
	case *v.Version < 1:
		return 0, cli.Usagef("", "version %d: versions begin at 1", *v.Version)
	}
	return *v.Version, nil
}

type showCmd struct {
	target
	cli.Format
	Subject string `arg:"" optional:"" help:"Name of the subject."`
	oneVersion
	ID int32 `name:"id" placeholder:"N" help:"Print the schema with this id."`
}

// Help is shown below the flags.
func (c *showCmd) Help() string {
	return `Without a number it prints the latest version. Standard output has only the schema, so this compares two:

  diff <(balsa schema show orders-value 1) <(balsa schema show orders-value 2)`
}

// Run prints the schema.
func (c *showCmd) Run(ctx context.Context, std *cli.Streams) error {
	number, err := c.number()
	if err != nil {
		return err
	}
	if (c.Subject == "") == (c.ID == 0) {
		return cli.Usagef("", "name either a subject or --id")
	}
	return c.with(ctx, func(api *schemas.API) (err error) {
		var s registering.Schema
		if c.Subject == "" {
			s, err = api.ByID(ctx, c.ID)
		} else {
			s, err = api.Version(ctx, c.Subject, number, number != 0)
		}
		if err != nil {
			return err
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, s)
		}
		fmt.Fprintln(std.Err, describe(&s))
		for _, ref := range s.References {
			fmt.Fprintf(std.Err, "%s is version %d of %s\n", ref.Name, ref.Version, ref.Subject)
		}
		for line := range strings.Lines(schemas.Indented(&s)) {
			fmt.Fprintln(std.Out, strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "  "))
		}
		return nil
	})
}

// describe returns a text such as "version 2 of orders-value, AVRO, id 7".
func describe(s *registering.Schema) string {
	text := fmt.Sprintf("%s, id %d", s.Type, s.ID)
	if s.Subject != "" {
		text = fmt.Sprintf("version %d of %s, %s", s.Version, s.Subject, text)
	}
	if s.Deleted {
		text += ", deleted"
	}
	return text
}
