package schemas

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"

	"balsa/protocol/rules/schemadef"
)

const anyName = "google.protobuf.Any"

// protobufCodec is the codec of a Protobuf file.
type protobufCodec struct {
	file  protoreflect.FileDescriptor
	types *dynamicpb.Types // of the file and its imports
	names []string         // of the file's messages
	costs sync.Map         // results of emptyCost

	children   map[protoreflect.FullName][]position // by their parent's name, which is empty for the file
	serialized bool                                 // the registry holds the file as a descriptor
}

func (c *protobufCodec) encode(text []byte, message string) ([]byte, error) {
	if _, err := schemadef.CompactJSON(text); err != nil {
		return nil, err
	}
	kind, err := c.types.FindMessageByName(protoreflect.FullName(message))
	if err != nil {
		return nil, err
	}
	m := kind.New().Interface()
	options := protojson.UnmarshalOptions{Resolver: c.types}
	if err = options.Unmarshal(text, m); err != nil {
		if strict := c.withStrictTimes(kind.Descriptor(), text); strict != nil {
			err = options.Unmarshal(strict, m)
		}
	}
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "proto:"))
	}
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(m) // equal keys need equal bytes
	if err == nil {
		c.sortFields(kind.Descriptor(), data)
	}
	return data, err
}

func (c *protobufCodec) decode(payload []byte, message string) ([]byte, error) {
	kind, err := c.types.FindMessageByName(protoreflect.FullName(message))
	if err != nil {
		return nil, err
	}
	meter := protobufMeter{c, schemadef.BudgetFor(payload)}
	if err := meter.message(kind.Descriptor(), payload, 1); err != nil {
		return nil, err
	}
	m := kind.New().Interface()
	if err := (proto.UnmarshalOptions{Resolver: c.types}).Unmarshal(payload, m); err != nil {
		return nil, err
	}
	// With the default values, a search finds `paid = false`.
	text, err := protojson.MarshalOptions{Resolver: c.types, UseProtoNames: true, EmitDefaultValues: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	if len(text) > int(schemadef.BudgetFor(payload)) {
		return nil, schemadef.ErrTooLarge
	}
	return jsontext.AppendFormat(nil, text, jsontext.PreserveRawStrings(true)) // protojson varies its white space
}

// protobufMeter estimates the size of a message before it is built: two bytes on the wire can be a
// message with a thousand default values. It also refuses the fields that JSON would silently omit.
type protobufMeter struct {
	*protobufCodec

	left schemadef.Budget
}

// emptyCost estimates the size of a message with only default values.
func (c *protobufCodec) emptyCost(d protoreflect.MessageDescriptor) int {
	if cost, ok := c.costs.Load(d); ok {
		return cost.(int)
	}
	cost, fields := 2*schemadef.ElementCost, d.Fields()
	for i := range fields.Len() {
		if cost++; !fields.Get(i).HasPresence() {
			cost += len(fields.Get(i).Name()) + len(`"":""`) + enumLength(fields.Get(i), 0)
		}
	}
	c.costs.Store(d, cost)
	return cost
}

func (m *protobufMeter) message(d protoreflect.MessageDescriptor, data []byte, depth int) error {
	if err := m.left.Spend(m.emptyCost(d), depth); err != nil {
		return err
	}
	if d.FullName() == anyName && len(data) > 0 {
		return m.packedAny(data, depth)
	}
	for len(data) > 0 {
		number, wireType, length := protowire.ConsumeField(data)
		if length < 0 {
			return protowire.ParseError(length)
		}
		field := d.Fields().ByNumber(number)
		if field == nil {
			extension, err := m.types.FindExtensionByNumber(d.FullName(), number)
			if err != nil {
				return fmt.Errorf("%s has no field %d", d.FullName(), number)
			}
			field = extension.TypeDescriptor()
		}
		_, _, tag := protowire.ConsumeTag(data)
		if err := m.field(field, wireType, data[tag:length], depth); err != nil {
			return err
		}
		data = data[length:]
	}
	return nil
}

func (m *protobufMeter) packedAny(data []byte, depth int) error {
	var packed anypb.Any
	if err := proto.Unmarshal(data, &packed); err != nil {
		return err
	}
	kind, err := m.types.FindMessageByURL(packed.GetTypeUrl())
	if err != nil {
		return fmt.Errorf("an Any holds %q, which the schema does not import", packed.GetTypeUrl())
	}
	m.left -= schemadef.Budget(len(data)) // each level copies its bytes
	return m.message(kind.Descriptor(), packed.GetValue(), depth+1)
}

func (m *protobufMeter) field(f protoreflect.FieldDescriptor, got protowire.Type, data []byte, depth int) error {
	want := wireTypeOf(f.Kind())
	if packed := f.IsList() && got == protowire.BytesType && f.Message() == nil; got != want && !packed {
		return fmt.Errorf("field %s has the wrong wire type", f.FullName())
	}
	switch got {
	case protowire.BytesType:
		data, _ = protowire.ConsumeBytes(data)
	case protowire.StartGroupType:
		data, _ = protowire.ConsumeGroup(f.Number(), data)
	}
	if m.left -= schemadef.Budget(len(f.TextName())); f.Message() != nil {
		return m.message(f.Message(), data, depth+1)
	}
	if want == protowire.BytesType {
		return m.left.Spend(schemadef.ElementCost+len(data), depth)
	}
	for len(data) > 0 {
		length := protowire.ConsumeFieldValue(f.Number(), want, data)
		if length < 0 {
			return protowire.ParseError(length)
		}
		number, _ := protowire.ConsumeVarint(data)
		if err := m.left.Spend(schemadef.ElementCost+enumLength(f, number), depth); err != nil {
			return err
		}
		data = data[length:]
	}
	return nil
}

// enumLength returns the length of the name of an enum's value, or 0.
func enumLength(f protoreflect.FieldDescriptor, number uint64) int {
	if enum := f.Enum(); enum != nil {
		if value := enum.Values().ByNumber(protoreflect.EnumNumber(number)); value != nil {
			return len(value.Name())
		}
	}
	return 0
}

func wireTypeOf(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}
