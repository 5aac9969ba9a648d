package recordcmd

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/client/schemas"
)

// SchemaFlags are embedded by the commands that write records with a schema.
type SchemaFlags struct {
	connect.Registry
	ValueMessage string `group:"Schema registry" placeholder:"NAME" help:"Protobuf message of values (default: first)."`
	KeyMessage   string `group:"Schema registry" placeholder:"NAME" help:"Protobuf message of keys (default: first)."`
}

const rawHint = "`--schema-registry none` sends the input as it is"

// partEncoder encodes the keys or the values of the input.
type partEncoder struct {
	latest *schemas.Encoder // nil: the topic has no such subject
	chosen bool             // a flag names the Protobuf message
	exact  func(schemas.Schema) (*schemas.Encoder, error)
	// keeps says whether a copy keeps a schema that is not the latest. A key does if it can, because
	// with other bytes it would be another key.
	keeps func(schemas.Schema) (bool, error)
}

// LoadSchemas asks the registry, if there is one, for the latest schemas of the topic. From then
// on, Record encodes with them.
func (c *ProduceCmd) LoadSchemas(
	ctx context.Context, std *cli.Streams, conn *connect.Connection, flags SchemaFlags,
) error {
	session, err := flags.Schemas(conn)
	switch {
	case err != nil:
		return err
	case session == nil && flags.KeyMessage+flags.ValueMessage != "":
		return cli.Usagef("", "--key-message and --value-message need --schema-registry")
	case flags.SchemaRegistry == connect.NoRegistry:
		return nil
	}
	load := func(part schemas.Part, message string) (e partEncoder, err error) {
		e.chosen = message != ""
		e.exact = func(schema schemas.Schema) (*schemas.Encoder, error) {
			return session.Exact(context.WithoutCancel(ctx), c.Topic, part, schema)
		}
		e.keeps = func(schema schemas.Schema) (bool, error) {
			if part != schemas.Key || e.chosen || schema == e.latest.Schema {
				return false, nil
			}
			return session.InSubject(context.WithoutCancel(ctx), c.Topic, part, schema)
		}
		e.latest, err = session.Latest(ctx, c.Topic, part, message)
		return e, err
	}
	c.values, err = load(schemas.Value, flags.ValueMessage)
	if err == nil && (c.Key != "" || c.KeySeparator != "" || c.Input == inputJSON) {
		c.keys, err = load(schemas.Key, flags.KeyMessage)
	}
	if err != nil {
		return cli.Failf(rawHint, "nothing was sent: %w", err)
	}
	if session != nil && c.values.latest == nil && c.Input != inputJSON && !c.Quiet {
		cli.Warnf(std, "the registry has no subject %s: values are sent as they are", schemas.Value.Subject(c.Topic))
	}
	return nil
}

// encode encodes a record of the input. number is its line.
func (c *ProduceCmd) encode(number int, record *kgo.Record, from lineOrigin) error {
	err := c.keys.encode(record, from.Key)
	if err == nil {
		err = c.values.encode(record, from.Value)
	}
	if err != nil {
		return cli.Failf(rawHint, "line %d: %w", number, err)
	}
	return nil
}

// encode prefers the topic's own subject to the schema that a copied record had, because the
// record may come from another registry.
func (e partEncoder) encode(record *kgo.Record, was partEncoding) (err error) {
	if was.Raw || e.exact == nil {
		return nil
	}
	encoder, keeps := e.latest, e.latest == nil
	if !keeps && was.Schema != nil {
		keeps, err = e.keeps(*was.Schema)
	}
	switch {
	case was.Schema == nil || err != nil:
	case keeps:
		encoder, err = e.exact(*was.Schema)
	case !e.chosen && slices.Contains(encoder.Messages(), was.Schema.Message):
		encoder, err = encoder.WithMessage(was.Schema.Message)
	}
	if err != nil {
		return err
	}
	return encoder.Encode(record)
}
