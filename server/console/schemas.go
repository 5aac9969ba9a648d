package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/client/schemas"
)

// registryWait is how long a page waits for the schema registry. A form that was sent waits longer.
const registryWait = 1500 * time.Millisecond

// registry returns the visit's session with the schema registry, or nil.
func (v *visit) registry() *schemas.Session {
	if v.schemas != nil || v.config.Schemas == nil {
		return v.schemas
	}
	if v.schemas = v.config.Schemas.NewSession(); v.r.Method != http.MethodPost {
		v.schemas.MaxWait = registryWait
	}
	if v.config.ACLs {
		v.schemas.MayUse = func(ctx context.Context, topics []string) (bool, error) {
			return v.mayAny(ctx, topics, 1<<kmsg.ACLOperationRead|1<<kmsg.ACLOperationWrite)
		}
	}
	return v.schemas
}

// decode decodes a record that the user has read. Its Topic must be set.
func (v *visit) decode(record *kgo.Record) schemas.Decoded {
	return v.registry().Decode(v.r.Context(), record)
}

// mayAny says whether the ACLs allow one of the operations, which are bits, on one of the topics.
func (v *visit) mayAny(ctx context.Context, topics []string, operations int32) (bool, error) {
	req := &kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, v.cluster)
	if err != nil {
		return false, fmt.Errorf("ask for the rights to topics: %w", err)
	}
	return slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.AuthorizedOperations&operations != 0
	}), nil
}

// checkWriter fails unless the user may write to the topic. The registry sees only the node's
// user, and even the error about a value names fields of the schema.
func (v *visit) checkWriter(topic string) error {
	if _, err := v.ops.Topic(v.r.Context(), topic); err != nil || !v.config.ACLs {
		return err
	}
	if allowed, err := v.mayAny(v.r.Context(), []string{topic}, 1<<kmsg.ACLOperationWrite); allowed || err != nil {
		return err
	}
	return kerr.TopicAuthorizationFailed
}

// encoding is the field of a form that says how the key or the value is written.
type encoding struct {
	Chosen  string // a schemas.Schema as JSON, or encodeRaw; empty: the latest schema, if any
	Options []encodingOption
	Problem error // why the topic's schema is not among the options
}

type encodingOption struct{ Value, Label string }

const (
	encodeRaw    = "raw"
	maxEncodings = 200 // messages of a Protobuf schema in a form
)

func choiceOf(schema schemas.Schema) string {
	text, _ := json.Marshal(schema) // strings and numbers cannot fail
	return string(text)
}

func (e *encoding) schema() (schema schemas.Schema, ok bool) {
	err := json.Unmarshal([]byte(e.Chosen), &schema)
	return schema, err == nil
}

// offerSchemas adds the schemas of its topic to a form.
func (v *visit) offerSchemas(d *draft) *draft {
	if v.registry() != nil {
		writer := v.checkWriter(d.Topic) == nil
		v.offer(&d.ValueAs, d.Topic, schemas.Value, writer)
		v.offer(&d.KeyAs, d.Topic, schemas.Key, writer)
	}
	return d
}

func (v *visit) offer(e *encoding, topic string, part schemas.Part, writer bool) {
	var latest *schemas.Encoder
	if writer {
		latest, e.Problem = v.registry().Latest(v.r.Context(), topic, part, "")
	}
	if e.Problem != nil {
		e.Options = []encodingOption{{"", "Latest schema of " + part.Subject(topic) + ", if any"}}
	}
	if latest != nil {
		schema, messages := latest.Schema, latest.Messages()
		if messages == nil {
			messages = []string{""}
		}
		for _, schema.Message = range messages[:min(len(messages), maxEncodings)] {
			e.Options = append(e.Options, encodingOption{choiceOf(schema), schema.String() + ", the latest"})
		}
	}
	listed := slices.ContainsFunc(e.Options, func(o encodingOption) bool { return o.Value == e.Chosen })
	if schema, ok := e.schema(); ok && !listed {
		e.Options = append(e.Options, encodingOption{e.Chosen, schema.String() + ", as before"})
	}
	if len(e.Options) > 0 {
		e.Options = append(e.Options, encodingOption{encodeRaw, "None: send as written"})
	}
}

// draftOf returns a copy of a message to edit. It keeps the message's own schemas. from is the
// topic from which the message was read.
func (v *visit) draftOf(topic, from string, record *kgo.Record) (*draft, error) {
	if v.registry() == nil {
		return draftOf(topic, record)
	}
	edited := &kgo.Record{Topic: from, Key: record.Key, Value: record.Value, Headers: record.Headers}
	decoded := v.decode(edited)
	keyAs, valueAs := encodeRaw, encodeRaw
	if decoded.KeySchema != nil && v.keepsKey(decoded, record.Key) {
		keyAs, edited.Key = choiceOf(*decoded.KeySchema), decoded.Key
		edited.Headers = schemas.Key.WithoutHeader(edited.Headers)
	}
	if decoded.ValueSchema != nil {
		if text := show(decoded.Value, asJSON); !text.Cut && isText(decoded.Value) {
			valueAs, edited.Value = choiceOf(*decoded.ValueSchema), []byte(text.Text)
			edited.Headers = schemas.Value.WithoutHeader(edited.Headers)
		}
	}
	d, err := draftOf(topic, edited)
	if err != nil {
		return nil, err
	}
	if record.Key != nil {
		d.KeyAs.Chosen = keyAs
	}
	if record.Value != nil {
		d.ValueAs.Chosen = valueAs
	}
	return v.offerSchemas(d), nil
}

// keepsKey says whether the JSON of a key is encoded to the same bytes again. Other bytes would be
// another key for partitioning and compaction.
func (v *visit) keepsKey(decoded schemas.Decoded, stored []byte) bool {
	again := &kgo.Record{Key: decoded.Key}
	encoder, err := v.registry().Exact(v.r.Context(), decoded.Topic, schemas.Key, *decoded.KeySchema)
	return err == nil && encoder.Encode(again) == nil && bytes.Equal(again.Key, stored) && isText(decoded.Key)
}

// encodeDraft encodes the record of a form as the form says.
func (v *visit) encodeDraft(d *draft, record *kgo.Record) *plainError {
	if v.registry() != nil {
		if err := v.checkWriter(d.Topic); err != nil {
			return explain(err)
		}
	}
	var err error
	if record.Key != nil && !strings.HasPrefix(d.Key, hexPrefix) {
		err = v.encode(&d.KeyAs, d.Topic, schemas.Key, record)
	}
	if err == nil && record.Value != nil && !strings.HasPrefix(d.Value, hexPrefix) {
		err = v.encode(&d.ValueAs, d.Topic, schemas.Value, record)
	}
	status := http.StatusBadRequest
	switch {
	case err == nil:
		return nil
	case errors.Is(err, schemas.ErrUnavailable):
		status = http.StatusServiceUnavailable
	case errors.Is(err, schemas.ErrDenied):
		status = http.StatusForbidden
	}
	return &plainError{status, "The message was not sent", err.Error()}
}

func (v *visit) encode(e *encoding, topic string, part schemas.Part, record *kgo.Record) (err error) {
	var encoder *schemas.Encoder
	if schema, ok := e.schema(); ok {
		encoder, err = v.registry().Exact(v.r.Context(), topic, part, schema)
	} else if e.Chosen != encodeRaw {
		encoder, err = v.registry().Latest(v.r.Context(), topic, part, "")
	}
	if err != nil {
		return err
	}
	return encoder.Encode(record)
}
