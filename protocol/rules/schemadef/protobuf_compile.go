package schemadef

import (
	"cmp"
	"context"
	"encoding/base64"
	"strings"
	"sync"
	"text/scanner"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

const rootFile = "<schema>"

// ProtobufFile is a compiled Protobuf schema.
type ProtobufFile struct {
	Root protoreflect.FileDescriptor
	All  *protoregistry.Files // Root and its imports
	// SpelledOut has the map entries that a text spells out as messages.
	SpelledOut map[protoreflect.FullName]bool
	// Serialized has the paths of the files that came as descriptors.
	Serialized map[string]bool
}

// CompileProtobuf compiles the file without a name. It drops the options of a text that change
// neither the encoding nor the JSON.
func CompileProtobuf(ctx context.Context, files []Source) (*ProtobufFile, error) {
	return compileProtobuf(ctx, files, false)
}

func compileProtobuf(ctx context.Context, files []Source, keepOptions bool) (*ProtobufFile, error) {
	result := &ProtobufFile{
		All: new(protoregistry.Files), SpelledOut: map[protoreflect.FullName]bool{}, Serialized: map[string]bool{},
	}
	texts := map[string]string{}
	for _, file := range files {
		path := cmp.Or(file.Name, rootFile)
		texts[path] = file.Text
		_, result.Serialized[path] = serializedFile(file.Text)
	}
	builtin := protocompile.WithStandardImports(protocompile.ResolverFunc(builtinImport))
	var mu sync.Mutex // guards SpelledOut, because the compiler resolves imports in goroutines
	resolve := func(path string) (protocompile.SearchResult, error) {
		// Built-in files come first: they import each other, and a second copy would clash.
		found, err := builtin.FindFileByPath(path)
		if text, ok := texts[path]; ok && err != nil {
			file, err := parseProtobuf(path, text)
			if err != nil {
				return found, err
			}
			entries, err := prepareProtobuf(file, keepOptions)
			mu.Lock()
			defer mu.Unlock()
			for _, name := range entries {
				result.SpelledOut[name] = true
			}
			return protocompile.SearchResult{Proto: file}, err
		}
		return found, err
	}
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(resolve), MaxParallelism: 1}
	compiled, err := compiler.Compile(ctx, rootFile)
	if err != nil {
		return nil, err
	}
	if err := register(result.All, compiled[0]); err != nil {
		return nil, err
	}
	result.Root, err = result.All.FindFileByPath(rootFile)
	return result, err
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

// serializedFile returns the bytes of a schema that is a FileDescriptorProto in base64.
func serializedFile(text string) ([]byte, bool) {
	raw, err := base64.StdEncoding.DecodeString(text)
	return raw, err == nil
}

// parseProtobuf reads a schema as text, or as a FileDescriptorProto in base64.
func parseProtobuf(path, text string) (*descriptorpb.FileDescriptorProto, error) {
	if raw, ok := serializedFile(text); ok {
		file := new(descriptorpb.FileDescriptorProto)
		err := proto.UnmarshalOptions{RecursionLimit: MaxDepth}.Unmarshal(raw, file)
		file.Name = &path
		return file, err
	}
	if err := checkNesting(text); err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(path, strings.NewReader(asEdition2023(text)), handler)
	if err != nil {
		return nil, err
	}
	// The parser's validation would refuse `option map_entry`. register validates the result.
	parsed, err := parser.ResultFromAST(tree, false, handler)
	if err != nil {
		return nil, err
	}
	return parsed.FileDescriptorProto(), nil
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
		if max(depth, dots) > MaxDepth {
			return ErrTooDeep
		}
	}
	return nil
}
