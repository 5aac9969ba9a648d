package registry

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
	"balsa/server/registry/subjects"
)

// maxAttachmentBytes bounds the metadata of a schema, and its rules.
const maxAttachmentBytes = 64 << 10

// sent is the schema in the body of a call.
type sent struct {
	*subjects.Candidate

	number     int32 // of the version; 0: any
	definition *schemadef.Definition
}

// readSchema parses the body's schema.
func (c *call) readSchema(ctx context.Context) (*sent, error) {
	var body registering.Schema
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	return c.parse(ctx, &body, false)
}

// parse checks a schema with its references. With lenient it also takes a text that does not parse: the
// registry that it comes from has accepted it, and records may have its id.
func (c *call) parse(ctx context.Context, body *registering.Schema, lenient bool) (*sent, error) {
	format := schemadef.Format(cmp.Or(strings.ToUpper(body.Type), string(schemadef.Avro)))
	if format != schemadef.Avro && format != schemadef.Protobuf && format != schemadef.JSON {
		return nil, subjects.InvalidSchema.With("Invalid schemaType %.50q: want AVRO, PROTOBUF or JSON.", body.Type)
	}
	metadata, err := attachment("metadata", body.Metadata)
	ruleSet, ruleErr := attachment("ruleSet", body.RuleSet)
	if err = cmp.Or(err, ruleErr); err != nil {
		return nil, err
	}
	resolved, err := c.resolve(ctx, format, body)
	if err != nil {
		return nil, err
	}
	s := &sent{number: max(body.Version, 0)}
	err = c.compute(ctx, func() (err error) {
		if s.definition, err = schemadef.Parse(ctx, format, resolved.Sources); err == nil || ctx.Err() != nil {
			return err
		}
		if !lenient || body.Schema == "" {
			return subjects.InvalidSchema.With("Invalid %s schema: %v.%s", format, err, typeHint(body))
		}
		fingerprint := schemadef.FingerprintOf("unparsed", string(format), body.Schema)
		s.definition = &schemadef.Definition{Text: body.Schema, Fingerprint: fingerprint}
		return nil
	})
	if err == nil {
		s.Candidate, err = resolved.Candidate(s.definition, metadata, ruleSet)
	}
	if err != nil {
		return nil, err
	}
	if s.ID = max(body.ID, 0); s.ID != 0 && body.GUID != "" {
		if s.GUID, err = uuid.Parse(body.GUID); err != nil {
			return nil, subjects.InvalidSchema.With("Invalid guid %.50q.", body.GUID)
		}
	}
	return s, nil
}

func typeHint(body *registering.Schema) string {
	if body.Type != "" || body.Schema == "" {
		return ""
	}
	return " For Protobuf or JSON Schema, set schemaType."
}

func (c *call) resolve(
	ctx context.Context, format schemadef.Format, body *registering.Schema,
) (*subjects.Resolved, error) {
	resolve := func(s *subjects.State) (*subjects.Resolved, error) {
		return s.Resolve(format, body.Schema, body.References)
	}
	if len(body.References) == 0 {
		return resolve(subjects.New())
	}
	for i := range body.References {
		ref := &body.References[i]
		name, err := subjectName(ref.Subject)
		if err = cmp.Or(err, c.need(kmsg.ACLOperationDescribe, name)); err != nil {
			return nil, err
		}
		ref.Subject = name
	}
	return view(ctx, c.log, resolve)
}

// compute runs work whose cost the caller chooses.
func (c *call) compute(ctx context.Context, work func() error) error {
	leave, err := c.parsing.Enter(ctx, c.caller.Principal, parsers)
	if err != nil {
		return err
	}
	defer leave()
	return work()
}

// attachment returns metadata or rules in a canonical form. Clients differ in whether they send empty members.
func attachment(name string, raw jsontext.Value) (string, error) {
	if len(raw) == 0 {
		return "", nil
	}
	if len(raw) > maxAttachmentBytes {
		return "", subjects.InvalidSchema.With("The %s is larger than %d KiB.", name, maxAttachmentBytes>>10)
	}
	value, err := schemadef.ParseJSON(raw)
	object, ok := value.(map[string]any)
	if err != nil || !ok && value != nil {
		return "", subjects.InvalidSchema.With("The %s must be a JSON object within the limits of a schema.", name)
	}
	maps.DeleteFunc(object, func(_ string, member any) bool {
		return member == nil || fmt.Sprint(member) == "[]" || fmt.Sprint(member) == "map[]"
	})
	if len(object) == 0 {
		return "", nil
	}
	text, err := json.Marshal(object, jsonform.Stable)
	return string(text), err
}
