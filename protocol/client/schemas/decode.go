package schemas

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/reflect/protoreflect"

	"balsa/protocol/rules/schemadef"
)

// The first byte of a prefix or a header, and its length with the id that follows.
const (
	magicID, idBytes     = 0, 5
	magicGUID, guidBytes = 1, 17
)

// Decoded is a record whose key and value are JSON, if they have a schema and could be decoded.
type Decoded struct {
	*kgo.Record

	KeySchema, ValueSchema *Schema // nil: the bytes are as stored
	KeyErr, ValueErr       error   // why bytes that name a schema were not decoded
}

// Decode decodes a record that the user may read. It does not change its argument.
func (s *Session) Decode(ctx context.Context, record *kgo.Record) Decoded {
	d := Decoded{Record: record}
	if s == nil {
		return d
	}
	var key, value []byte
	key, d.KeySchema, d.KeyErr = s.decode(ctx, record, Key, record.Key)
	if is, mayBe := s.isPlainLong(ctx, record, d.KeySchema, d.KeyErr); is {
		key, d.KeySchema, d.KeyErr = record.Key, nil, nil
	} else if mayBe {
		d.KeySchema.Doubt = longDoubt
	}
	value, d.ValueSchema, d.ValueErr = s.decode(ctx, record, Value, record.Value)
	if d.KeySchema != nil || d.ValueSchema != nil {
		d.Record = new(*record)
		d.Key, d.Value = key, value
	}
	return d
}

// KeyMatcher returns a test of whether a record's decoded key is this JSON, or this string. The test
// fails while the registry is unavailable. It is nil without a registry.
func (s *Session) KeyMatcher(ctx context.Context, text string) func(*kgo.Record) (bool, error) {
	if s == nil {
		return nil
	}
	want, noJSON := schemadef.ParseJSON([]byte(text))
	return func(record *kgo.Record) (bool, error) {
		decoded, schema, err := s.decode(ctx, record, Key, record.Key)
		if errors.Is(err, ErrUnavailable) {
			return false, fmt.Errorf("cannot compare keys: %w", err)
		}
		if schema == nil {
			return false, nil
		}
		key, _ := schemadef.ParseJSON(decoded) // decode has written it
		return key == text || noJSON == nil && reflect.DeepEqual(key, want), nil
	}
}

func (s *Session) decode(ctx context.Context, record *kgo.Record, part Part, data []byte) ([]byte, *Schema, error) {
	if data == nil {
		return nil, nil, nil
	}
	frame, inHeader := data, false
	for _, h := range slices.Backward(record.Headers) {
		if h.Key == part.Header() && h.Value != nil {
			frame, inHeader = h.Value, true
			break
		}
	}
	schema := Schema{InHeader: inHeader}
	switch {
	// Ids begin at 1. A small number in eight bytes, which is a common key, would name schema 0.
	case len(frame) >= idBytes && frame[0] == magicID && int32(binary.BigEndian.Uint32(frame[1:])) > 0:
		schema.ID, frame = int(binary.BigEndian.Uint32(frame[1:])), frame[idBytes:]
	case !inHeader:
		return data, nil, nil
	case len(frame) >= guidBytes && frame[0] == magicGUID:
		schema.GUID, frame = uuid.UUID(frame[1:guidBytes]).String(), frame[guidBytes:]
	default:
		return data, nil, fmt.Errorf("header %s holds no schema id", part.Header())
	}
	if err := ctx.Err(); err != nil {
		return data, nil, err
	}
	found := s.find(ctx, record.Topic, part, schema)
	if found.err != nil {
		return data, nil, fmt.Errorf("%s: %w", schema, found.err)
	}
	schema.Type = found.format
	text, err := decodePayload(found.codec, &schema, frame, data)
	if err != nil {
		return data, nil, fmt.Errorf("%s: %w", schema, schemadef.Brief(err))
	}
	return text, new(schema), nil
}

// decodePayload decodes a key or a value, and sets the schema's Message and Doubt. rest follows the id.
func decodePayload(c codec, schema *Schema, rest, data []byte) (text []byte, err error) {
	defer schemadef.Contain(&err)
	file, isProtobuf := c.(*protobufCodec)
	var candidates []protoreflect.FullName
	if isProtobuf {
		if candidates, rest, err = file.cutPath(rest); err != nil {
			return nil, err
		}
	}
	if schema.InHeader {
		rest = data
	}
	if len(rest) > schemadef.MaxValueBytes {
		return nil, schemadef.ErrTooLarge
	}
	if isProtobuf {
		return file.decodeFirst(candidates, rest, schema)
	}
	if versions, ok := c.(avroVersions); ok {
		text, ambiguous, err := versions.decodeBoth(rest)
		if ambiguous {
			schema.Doubt = avroVersionsDoubt
		}
		return text, err
	}
	return c.decode(rest, "")
}
