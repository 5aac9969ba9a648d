package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/schemas"
)

// SchemaFlags are embedded by the commands that write records with a schema.
type SchemaFlags struct {
	connect.Registry
	ValueSubject string `group:"Schema registry" placeholder:"NAME" help:"Subject of values (default: TOPIC-value)."`
	KeySubject   string `group:"Schema registry" placeholder:"NAME" help:"Subject of keys (default: TOPIC-key)."`
	ValueMessage string `group:"Schema registry" placeholder:"NAME" help:"Protobuf message of values (default: first)."`
	KeyMessage   string `group:"Schema registry" placeholder:"NAME" help:"Protobuf message of keys (default: first)."`
}

const (
	registryHint   = "check the registry and --schema-registry, and try again"
	plainHint      = "choose one with --value-subject, or send the bytes as they are with --schema-registry none"
	noRegistryHint = "start the nodes with --registry-listen, or name another registry with --schema-registry"
)

// LoadSchemas asks the registry, if there is one, for the latest schemas of the topic. From then
// on, Record encodes with them.
func (c *ProduceCmd) LoadSchemas(
	ctx context.Context, std *cli.Streams, conn *connect.Connection, client *kgo.Client, flags SchemaFlags,
) error {
	session, err := flags.Schemas(ctx, conn, client)
	switch {
	case err != nil:
		return err
	case session == nil && flags.KeyMessage+flags.ValueMessage != "":
		return cli.Usagef(noRegistryHint, "--key-message and --value-message need a schema registry")
	case session == nil && flags.KeySubject+flags.ValueSubject != "":
		return cli.Usagef(noRegistryHint, "--key-subject and --value-subject need a schema registry")
	}
	load := func(part schemas.Part, subject, message string) (e *partEncoder, err error) {
		e = &partEncoder{
			ctx: context.WithoutCancel(ctx), std: std, session: session, topic: c.Topic, part: part,
			subject: cmp.Or(subject, part.Subject(c.Topic)), named: subject != "", chosen: message != "",
			disabled: flags.SchemaRegistry == connect.NoRegistry, warned: map[string]bool{},
			recordSubjects: func() []string { return recordSubjects(ctx, session, client, c.Topic, flags.KeySubject) },
		}
		if subject == "" {
			e.latest, err = session.Latest(ctx, c.Topic, part, message)
		} else {
			e.latest, err = session.OfSubject(ctx, c.Topic, part, subject, message)
		}
		return e, err
	}
	c.values, err = load(schemas.Value, flags.ValueSubject, flags.ValueMessage)
	if err == nil && (c.Key != "" || c.KeySeparator != "" || c.Input == inputJSON) {
		c.keys, err = load(schemas.Key, flags.KeySubject, flags.KeyMessage)
	}
	if err != nil {
		return cli.Failf(c.lookupHint(ctx, session, err), "nothing was sent: %w", err)
	}
	if c.values.latest == nil && c.Input != inputJSON { // before the user types a record
		if err := c.values.checkPlain(nil); err != nil {
			return cli.Failf(plainHint, "nothing was sent: %w", err)
		}
	}
	return nil
}

// recordSubjects returns the subjects named TOPIC-RECORD, except that of the keys and those of topics
// with a longer name. A user who may not list subjects gets none.
func recordSubjects(ctx context.Context, session *schemas.Session, client *kgo.Client, topic, ofKeys string) []string {
	subjects, _ := session.RecordSubjects(ctx, topic)
	if len(subjects) == 0 {
		return nil
	}
	topics, _ := kadm.NewClient(client).ListTopics(ctx) // without them, all subjects count
	names := topics.Names()
	return slices.DeleteFunc(subjects, func(subject string) bool {
		return subject == ofKeys || slices.ContainsFunc(names, func(other string) bool {
			return len(other) > len(topic) && strings.HasPrefix(subject, other+"-")
		})
	})
}

func (c *ProduceCmd) lookupHint(ctx context.Context, session *schemas.Session, err error) string {
	if errors.Is(err, schemas.ErrUnavailable) {
		return registryHint
	}
	if subjects, _ := session.Subjects(ctx, c.Topic); len(subjects) > 0 {
		return "--value-subject and --key-subject choose among the subjects: " + schemas.ListSubjects(subjects)
	}
	return ""
}

// encode encodes a record of the input. number is its line.
func (c *ProduceCmd) encode(number int, record *kgo.Record, from lineOrigin) error {
	e, err := c.keys, c.keys.encode(record, from.Key, from.Topic)
	if err == nil {
		e, err = c.values, c.values.encode(record, from.Value, from.Topic)
	}
	switch {
	case err == nil:
		return nil
	case e.session == nil:
		return cli.Failf("name the registry with --schema-registry", "line %d: %w", number, err)
	case errors.Is(err, errPlainValues):
		return cli.Failf(plainHint, "line %d: %w", number, err)
	case errors.Is(err, schemas.ErrUnavailable):
		return cli.Failf(registryHint, "line %d: %w", number, err)
	}
	hint := "correct this line, or choose another schema with --" + string(e.part) + "-subject"
	if e.latest != nil && len(e.latest.Messages()) > 1 {
		hint += " or --" + string(e.part) + "-message"
	}
	return cli.Failf(hint, "line %d: %w", number, err)
}

// WarnOfSchemas warns if a topic has subjects in the registry. It is for commands that cannot encode.
// sent describes the records that they send.
func WarnOfSchemas(ctx context.Context, std *cli.Streams, session *schemas.Session, topic, sent string) {
	if warning := session.PlainWarning(ctx, topic, sent); warning != "" {
		cli.Warnf(std, "%s", warning)
	}
}
