package console

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/client/schemas"
)

// registryWait is how long a page waits for the schema registry. A form that was sent waits longer.
const registryWait = 1500 * time.Millisecond

// registry returns the visit's session with the schema registry, or nil.
func (v *visit) registry() *schemas.Session {
	registry := v.config.Schemas
	if v.schemas != nil || registry == nil && !v.hasOwnRegistry() {
		return v.schemas
	}
	if registry == nil {
		registry = schemas.Builtin(v.cluster) // it checks the rights of the person itself
	}
	if v.schemas = registry.NewSession(); v.r.Method != http.MethodPost {
		v.schemas.MaxWait = registryWait
	}
	if v.config.ACLs && !v.schemas.Builtin() {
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
	maxSubjects  = 50  // named TOPIC-RECORD in a form
	rawLabel     = "None: send as written, which consumers that expect a schema cannot read"
)

func choiceOf(schema schemas.Schema) string {
	schema.Doubt = ""                                // it is no part of a choice
	text, _ := json.Marshal(schema, jsonform.Stable) // strings and numbers cannot fail
	return string(text)
}

func optionOf(schema schemas.Schema, note string) encodingOption {
	if schema.Doubt != "" {
		note += "; " + schema.Doubt
	}
	return encodingOption{choiceOf(schema), schema.String() + ", " + note}
}

func (e *encoding) schema() (schema schemas.Schema, ok bool) {
	err := json.Unmarshal([]byte(e.Chosen), &schema, jsonform.Lenient)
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
		messages := latest.Messages()
		if messages == nil {
			messages = []string{""}
		}
		for _, message := range messages[:min(len(messages), maxEncodings)] {
			if encoder, err := latest.WithMessage(message); err == nil {
				e.Options = append(e.Options, optionOf(encoder.Schema, "the latest"))
			}
		}
	}
	if writer && e.Problem == nil {
		v.offerRecordSubjects(e, topic, part)
	}
	listed := slices.ContainsFunc(e.Options, func(o encodingOption) bool { return o.Value == e.Chosen })
	if schema, ok := e.schema(); ok && !listed {
		e.Options = append(e.Options, encodingOption{e.Chosen, schema.String() + ", as before"})
	}
	if len(e.Options) > 0 {
		e.Options = append(e.Options, encodingOption{encodeRaw, rawLabel})
	}
}

// offerRecordSubjects adds the subjects named TOPIC-RECORD. Their names do not say whether they are
// for keys, so a key uses one only if the user chooses it.
func (v *visit) offerRecordSubjects(e *encoding, topic string, part schemas.Part) {
	encoders, subjects, err := v.recordSubjects(topic, part)
	if errors.Is(err, schemas.ErrUnavailable) {
		e.Problem = err
	}
	if len(e.Options) == 0 && len(encoders) > 0 && part == schemas.Key {
		e.Chosen = cmp.Or(e.Chosen, encodeRaw)
	}
	for i, encoder := range encoders {
		e.Options = append(e.Options, optionOf(encoder.Schema, "the latest of "+subjects[i]))
	}
}

// recordSubjects returns the subjects named TOPIC-RECORD that the user may use, with their encoders.
func (v *visit) recordSubjects(topic string, part schemas.Part) ([]*schemas.Encoder, []string, error) {
	var encoders []*schemas.Encoder
	var usable []string
	subjects, failed := v.registry().RecordSubjects(v.r.Context(), topic)
	for _, subject := range subjects[:min(len(subjects), maxSubjects)] {
		encoder, err := v.registry().OfSubject(v.r.Context(), topic, part, subject, "")
		if err == nil {
			encoders, usable = append(encoders, encoder), append(usable, subject)
		} else if errors.Is(err, schemas.ErrUnavailable) {
			failed = err
		}
	}
	return encoders, usable, failed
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
	if decoded.KeySchema != nil && isText(decoded.Key) &&
		v.registry().KeyRoundTrips(v.r.Context(), decoded, record.Key) {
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
		if err == nil && encoder == nil && part == schemas.Value {
			err = v.checkPlain(topic)
		}
	}
	if err != nil {
		return err
	}
	return encoder.Encode(record)
}

// checkPlain refuses a value for which the form names no encoding, if the topic has subjects named
// TOPIC-RECORD. Such a form was shown before the registry had answered.
func (v *visit) checkPlain(topic string) error {
	subjects, err := v.registry().RecordSubjects(v.r.Context(), topic)
	if len(subjects) > 0 {
		return errors.New("the topic has subjects that are named after records: choose the schema of the value")
	}
	if errors.Is(err, schemas.ErrUnavailable) {
		return err
	}
	return nil
}

// plainScheduleWarning returns a warning if a queue has schemas, or else "". A schedule holds text,
// so it cannot hold encoded bytes.
func (v *visit) plainScheduleWarning(queue string) string {
	const effect = ", but a schedule sends its message as plain text. Workers that expect a schema will fail."
	if v.registry() == nil || v.checkWriter(queue) != nil {
		return ""
	}
	switch subjects, err := v.registry().Subjects(v.r.Context(), queue); {
	case len(subjects) > 0:
		return "This queue has schemas" + effect
	case errors.Is(err, schemas.ErrUnavailable):
		return "The schema registry is unavailable. This queue may have schemas" + effect
	}
	return ""
}

// confirmPlainSchedule asks before a schedule is saved for a queue with schemas.
func (v *visit) confirmPlainSchedule(d *dialog, form url.Values, queue string) error {
	if form.Get("confirmed") == queue {
		return nil
	}
	if d.Warning = v.plainScheduleWarning(queue); d.Warning == "" {
		return nil
	}
	d.Fields = append(d.Fields, field{Name: "confirmed", Kind: "hidden", Value: queue})
	d.Button, d.Danger = "Save anyway", true
	return errConfirm
}
