package schemas

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/schemadef"
)

// Encoder writes keys or values with one schema. Safe for concurrent use.
type Encoder struct {
	Schema Schema

	part  Part
	codec codec
	frame []byte // the prefix, or the value of the header
}

// Latest returns an Encoder for the latest schema of a topic that the user may write to. message
// chooses among the messages of Protobuf; empty: the first. The result is nil only without a
// registry, or if the registry says that it has no such subject.
func (s *Session) Latest(ctx context.Context, topic string, part Part, message string) (*Encoder, error) {
	if s == nil {
		return nil, nil
	}
	subject := part.Subject(topic)
	found := s.ask(ctx, query{subject: subject}, subject)
	if errors.Is(found.err, errNotFound) && message == "" {
		return nil, nil
	}
	if found.err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, found.err)
	}
	return newEncoder(part, found.codec, Schema{ID: found.id, Type: found.format, Message: message})
}

// OfSubject is Latest for a subject of any name, which must exist. Without a message it takes the
// one after which the subject is named, or else the first.
func (s *Session) OfSubject(ctx context.Context, topic string, part Part, subject, message string) (*Encoder, error) {
	found := s.ask(ctx, query{subject: subject}, subject)
	if found.err == nil && s.MayUse != nil {
		found.err = s.checkSubjects(ctx, []string{subject}, topic)
	}
	if found.err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, found.err)
	}
	message = cmp.Or(message, messageOfSubject(found.codec, subject))
	return newEncoder(part, found.codec, Schema{ID: found.id, Type: found.format, Message: message})
}

// Exact returns an Encoder for a certain schema, for a topic that the user may write to.
func (s *Session) Exact(ctx context.Context, topic string, part Part, schema Schema) (*Encoder, error) {
	if _, err := schema.frame(); err != nil {
		return nil, err
	}
	if s == nil {
		return nil, fmt.Errorf("%s: no schema registry is set", schema)
	}
	found := s.find(ctx, topic, part, schema)
	if found.err != nil {
		return nil, fmt.Errorf("%s: %w", schema, found.err)
	}
	if schema.Type != "" && schema.Type != found.format {
		return nil, fmt.Errorf("%s is from another registry: here that id has the type %s", schema, found.format)
	}
	schema.Type = found.format
	return newEncoder(part, found.codec, schema)
}

// frame returns the magic byte and the id.
func (s Schema) frame() ([]byte, error) {
	if s.GUID == "" && s.ID > 0 && s.ID <= math.MaxInt32 {
		return binary.BigEndian.AppendUint32([]byte{magicID}, uint32(s.ID)), nil
	}
	if guid, err := uuid.Parse(s.GUID); err == nil && s.ID == 0 && s.InHeader {
		return append([]byte{magicGUID}, guid[:]...), nil
	}
	return nil, errors.New("the schema has no valid id")
}

func newEncoder(part Part, c codec, schema Schema) (*Encoder, error) {
	frame, err := schema.frame()
	if err != nil {
		return nil, err
	}
	message := schema.Message
	schema.Message, schema.Doubt = "", ""
	if _, ok := c.(avroVersions); ok {
		schema.Doubt = avroVersionsDoubt
	}
	if file, ok := c.(*protobufCodec); ok {
		if frame, err = file.appendPath(frame, &schema, message); err != nil {
			return nil, fmt.Errorf("%s: %w", schema, schemadef.Brief(err))
		}
	} else if message != "" {
		return nil, fmt.Errorf("%s has no messages to choose from", schema)
	}
	return &Encoder{Schema: schema, part: part, codec: c, frame: frame}, nil
}

// Messages returns the full names of the messages of a Protobuf schema.
func (e *Encoder) Messages() []string {
	if file, ok := e.codec.(*protobufCodec); ok {
		return slices.Clone(file.names)
	}
	return nil
}

// IsOneOfSeveral says whether a Protobuf schema has further messages at its top level.
func (e *Encoder) IsOneOfSeveral() bool {
	file, ok := e.codec.(*protobufCodec)
	return ok && file.file.Messages().Len() > 1
}

// WithMessage returns an Encoder for another message of the same Protobuf schema.
func (e *Encoder) WithMessage(message string) (*Encoder, error) {
	schema := e.Schema
	schema.Message = message
	return newEncoder(e.part, e.codec, schema)
}

// Of returns the field of a record that holds this part.
func (p Part) Of(record *kgo.Record) *[]byte {
	if p == Key {
		return &record.Key
	}
	return &record.Value
}

// Encode replaces the JSON in the record's key or value. A null key or value stays null, and a nil
// Encoder changes nothing.
func (e *Encoder) Encode(record *kgo.Record) error {
	if e == nil || *e.part.Of(record) == nil {
		return nil
	}
	data := e.part.Of(record)
	payload, err := e.encode(*data)
	if err != nil {
		return fmt.Errorf("the %s does not fit %s: %w", e.part, e.Schema, schemadef.Brief(err))
	}
	// Readers would prefer an old header to the new prefix.
	record.Headers = e.part.WithoutHeader(record.Headers)
	if !e.Schema.InHeader {
		*data = slices.Concat(e.frame, payload)
		return nil
	}
	*data = append([]byte{}, payload...) // an empty payload is no tombstone
	record.Headers = append(record.Headers, kgo.RecordHeader{Key: e.part.Header(), Value: e.frame})
	return nil
}

// HasID reports whether this part of a record seems to name a schema, in its prefix or in a header.
func (p Part) HasID(record *kgo.Record) bool {
	data := *p.Of(record)
	return len(data) >= idBytes && data[0] == magicID || p.hasHeader(record)
}

func (p Part) hasHeader(record *kgo.Record) bool {
	return slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == p.Header() })
}

// WithoutHeader returns a copy of the headers without the one that names this part's schema.
func (p Part) WithoutHeader(headers []kgo.RecordHeader) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool { return h.Key == p.Header() })
}

func (e *Encoder) encode(text []byte) (payload []byte, err error) {
	defer schemadef.Contain(&err)
	return e.codec.encode(text, e.Schema.Message)
}
