package schemadef

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufSchema is compared by the rules in "Updating A Message Type" of Protobuf's language guide.
// Messages match by name, and fields by number.
type protobufSchema struct{ file protoreflect.FileDescriptor }

func (s protobufSchema) compare(writer reader, _ Policy, to *report) {
	written := writer.(protobufSchema).file
	if s.file.Package() != written.Package() {
		to.add("", "the reader has the package %q, but the writer %q", s.file.Package(), written.Package())
		return
	}
	c := protobufComparison{report: to, seen: map[[2]protoreflect.FullName]bool{}}
	c.declarations(visibleMessages(s.file), visibleMessages(written))
	c.extensions(s.file.Extensions(), written.Extensions())
}

// visibleMessages returns the top-level messages of a file and of its public imports.
func visibleMessages(file protoreflect.FileDescriptor) (all []protoreflect.MessageDescriptor) {
	seen := map[string]bool{}
	for files := []protoreflect.FileDescriptor{file}; len(files) > 0; files = files[1:] {
		all = append(all, list(files[0].Messages())...)
		for _, imported := range list(files[0].Imports()) {
			if imported.IsPublic && !seen[imported.Path()] {
				seen[imported.Path()], files = true, append(files, imported.FileDescriptor)
			}
		}
	}
	return all
}

// list returns the elements of one of protoreflect's lists.
func list[T any](from interface {
	Len() int
	Get(i int) T
},
) []T {
	all := make([]T, from.Len())
	for i := range all {
		all[i] = from.Get(i)
	}
	return all
}

type protobufComparison struct {
	*report

	seen map[[2]protoreflect.FullName]bool // the pairs of messages that were compared
}

// declarations compares the messages of one scope. Any of them can be the type of a record.
func (c protobufComparison) declarations(readers, writers []protoreflect.MessageDescriptor) {
	byName := map[protoreflect.FullName]protoreflect.MessageDescriptor{}
	for _, r := range readers {
		byName[r.FullName()] = r
	}
	for _, w := range writers {
		switch r := byName[w.FullName()]; {
		case w.IsMapEntry(): // it is a part of its field
		case r == nil:
			c.add(string(w.FullName()), "the reader lacks this message")
		default:
			c.message(r, w)
			c.declarations(list(r.Messages()), list(w.Messages()))
			c.extensions(r.Extensions(), w.Extensions())
		}
	}
}

func (c protobufComparison) message(r, w protoreflect.MessageDescriptor) {
	pair := [2]protoreflect.FullName{r.FullName(), w.FullName()}
	if c.seen[pair] {
		return
	}
	c.seen[pair] = true
	kept := keptOneofs(r, w)
	for _, written := range list(w.Fields()) {
		read := r.Fields().ByNumber(written.Number())
		switch path := string(written.FullName()); {
		case read != nil:
			c.field(read, written)
		case isRequired(written):
			c.add(path, "the reader lacks this required field")
		}
		if group := oneofOf(written); kept[group] && (read == nil || oneofOf(read) == nil) {
			c.add(string(written.FullName()), "the reader's oneof %s lacks this field", group.Name())
		}
	}
	for _, read := range list(r.Fields()) {
		written := w.Fields().ByNumber(read.Number())
		if isRequired(read) && (written == nil || !isRequired(written)) {
			c.add(string(read.FullName()), "the reader requires this field, but the writer does not")
		}
	}
	for _, group := range list(r.Oneofs()) {
		c.oneof(group, w)
	}
}

// keptOneofs returns the writer's oneofs that the reader has too, perhaps under another name.
func keptOneofs(r, w protoreflect.MessageDescriptor) map[protoreflect.OneofDescriptor]bool {
	kept := map[protoreflect.OneofDescriptor]bool{}
	for _, written := range list(w.Fields()) {
		read, group := r.Fields().ByNumber(written.Number()), oneofOf(written)
		if group != nil && (r.Oneofs().ByName(group.Name()) != nil || read != nil && oneofOf(read) != nil) {
			kept[group] = true
		}
	}
	return kept
}

// extensions compares those of one scope that extend a message by the same number.
func (c protobufComparison) extensions(readers, writers protoreflect.ExtensionDescriptors) {
	place := func(f protoreflect.FieldDescriptor) string {
		return fmt.Sprint(f.ContainingMessage().FullName(), " ", f.Number())
	}
	written := map[string]protoreflect.FieldDescriptor{}
	for _, w := range list(writers) {
		written[place(w)] = w
	}
	for _, r := range list(readers) {
		if w := written[place(r)]; w != nil {
			c.field(r, w)
		}
	}
}

func isRequired(f protoreflect.FieldDescriptor) bool { return f.Cardinality() == protoreflect.Required }

// oneofOf returns the oneof of a field, unless it only stands for proto3's `optional`.
func oneofOf(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if group := f.ContainingOneof(); group != nil && !group.IsSynthetic() {
		return group
	}
	return nil
}

// oneof finds the fields of a reader's oneof that the writer can set together. The reader would keep only one.
func (c protobufComparison) oneof(group protoreflect.OneofDescriptor, w protoreflect.MessageDescriptor) {
	var first protoreflect.FieldDescriptor
	for _, read := range list(group.Fields()) {
		switch written := w.Fields().ByNumber(read.Number()); {
		case written == nil:
		case first == nil:
			first = written
		case oneofOf(written) == nil || oneofOf(written) != oneofOf(first):
			c.add(string(read.FullName()),
				"the writer can set it together with %s, but the reader has both in the oneof %s",
				first.Name(), group.Name())
		}
	}
}

func (c protobufComparison) field(r, w protoreflect.FieldDescriptor) {
	path := string(r.FullName())
	switch {
	case wireGroup(r.Kind()) != wireGroup(w.Kind()),
		r.Message() != nil && !sameMessage(r, w):
		c.add(path, "field %d is %s in the reader, but %s in the writer", r.Number(), typeName(r), typeName(w))
	case r.Message() != nil:
		c.message(r.Message(), w.Message())
	case r.IsList() != w.IsList() && wireGroup(r.Kind()) != protoreflect.BytesKind:
		c.add(path, "a number cannot change between single and repeated")
	}
}

// sameMessage says whether two fields have the same message type. The entry of a map is named after its field,
// so it stands for any repeated message with its two fields.
func sameMessage(r, w protoreflect.FieldDescriptor) bool {
	if !r.IsMap() && !w.IsMap() {
		return r.Message().FullName() == w.Message().FullName()
	}
	isEntry := func(f protoreflect.FieldDescriptor) bool {
		fields := f.Message().Fields()
		return f.Cardinality() == protoreflect.Repeated && fields.ByNumber(1) != nil && fields.ByNumber(2) != nil
	}
	return isEntry(r) && isEntry(w)
}

// wireGroup returns one kind for all kinds that can read each other.
func wireGroup(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind,
		protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	default:
		return kind
	}
}

func typeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map<" + typeName(f.MapKey()) + ", " + typeName(f.MapValue()) + ">"
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return f.Kind().String()
}
