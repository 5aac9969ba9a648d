package schemas

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// sortFields sorts the fields of a message that the library has encoded by their numbers, in place.
// Java, Python and C++ write them so, but Go writes oneofs last. A key needs the same bytes from
// all writers, for partitioning and compaction.
func (c *protobufCodec) sortFields(d protoreflect.MessageDescriptor, data []byte) {
	type field struct {
		number protowire.Number
		bytes  []byte
	}
	var fields []field
	var packed protoreflect.MessageDescriptor // the type in an Any, whose URL precedes its value
	for rest := data; len(rest) > 0; {
		number, wireType, length := protowire.ConsumeField(rest)
		_, _, tag := protowire.ConsumeTag(rest)
		content, _ := protowire.ConsumeBytes(rest[tag:length])
		if wireType == protowire.StartGroupType {
			content, _ = protowire.ConsumeGroup(number, rest[tag:length])
		}
		inner := cmp.Or(packed, c.messageOf(d, number))
		if inner != nil {
			c.sortFields(inner, content)
		} else if d.FullName() == anyName {
			if kind, err := c.types.FindMessageByURL(string(content)); err == nil {
				packed = kind.Descriptor()
			}
		}
		fields, rest = append(fields, field{number, rest[:length]}), rest[length:]
	}
	byNumber := func(a, b field) int { return cmp.Compare(a.number, b.number) }
	if slices.IsSortedFunc(fields, byNumber) {
		return
	}
	slices.SortStableFunc(fields, byNumber)
	sorted := make([]byte, 0, len(data))
	for _, f := range fields {
		sorted = append(sorted, f.bytes...)
	}
	copy(data, sorted)
}

// messageOf returns the type of a field or an extension, or nil if that is no message.
func (c *protobufCodec) messageOf(d protoreflect.MessageDescriptor, n protowire.Number) protoreflect.MessageDescriptor {
	if field := d.Fields().ByNumber(n); field != nil {
		return field.Message()
	}
	if extension, err := c.types.FindExtensionByNumber(d.FullName(), n); err == nil {
		return extension.TypeDescriptor().Message()
	}
	return nil
}
