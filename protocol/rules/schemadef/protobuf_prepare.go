package schemadef

import (
	"slices"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// asEdition2023 rewrites a text of edition 2024, which protocompile does not know. Both editions
// have the same encoding. The new syntax is `export` or `local` before a type, and `import option`.
// Spaces take its place, so that errors keep their positions.
func asEdition2023(text string) string {
	type token struct {
		text string
		at   int
	}
	var tokens []token
	input := new(scanner.Scanner).Init(strings.NewReader(text))
	input.Error = func(*scanner.Scanner, string) {} // the parser reports mistakes
	for input.Scan() != scanner.EOF {
		tokens = append(tokens, token{input.TokenText(), input.Offset})
		if len(tokens) == 3 && (tokens[0].text != "edition" || strings.Trim(tokens[2].text, `"'`) != "2024") {
			return text
		}
	}
	if len(tokens) < 3 {
		return text
	}
	result := []byte(text)
	copy(result[tokens[2].at+1:], "2023")
	for i := 3; i+3 < len(tokens); i++ {
		first, second, fourth := tokens[i].text, tokens[i+1].text, tokens[i+3].text
		end := tokens[i].at
		switch {
		case (first == "export" || first == "local") && (second == "message" || second == "enum") && fourth == "{":
			end += len(first)
		case first == "import" && second == "option" && fourth == ";":
			end = tokens[i+3].at + 1
		}
		copy(result[tokens[i].at:], strings.Repeat(" ", end-tokens[i].at))
	}
	return string(result)
}

// prepareProtobuf removes from a file what protocompile refuses and Confluent's registry accepts.
// It returns the names of the map entries that the text spells out as messages.
func prepareProtobuf(
	file *descriptorpb.FileDescriptorProto, keepOptions bool,
) (spelledOut []protoreflect.FullName, err error) {
	if file.GetEdition() == descriptorpb.Edition_EDITION_2024 {
		file.Edition, file.OptionDependency = descriptorpb.Edition_EDITION_2023.Enum(), nil
	}
	dropOptions(file, keepOptions)
	err = walk.DescriptorProtos(file, func(name protoreflect.FullName, element proto.Message) error {
		if len(name) > MaxName {
			return ErrLongName
		}
		if message, ok := element.(*descriptorpb.DescriptorProto); ok {
			for _, entry := range markMapEntries(message) {
				spelledOut = append(spelledOut, name.Append(protoreflect.Name(entry)))
			}
		}
		// The descriptors of Python's generated code have no JSON names, and protocompile needs them.
		if field, ok := element.(*descriptorpb.FieldDescriptorProto); ok && field.JsonName == nil {
			field.JsonName = new(camelCase(field.GetName()))
		}
		dropOptions(element, keepOptions)
		return nil
	})
	return spelledOut, err
}

// dropOptions removes the options of a text that change neither the encoding nor the JSON. Confluent's
// registry does not check them, so they may be unknown here or lack their import. With keep it removes
// only map_entry, which protocompile refuses in a text.
func dropOptions(element proto.Message, keep bool) {
	m := element.ProtoReflect()
	field := m.Descriptor().Fields().ByName("options")
	if !m.Has(field) {
		return
	}
	options := m.Mutable(field).Message()
	if holder, ok := options.Interface().(featureHolder); ok {
		dropFeatures(holder.GetFeatures())
	}
	list, kept := options.Mutable(options.Descriptor().Fields().ByName("uninterpreted_option")).List(), 0
	for i := range list.Len() {
		option, _ := list.Get(i).Message().Interface().(*descriptorpb.UninterpretedOption)
		if name := optionName(option); affectsEncoding(name) || keep && name != "map_entry" {
			list.Set(kept, list.Get(i))
			kept++
		}
	}
	list.Truncate(kept)
}

func affectsEncoding(option string) bool {
	switch option {
	case "default", "json_name", "packed", "allow_alias", "features", "features.field_presence",
		"features.enum_type", "features.repeated_field_encoding", "features.utf8_validation",
		"features.message_encoding", "features.json_format":
		return true
	}
	return false
}

// featureHolder is implemented by the options of all elements.
type featureHolder interface {
	GetFeatures() *descriptorpb.FeatureSet
}

// dropFeatures removes the features of a descriptor that are new in edition 2024, or for one language.
func dropFeatures(features *descriptorpb.FeatureSet) {
	if features != nil {
		features.EnforceNamingStyle, features.DefaultSymbolVisibility = nil, nil
		features.ProtoReflect().SetUnknown(nil)
		proto.RangeExtensions(features, func(extension protoreflect.ExtensionType, _ any) bool {
			proto.ClearExtension(features, extension)
			return true
		})
	}
}

func optionName(option *descriptorpb.UninterpretedOption) string {
	var parts []string
	for _, part := range option.GetName() {
		if part.GetIsExtension() {
			return ""
		}
		parts = append(parts, part.GetNamePart())
	}
	return strings.Join(parts, ".")
}

// markMapEntries finds the nested messages with `option map_entry = true`, which is how Confluent's
// registry prints a map, and returns their names. One that protoc would not have made for a map
// stays an ordinary message, which has the same encoding.
func markMapEntries(parent *descriptorpb.DescriptorProto) (names []string) {
	users := map[string][]*descriptorpb.FieldDescriptorProto{} // by the short name of their type
	for _, field := range parent.GetField() {
		name := field.GetTypeName()[strings.LastIndexByte(field.GetTypeName(), '.')+1:]
		users[name] = append(users[name], field)
	}
	saysEntry := func(o *descriptorpb.UninterpretedOption) bool {
		return optionName(o) == "map_entry" && o.GetIdentifierValue() == "true"
	}
	for _, entry := range parent.GetNestedType() {
		fields := users[entry.GetName()]
		if !slices.ContainsFunc(entry.GetOptions().GetUninterpretedOption(), saysEntry) ||
			len(fields) != 1 || !isMap(fields[0], entry) {
			continue
		}
		entry.Options.MapEntry, entry.OneofDecl = new(true), nil
		for _, field := range entry.GetField() { // the text may call them optional
			field.Proto3Optional, field.OneofIndex = nil, nil
		}
		names = append(names, entry.GetName())
	}
	return names
}

// isMap says whether a field and its type have the form and the names of a map.
func isMap(field *descriptorpb.FieldDescriptorProto, entry *descriptorpb.DescriptorProto) bool {
	members := entry.GetField()
	return field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED &&
		entry.GetName() == camelCase("_"+field.GetName())+"Entry" && len(members) == 2 &&
		members[0].GetName() == "key" && members[0].GetNumber() == 1 && members[0].GetTypeName() == "" &&
		members[1].GetName() == "value" && members[1].GetNumber() == 2
}

// camelCase removes each underscore of a name, and capitalises the letter after it, as protoc does.
func camelCase(name string) string {
	words := strings.Split(name, "_")
	for i := 1; i < len(words); i++ {
		if word := words[i]; word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}
