package schemacmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
)

type deleteCmd struct {
	target
	cli.Confirmation
	Subject string `arg:"" help:"Name of the subject."`
	oneVersion
	Permanent bool `help:"Delete for good what was deleted before. Records with these schemas become unreadable."`
}

// Help is shown below the flags.
func (c *deleteCmd) Help() string {
	return `A deleted version is hidden from lists and checks, but still decodes records by its id. Registering the
schema again brings it back, as the next version. The subject's level of compatibility goes with its last version.`
}

// Run deletes the subject or the version.
func (c *deleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	number, err := c.number()
	if err != nil {
		return err
	}
	what, how := "subject "+c.Subject, "; its records can still be read"
	if number != 0 {
		what = fmt.Sprintf("version %d of %s", number, c.Subject)
	}
	return c.with(ctx, func(api *schemas.API) error {
		if c.Permanent {
			how = " for good"
			if _, err := api.Version(ctx, c.Subject, number, true); err != nil {
				return err
			}
			if live, _ := api.Versions(ctx, c.Subject, false); number == 0 && live != nil ||
				slices.Contains(live, number) {
				return cli.Failf("delete it without --permanent first", "%s is not deleted yet", what)
			}
			if err := c.ConfirmLoss(ctx, std, what+" for good, so that its records cannot be decoded"); err != nil {
				return err
			}
		}
		before, _ := api.Level(ctx, c.Subject) // it only adds a warning
		defer func() {
			if after, err := api.Level(ctx, c.Subject); err == nil && before != "" && after != before {
				cli.Warnf(std, "the level %s went with the subject's last version; new versions are checked by %s",
					before, after)
			}
		}()
		switch err := api.Delete(ctx, c.Subject, number, c.Permanent); {
		case schemas.IsRefusal(err, sr.ErrSubjectSoftDeleted.Code, sr.ErrSchemaVersionSoftDeleted.Code):
			fmt.Fprintf(std.Out, "%s is deleted already\n", what)
		case err != nil:
			return err
		default:
			fmt.Fprintf(std.Out, "deleted %s%s\n", what, how)
		}
		return nil
	})
}
