package schemas

import (
	"context"
	"errors"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"balsa/protocol/rules/schemadef"
)

func compileProtobuf(ctx context.Context, files []schemadef.Source) (codec, error) {
	compiled, err := schemadef.CompileProtobuf(ctx, files)
	if err != nil {
		return nil, err
	}
	c := &protobufCodec{file: followPublicImport(compiled.Root), types: dynamicpb.NewTypes(compiled.All)}
	c.serialized = compiled.Serialized[c.file.Path()]
	c.children = map[protoreflect.FullName][]position{}
	if c.addMessages("", c.file.Messages(), compiled.SpelledOut); len(c.names) == 0 {
		return nil, errors.New("it has no message")
	}
	return c, nil
}

// followPublicImport returns the file whose messages a record's indexes count. A file without
// messages that has one `import public` stands for the imported file, as in Confluent's clients.
func followPublicImport(file protoreflect.FileDescriptor) protoreflect.FileDescriptor {
	var public []protoreflect.FileDescriptor
	for i := range file.Imports().Len() {
		if imported := file.Imports().Get(i); imported.IsPublic {
			public = append(public, imported.FileDescriptor)
		}
	}
	if file.Messages().Len() > 0 || len(public) != 1 {
		return file
	}
	return followPublicImport(public[0])
}
