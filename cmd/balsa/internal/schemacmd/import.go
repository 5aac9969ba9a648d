package schemacmd

import (
	"context"
	"fmt"
	"sync/atomic"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/schemas"
)

// ImportCmd is `balsa import registry`.
type ImportCmd struct {
	connect.Connection
	cli.Format
	URL              string `arg:"" name:"url" help:"URL of the other registry, such as http://registry:8081."`
	FromUser         string `group:"Source" placeholder:"USER" help:"User at the other registry."`
	FromPasswordFile string `group:"Source" placeholder:"FILE" help:"File with that user's password."`
	FromCAFile       string `group:"Source" placeholder:"FILE" help:"Certificate of its CA (default: the system's)."`
}

// Help is shown below the flags.
func (c *ImportCmd) Help() string {
	return `The command copies all subjects with their ids, GUIDs, versions, soft deletions and levels of compatibility.
It copies no modes, and changes nothing at the source. It needs the right alter on the cluster.

A second run copies new versions and soft deletions, and sets the source's levels again. The command never changes
the schema of an id or a version. If the two registries disagree about one, it names that one, and the exit code is 1.`
}

// Run copies the registry.
func (c *ImportCmd) Run(ctx context.Context, std *cli.Streams) error {
	source, err := c.source()
	if err != nil {
		return err
	}
	return withBuiltin(ctx, &c.Connection, func(api *schemas.API) error {
		var read, done atomic.Int64
		stop := func() {}
		if cli.IsTerminal(std.Err) {
			stop = cli.ShowProgress(ctx, std.Err, func() string {
				return fmt.Sprintf("%d versions read, %d stored", read.Load(), done.Load())
			})
		}
		content, err := source.API(c.Timeout).ReadAll(ctx, &read)
		if err != nil {
			stop()
			return cli.Failf("check the URL, the login and the other registry; nothing was changed", "%w", err)
		}
		result, err := api.Import(ctx, content, &done)
		if stop(); err != nil {
			return cli.Failf("run the command again when the cause is gone", "the import is incomplete: %w", err)
		}
		return c.print(std, result)
	})
}

func (c *ImportCmd) source() (_ *schemas.Registry, err error) {
	use := schemas.Config{URL: c.URL, User: c.FromUser}
	if (c.FromUser == "") != (c.FromPasswordFile == "") {
		return nil, cli.Usagef("", "--from-user and --from-password-file: give both, or neither")
	}
	if c.FromPasswordFile != "" {
		if use.Password, err = connect.ReadPassword(cli.WithHome(c.FromPasswordFile)); err != nil {
			return nil, err
		}
	}
	if c.FromCAFile != "" {
		text, err := cli.ReadTextFile(cli.WithHome(c.FromCAFile))
		if err != nil {
			return nil, cli.Usagef("", "--from-ca-file: %w", err)
		}
		use.CA = string(text)
	}
	source, err := schemas.New(use)
	if err != nil {
		return nil, cli.Usagef("log in with --from-user and --from-password-file", "the other registry: %w", err)
	}
	return source, nil
}

func (c *ImportCmd) print(std *cli.Streams, result *schemas.Imported) (err error) {
	if c.JSON() {
		err = cli.PrintJSON(std.Out, result)
	} else {
		for _, p := range result.Notes {
			cli.Warnf(std, "%s: %s", subjectOf(p), p.Reason)
		}
		for _, p := range result.Failed {
			fmt.Fprintf(std.Out, "not imported: %s: %s\n", subjectOf(p), p.Reason)
		}
		fmt.Fprintf(std.Out, "%s: copied %s, found %d here already; new ids begin at %d or later\n",
			human.Plural(int64(result.Subjects), "subject"), human.Plural(int64(result.Copied), "version"),
			result.Known, result.NextID)
	}
	if n := len(result.Failed); n > 0 {
		return cli.Failf("records with these schemas may be unreadable here, or be decoded wrongly; see docs/moving.md",
			"%d of the source's versions and configs cannot be imported", n)
	}
	return err
}

func subjectOf(p schemas.Problem) string {
	switch {
	case p.Subject == "":
		return "the global config"
	case p.Version == 0:
		return "the config of " + p.Subject
	}
	return fmt.Sprintf("version %d of %s", p.Version, p.Subject)
}
