package schemadef

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// parseProtobufDefinition reads a schema in either form, and makes the other one. Python and .NET send a
// descriptor, other clients a text.
func parseProtobufDefinition(ctx context.Context, files []Source) (*Definition, error) {
	file, fingerprint, err := identifyProtobuf(ctx, files)
	if err != nil {
		return nil, err
	}
	own := len(files) - 1
	d := &Definition{Format: Protobuf, Fingerprint: fingerprint, parsed: protobufSchema{file.Root}}
	if !file.Serialized[rootFile] {
		d.Text = withoutComments(files[own].Text)
		descriptor := protodesc.ToFileDescriptorProto(file.Root)
		descriptor.Name = new("default") // as in Confluent's registry
		d.Serialized, err = proto.MarshalOptions{Deterministic: true}.Marshal(descriptor)
		return d, err
	}
	d.Serialized, _ = serializedFile(files[own].Text)
	if d.Text, err = printProtobuf(file); err != nil {
		return nil, fmt.Errorf("print the descriptor: %w", err)
	}
	printed, _, err := identifyProtobuf(ctx, append(files[:own:own], Source{Text: d.Text}))
	if err != nil {
		return nil, fmt.Errorf("the descriptor has no valid text: %w", err)
	}
	if name := movedMessage(file.Root.Messages(), printed.Root.Messages()); name != "" {
		return nil, fmt.Errorf("%s would change its position in the descriptor's text; send the schema as a text", name)
	}
	return d, nil
}

// identifyProtobuf compiles a schema, with all its options if the compiler knows them.
func identifyProtobuf(ctx context.Context, files []Source) (file *ProtobufFile, _ Fingerprint, err error) {
	var unknownOptions []byte
	if file, err = compileProtobuf(ctx, files, true); err != nil {
		if file, err = compileProtobuf(ctx, files, false); err != nil {
			return nil, Fingerprint{}, err
		}
		// Schemas that differ only in the dropped options are different, too.
		unlinked, err := parseProtobuf(rootFile, files[len(files)-1].Text)
		if err == nil {
			unknownOptions, err = proto.MarshalOptions{Deterministic: true}.Marshal(unlinked)
		}
		if err != nil {
			return nil, Fingerprint{}, err
		}
	}
	if root := file.Root; root.Messages().Len()+root.Enums().Len()+root.Imports().Len()+root.Services().Len() == 0 {
		return nil, Fingerprint{}, errors.New("it defines no type")
	}
	canonical, err := canonicalProtobuf(file)
	return file, FingerprintOf(string(Protobuf), string(canonical), string(unknownOptions)), err
}

// canonicalProtobuf returns a descriptor without the parts in which compilers differ. The order of messages
// stays, because records name a message by its position.
func canonicalProtobuf(compiled *ProtobufFile) ([]byte, error) {
	file := protodesc.ToFileDescriptorProto(compiled.Root)
	file.Name, file.SourceCodeInfo = nil, nil
	for _, i := range file.GetPublicDependency() {
		file.Dependency[i] += " public"
	}
	slices.Sort(file.GetDependency())
	file.PublicDependency = nil
	dropEmptyOptions(file)
	_ = walk.DescriptorProtos(file, func(_ protoreflect.FullName, element proto.Message) error {
		field, ok := element.(*descriptorpb.FieldDescriptorProto)
		if ok && field.GetJsonName() == camelCase(field.GetName()) {
			field.JsonName = nil
		}
		dropEmptyOptions(element)
		return nil
	})
	// Custom options are unknown fields in a descriptor, and extensions in a compiled text. Once both are
	// extensions, they have one order.
	raw, err := proto.Marshal(file)
	if err == nil {
		err = proto.UnmarshalOptions{Resolver: dynamicpb.NewTypes(compiled.All)}.Unmarshal(raw, file)
	}
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(file)
}

func dropEmptyOptions(element proto.Message) {
	m := element.ProtoReflect()
	field := m.Descriptor().Fields().ByName("options")
	options := m.Mutable(field).Message()
	if holder, ok := options.Interface().(featureHolder); ok { // a descriptor has lost those of one language
		if dropFeatures(holder.GetFeatures()); proto.Size(holder.GetFeatures()) == 0 {
			options.Clear(options.Descriptor().Fields().ByName("features"))
		}
	}
	if proto.Size(options.Interface()) == 0 {
		m.Clear(field)
	}
}
