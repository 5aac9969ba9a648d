package schemas

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

const rootFile = "<schema>"

func compileProtobuf(ctx context.Context, files []source) (codec, error) {
	texts := map[string]string{}
	for _, file := range files {
		texts[file.name] = file.text
	}
	texts[rootFile] = texts[""]
	builtin := protocompile.WithStandardImports(protocompile.ResolverFunc(builtinImport))
	resolve := func(path string) (protocompile.SearchResult, error) {
		// Built-in files come first: they import each other, and a second copy would clash.
		found, err := builtin.FindFileByPath(path)
		if text, ok := texts[path]; ok && err != nil {
			return parseProtobuf(path, text)
		}
		return found, err
	}
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(resolve), MaxParallelism: 1}
	compiled, err := compiler.Compile(ctx, rootFile)
	if err != nil {
		return nil, err
	}
	all := new(protoregistry.Files)
	if err := register(all, compiled[0]); err != nil {
		return nil, err
	}
	root, err := all.FindFileByPath(rootFile)
	if err != nil {
		return nil, err
	}
	c := &protobufCodec{file: root, types: dynamicpb.NewTypes(all)}
	if c.addNames(c.file.Messages()); len(c.names) == 0 {
		return nil, errors.New("it has no message")
	}
	return c, nil
}

// register adds a file and its imports. It copies the compiler's descriptors, which are slow.
func register(all *protoregistry.Files, file protoreflect.FileDescriptor) error {
	if _, err := all.FindFileByPath(file.Path()); err == nil {
		return nil
	}
	for i := range file.Imports().Len() {
		if err := register(all, file.Imports().Get(i).FileDescriptor); err != nil {
			return err
		}
	}
	copied, err := protodesc.NewFile(protodesc.ToFileDescriptorProto(file), all)
	if err != nil {
		return err
	}
	return all.RegisterFile(copied)
}

func (c *protobufCodec) addNames(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			c.names = append(c.names, string(m.FullName()))
			c.addNames(m.Messages())
		}
	}
}

// parseProtobuf reads a schema as text, or as a FileDescriptorProto in base64.
func parseProtobuf(path, text string) (found protocompile.SearchResult, err error) {
	if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
		found.Proto = new(descriptorpb.FileDescriptorProto)
		if err := (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(raw, found.Proto); err != nil {
			return found, err
		}
		found.Proto.Name = &path
		return found, checkNames(found.Proto)
	}
	if err := checkNesting(text); err != nil {
		return found, err
	}
	handler := reporter.NewHandler(nil)
	if found.AST, err = parser.Parse(path, strings.NewReader(text), handler); err != nil {
		return found, err
	}
	parsed, err := parser.ResultFromAST(found.AST, false, handler)
	if err != nil {
		return found, err
	}
	return found, checkNames(parsed.FileDescriptorProto())
}

// checkNesting limits the depth of brackets and of dotted names, which nest in options.
func checkNesting(text string) error {
	tokens := new(scanner.Scanner).Init(strings.NewReader(text))
	tokens.Error = func(*scanner.Scanner, string) {} // the parser reports mistakes
	depth, dots := 0, 0
	for token := tokens.Scan(); token != scanner.EOF; token = tokens.Scan() {
		switch token {
		case '{', '[', '<':
			depth++
		case '}', ']', '>':
			depth--
		case '.':
			dots++
		case '=', ';', ':':
			dots = 0
		}
		if max(depth, dots) > maxDepth {
			return errTooDeep
		}
	}
	return nil
}

func checkNames(file *descriptorpb.FileDescriptorProto) error {
	return walk.DescriptorProtos(file, func(name protoreflect.FullName, _ proto.Message) error {
		if len(name) > maxName {
			return errLongName
		}
		return nil
	})
}
