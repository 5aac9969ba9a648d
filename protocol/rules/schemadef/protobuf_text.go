package schemadef

import (
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// printProtobuf returns the text of a descriptor. By itself the printer would put all maps and groups before
// the nested messages, but records name a message by its position. So each member first gets a line.
func printProtobuf(file *ProtobufFile) (string, error) {
	copied, lines := protodesc.ToFileDescriptorProto(file.Root), new(descriptorpb.SourceCodeInfo)
	_ = walk.DescriptorProtosWithPath(copied,
		func(name protoreflect.FullName, path protoreflect.SourcePath, element proto.Message) error {
			if message, ok := element.(*descriptorpb.DescriptorProto); ok {
				orderMembers(name, message, func(list int32, i int) {
					lines.Location = append(lines.Location, &descriptorpb.SourceCodeInfo_Location{
						Path: append(slices.Clone(path), list, int32(i)),
						Span: []int32{int32(len(lines.GetLocation()) + 1), 0, 1},
					})
				})
			}
			return nil
		})
	copied.SourceCodeInfo = lines
	root, err := protodesc.NewFile(copied, file.All)
	if err != nil {
		return "", err
	}
	return (&protoprint.Printer{}).PrintProtoToString(root)
}

// orderMembers visits the members of a message in an order from which a compiler makes the same descriptor.
func orderMembers(name protoreflect.FullName, m *descriptorpb.DescriptorProto, visit func(list int32, i int)) {
	const fields, messages, oneofs = 2, 3, 8 // their numbers in DescriptorProto
	positions := map[string]int{}
	for i, nested := range m.GetNestedType() {
		positions["."+string(name)+"."+nested.GetName()] = i
	}
	next := 0
	// upTo visits the nested messages up to the one that a map or a group declares.
	upTo := func(f *descriptorpb.FieldDescriptorProto) {
		at, nested := positions[f.GetTypeName()]
		isGroup := f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
		for ; nested && next <= at && (isGroup || m.GetNestedType()[at].GetOptions().GetMapEntry()); next++ {
			visit(messages, next)
		}
	}
	all := m.GetField()
	for i := 0; i < len(all); {
		end := i + 1 // of the fields that are printed together
		for all[i].OneofIndex != nil && end < len(all) && all[end].OneofIndex != nil &&
			all[end].GetOneofIndex() == all[i].GetOneofIndex() {
			end++
		}
		for _, f := range all[i:end] {
			upTo(f)
		}
		if all[i].OneofIndex != nil {
			visit(oneofs, int(all[i].GetOneofIndex()))
		}
		for ; i < end; i++ {
			visit(fields, i)
		}
	}
	for ; next < len(m.GetNestedType()); next++ {
		visit(messages, next)
	}
}

// movedMessage returns the first message that has another position in a printed text, or "".
func movedMessage(messages, printed protoreflect.MessageDescriptors) protoreflect.FullName {
	for i := range messages.Len() {
		m := messages.Get(i)
		same := printed.ByName(m.Name())
		if m.IsMapEntry() { // no record names it
			continue
		}
		if same == nil || same.Index() != i {
			return m.FullName()
		}
		if name := movedMessage(m.Messages(), same.Messages()); name != "" {
			return name
		}
	}
	return ""
}

var (
	stringOrComment = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|//[^\n]*|/\*(?s:.*?)\*/`)
	emptyLines      = regexp.MustCompile(`[ \t\r]*\n(?:[ \t\r]*(\n))*`)
)

// withoutComments removes the comments of a text. They are no part of a schema's identity, so they would reach
// another team that has an equal schema.
func withoutComments(text string) string {
	text = stringOrComment.ReplaceAllStringFunc(text, func(token string) string {
		if token[0] == '/' {
			return " "
		}
		return token
	})
	return strings.TrimLeft(emptyLines.ReplaceAllString(text, "\n$1"), " \n")
}
