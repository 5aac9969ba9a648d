// Package schemacmd has `balsa schema` and `balsa import registry`.
package schemacmd

import (
	"context"
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/schemas"
)

// Cmd is `balsa schema`.
type Cmd struct {
	List          listCmd          `cmd:"" help:"List the subjects, or the versions of one."`
	Show          showCmd          `cmd:"" help:"Print a version of a subject, or the schema of an id."`
	Register      registerCmd      `cmd:"" help:"Add a schema to a subject."`
	Check         checkCmd         `cmd:"" help:"Say whether a subject would accept a schema."`
	Delete        deleteCmd        `cmd:"" help:"Delete a subject, or one of its versions."`
	Compatibility compatibilityCmd `cmd:"" help:"Show or set how new versions are checked."`
	Reserve       reserveCmd       `cmd:"" help:"Make new schemas get ids above a number."`
}

// target is the registry of a command: that of the flags or the profile, or else the cluster's own.
type target struct {
	connect.Connection
	connect.Registry
}

// with runs a command's calls.
func (t *target) with(ctx context.Context, run func(*schemas.API) error) error {
	use, err := t.RegistryInUse(&t.Connection)
	if err != nil {
		return err
	}
	registry, err := connect.OpenRegistry(use)
	if err != nil {
		return err
	}
	if registry == nil {
		return withBuiltin(ctx, &t.Connection, run)
	}
	return explain(run(registry.API(t.Timeout)))
}

func withBuiltin(ctx context.Context, c *connect.Connection, run func(*schemas.API) error) error {
	client, limited, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	registry, err := schemas.FindBuiltin(limited, client)
	if err != nil {
		return err
	}
	if registry == nil {
		return cli.Failf("start each node with `--registry-listen localhost:8081`",
			"the cluster has no schema registry")
	}
	return explain(run(registry.API(c.Timeout)))
}

// explain adds a hint to a registry's refusal.
func explain(err error) error {
	var hint string
	switch _, explained := errors.AsType[*cli.Error](err); {
	case explained:
		return err
	case schemas.IsRefusal(err, sr.ErrSubjectNotFound.Code, sr.ErrVersionNotFound.Code):
		hint = "see `balsa schema list --deleted`"
	case schemas.IsRefusal(err, http.StatusConflict):
		hint = "change the schema, or the level with `balsa schema compatibility SUBJECT --set LEVEL`"
	case schemas.IsRefusal(err, http.StatusUnauthorized):
		hint = "check the user and the password"
	default:
		return err
	}
	return cli.Failf(hint, "%w", err)
}
