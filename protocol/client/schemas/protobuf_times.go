package schemas

import (
	"cmp"
	"encoding/json/v2"

	"google.golang.org/protobuf/reflect/protoreflect"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/schemadef"
)

// withStrictTimes returns a JSON text whose timestamps follow RFC 3339, which protojson demands. It
// returns nil if that changes nothing.
func (c *protobufCodec) withStrictTimes(d protoreflect.MessageDescriptor, text []byte) []byte {
	value, err := schemadef.ParseJSON(text)
	if err != nil {
		return nil
	}
	r := timeRewriter{protobufCodec: c}
	if value = r.message(d, value); !r.changed {
		return nil
	}
	text, _ = json.Marshal(value, jsonform.Stable) // it was JSON before
	return text
}

// timeRewriter applies schemadef.AsRFC3339 to the timestamps in parsed JSON.
type timeRewriter struct {
	*protobufCodec

	changed bool
}

const timestampName = "google.protobuf.Timestamp"

func (r *timeRewriter) message(d protoreflect.MessageDescriptor, value any) any {
	if d == nil {
		return value
	}
	switch value := value.(type) {
	case string:
		if strict := schemadef.AsRFC3339(value); d.FullName() == timestampName && strict != value {
			r.changed = true
			return strict
		}
	case []any:
		for i := range value {
			value[i] = r.message(d, value[i])
		}
	case map[string]any:
		url, _ := value["@type"].(string)
		if kind, err := r.types.FindMessageByURL(url); err == nil && d.FullName() == anyName {
			d = kind.Descriptor()
		}
		for name, member := range value {
			value[name] = r.message(memberType(d, name), member)
		}
	}
	return value
}

// memberType returns the message type of a member of a JSON object, or nil.
func memberType(d protoreflect.MessageDescriptor, name string) protoreflect.MessageDescriptor {
	switch field := cmp.Or(d.Fields().ByJSONName(name), d.Fields().ByTextName(name)); {
	case d.IsMapEntry():
		return d.Fields().ByNumber(2).Message()
	case d.FullName() == timestampName: // the value of an Any
		return d
	case field != nil:
		return field.Message()
	}
	return nil
}
