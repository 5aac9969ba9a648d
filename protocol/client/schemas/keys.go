package schemas

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/schemadef"
)

// KeyRoundTrips says whether the JSON of a decoded key is encoded to its stored bytes again. Other
// bytes would be another key for partitioning and compaction. Writers differ in the order of a
// map's entries, in the white space of JSON, and in more.
func (s *Session) KeyRoundTrips(ctx context.Context, decoded Decoded, stored []byte) bool {
	if decoded.KeySchema == nil {
		return true
	}
	again := &kgo.Record{Key: decoded.Key}
	encoder, err := s.Exact(ctx, decoded.Topic, Key, *decoded.KeySchema)
	return err == nil && encoder.Encode(again) == nil && bytes.Equal(again.Key, stored)
}

// RestoreKey replaces the JSON in a record's key by the stored bytes from which it was decoded with
// a schema. It returns false, and changes nothing, if the JSON has another meaning by now.
func (s *Session) RestoreKey(ctx context.Context, topic string, record *kgo.Record, schema Schema, stored []byte) bool {
	if s == nil {
		return false
	}
	text, found, _ := s.decode(ctx, &kgo.Record{Topic: topic, Headers: record.Headers}, Key, stored)
	if found == nil || !found.Same(schema) {
		return false
	}
	was, _ := schemadef.ParseJSON(text) // decode has written it
	is, err := schemadef.ParseJSON(record.Key)
	if err != nil || !reflect.DeepEqual(was, is) {
		return false
	}
	record.Key = stored
	return true
}

// longBytes is the size of a key from Kafka's LongSerializer.
const longBytes = 8

const longDoubt = "the key may also be a plain number of eight bytes"

// isPlainLong says whether a key that seems to name a schema is a number in eight bytes. Most of
// those begin with a zero, as a prefix does. schema and err are the outcome of decoding it.
func (s *Session) isPlainLong(ctx context.Context, record *kgo.Record, schema *Schema, err error) (is, mayBe bool) {
	if len(record.Key) != longBytes || Key.hasHeader(record) || schema == nil && err == nil ||
		errors.Is(err, ErrUnavailable) {
		return false, false
	}
	if _, absent := s.remember(ctx, query{subject: Key.Subject(record.Topic)}); !absent {
		return false, false
	}
	if err != nil {
		return true, true
	}
	// The last three bytes fit the schema. That is chance if only values use it.
	subjects, _ := s.remember(ctx, query{id: schema.ID, usage: true})
	mayBeKey := func(subject string) bool { return !strings.HasSuffix(subject, "-value") }
	if len(subjects) > 0 && !slices.ContainsFunc(subjects, mayBeKey) {
		return true, true
	}
	ofTopic := func(subject string) bool { return mayBeKey(subject) && strings.HasPrefix(subject, record.Topic+"-") }
	return false, !slices.ContainsFunc(subjects, ofTopic)
}

// remember asks the registry once in a session, so that an outage does not delay each record.
func (s *Session) remember(ctx context.Context, q query) (subjects []string, absent bool) {
	found, known := s.remembered[q]
	if !known {
		found = s.ask(ctx, q, "")
		if found.codec = nil; len(s.remembered) < maxCached {
			s.remembered[q] = found
		}
	}
	return found.subjects, errors.Is(found.err, errNotFound)
}
