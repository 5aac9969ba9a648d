package recordcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
)

// partEncoder encodes the keys or the values of the input. A nil one changes nothing. It warns even
// with --quiet, because a record that consumers cannot decode may stop them.
type partEncoder struct {
	ctx     context.Context // does not end: the records that were read are still sent after an interrupt
	std     *cli.Streams
	session *schemas.Session // nil: there is no registry
	topic   string
	part    schemas.Part
	subject string

	latest   *schemas.Encoder // nil: there is no such subject
	named    bool             // a flag names the subject
	chosen   bool             // a flag names the Protobuf message
	disabled bool             // by --schema-registry none

	recordSubjects func() []string // the topic's subjects named TOPIC-RECORD that no flag has chosen

	warned       map[string]bool
	checkedPlain bool
}

// warnf prints each warning once.
func (e *partEncoder) warnf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !e.warned[text] {
		e.warned[text] = true
		cli.Warnf(e.std, "%s", text)
	}
}

// encode encodes a part of the input. source is the topic from which it was read, if any.
func (e *partEncoder) encode(record *kgo.Record, was partEncoding, source string) error {
	switch {
	case e == nil || was.Raw || *e.part.Of(record) == nil:
	case e.disabled && was.Schema != nil:
		e.warnf("%ss that were read with a schema are sent as plain JSON; "+
			"for an exact copy, read them with `--schema-registry none` too", e.part)
	case was.Schema != nil:
		return e.encodeCopy(record, was)
	case e.latest == nil:
		return e.checkPlain(record.Key)
	case e.part == schemas.Key && source == e.topic && !e.named && !e.chosen: // other bytes would be another key
		e.warnf("keys that were read from %s without a schema keep their bytes; `--key-subject %s` encodes them",
			e.topic, e.subject)
	default:
		if !e.chosen && !e.named && e.latest.IsOneOfSeveral() { // a new version may have another message first
			e.warnf("%[1]ss are written as %[2]s, the schema's first message; --%[1]s-message names one",
				e.part, e.latest.Schema.Message)
		}
		return e.write(e.latest, record)
	}
	return nil
}

var errPlainValues = errors.New("the values have no schema")

// checkPlain refuses values without a schema if the topic has subjects named TOPIC-RECORD. A key only
// gets a warning, and only if it looks like JSON, because plain keys are common beside such values.
// With a registry that the user has named, values always get a warning: nothing connects a subject that is
// named RECORD with its topics.
func (e *partEncoder) checkPlain(key []byte) error {
	if e.session == nil || e.checkedPlain || e.part == schemas.Key && !bytes.HasPrefix(key, []byte("{")) {
		return nil
	}
	switch others := e.recordSubjects(); {
	case len(others) > 0 && e.part == schemas.Value:
		return fmt.Errorf("%w, but %s has the subjects %s", errPlainValues, e.topic, schemas.ListSubjects(others))
	case len(others) > 0:
		e.warnf("keys are sent without a schema, although %s has the subjects %s; choose one with --key-subject",
			e.topic, schemas.ListSubjects(others))
	case e.part == schemas.Value && !e.session.Builtin(): // there, most topics have no schema
		e.warnf("the registry has no subject %s: values are sent as they are; --value-subject names another", e.subject)
	}
	e.checkedPlain = true
	return nil
}

// encodeCopy encodes a part that was decoded with a schema. It keeps that schema if it is a version
// of the subject, because the same JSON can mean something else in another version. Otherwise it
// takes the latest, and warns: the record may come from another registry.
func (e *partEncoder) encodeCopy(record *kgo.Record, was partEncoding) (err error) {
	latest := e.latest
	if latest == nil {
		return e.writeAsBefore(record, was)
	}
	if !e.chosen && slices.Contains(latest.Messages(), was.Schema.Message) {
		if latest, err = latest.WithMessage(was.Schema.Message); err != nil {
			return err
		}
	}
	keeps := latest.Schema.Same(*was.Schema)
	if !keeps && (!e.chosen || latest.Schema.Message == was.Schema.Message) {
		if keeps, err = e.session.InSubject(e.ctx, e.subject, *was.Schema); err != nil {
			return err
		}
	}
	if keeps {
		err = e.writeAsBefore(record, was)
		if err == nil || e.part == schemas.Key || errors.Is(err, schemas.ErrUnavailable) {
			return err
		}
		// The value was edited, and may fit the latest version.
	}
	if err = e.write(latest, record); err != nil {
		return err
	}
	if e.part == schemas.Key {
		e.warnf("keys of %s are written with %s, so their bytes differ from those of the originals",
			was.Schema, latest.Schema)
	} else if !e.chosen {
		e.warnf("values of %s are written with %s", was.Schema, latest.Schema)
	}
	return nil
}

// writeAsBefore encodes a part with the schema that has decoded it.
func (e *partEncoder) writeAsBefore(record *kgo.Record, was partEncoding) error {
	if was.Stored != nil && e.session.RestoreKey(e.ctx, e.topic, record, *was.Schema, was.Stored) {
		return nil
	}
	encoder, err := e.session.Exact(e.ctx, e.topic, e.part, *was.Schema)
	if err != nil {
		return err
	}
	if was.Stored != nil {
		e.warnf("a key no longer matches its key_stored_base64, so it is encoded anew")
	}
	return e.write(encoder, record)
}

func (e *partEncoder) write(encoder *schemas.Encoder, record *kgo.Record) error {
	err := encoder.Encode(record)
	if err == nil && encoder.Schema.Doubt != "" {
		e.warnf("%ss are written with %s: %s", e.part, encoder.Schema, encoder.Schema.Doubt)
	}
	return err
}
