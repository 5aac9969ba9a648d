package schemadef

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
)

// avroSchema has only the attributes that decide whether a reader can resolve a writer.
type avroSchema struct{ *avro.Schema }

func parseAvro(files []Source) (*Definition, error) {
	var documents []any
	for _, file := range files {
		document, err := ParseJSON([]byte(file.Text))
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	if err := checkAvroNames(documents[len(documents)-1], "", map[string]bool{}); err != nil {
		return nil, err
	}
	linked := plainAvro(LinkAvro(documents)[0])
	canonical, err := json.Marshal(linked)
	if err != nil {
		return nil, err
	}
	bare := bareAvro{named: map[string]map[string]any{}, left: MaxValueBytes}
	essence, err := json.Marshal(bare.withDefaults(bare.strip(linked)))
	if err != nil {
		return nil, err
	}
	// Confluent's clients accept any name, and Debezium makes names from those of a database.
	schema, err := avro.Parse(string(essence), avro.WithLaxNames(func(string) error { return nil }))
	if err != nil {
		return nil, err
	}
	text, err := CompactJSON([]byte(files[len(files)-1].Text))
	return &Definition{
		Format: Avro, Text: string(text), parsed: avroSchema{schema},
		Fingerprints: []Fingerprint{FingerprintOf(string(Avro), string(canonical))},
	}, err
}

// checkAvroNames refuses long names, and a second definition of a name, which Java's clients cannot parse.
func checkAvroNames(node any, namespace string, defined map[string]bool) (err error) {
	if name, space, ok := avroName(node, namespace); ok {
		full := strings.TrimPrefix(space+"."+name, ".")
		if len(full) > MaxName {
			return ErrLongName
		}
		if defined[full] {
			return fmt.Errorf("the type %s is defined twice", full)
		}
		defined[full], namespace = true, space
	}
	mapAvroTypes(node, func(child any) any {
		if err == nil {
			err = checkAvroNames(child, namespace, defined)
		}
		return nil
	})
	return err
}

// plainAvro replaces each {"type": "string"} by "string".
func plainAvro(node any) any {
	if object, _ := node.(map[string]any); len(object) == 1 {
		if name, _ := object["type"].(string); isAvroPrimitive(name) {
			return name
		}
	}
	return mapAvroTypes(node, plainAvro)
}

// bareAvro prepares a linked schema for the library's comparison, which is stricter than Apache Avro's in
// two points. It compares logical types, and it refuses a default that does not fit its field. Confluent's
// registry accepts such defaults, so real schemas have them.
type bareAvro struct {
	named map[string]map[string]any // by their full names
	left  Budget                    // for defaults
}

// strip returns a copy of a node with only the attributes that resolution reads.
func (b *bareAvro) strip(node any) any {
	node = mapAvroTypes(node, b.strip)
	object, ok := node.(map[string]any)
	if !ok {
		return node
	}
	kind, _ := object["type"].(string)
	if isAvroPrimitive(kind) {
		return kind
	}
	keep(object, "type", "name", "namespace", "aliases", "fields", "symbols", "default", "size", "items", "values")
	if kind != atype.Enum {
		delete(object, "default")
	}
	if name, namespace, ok := avroName(object, ""); ok {
		b.named[strings.TrimPrefix(namespace+"."+name, ".")] = object
	} else {
		keep(object, "type", "items", "values")
	}
	for _, field := range avroFields(object) {
		keep(field, "name", "aliases", "type", "default")
	}
	return object
}

func keep(object map[string]any, names ...string) {
	maps.DeleteFunc(object, func(name string, _ any) bool { return !slices.Contains(names, name) })
}

func avroFields(record map[string]any) (fields []map[string]any) {
	list, _ := record["fields"].([]any)
	for _, field := range list {
		if field, ok := field.(map[string]any); ok {
			fields = append(fields, field)
		}
	}
	return fields
}

// withDefaults replaces each default by the least value of its field. Resolution asks only whether a
// field has a default.
func (b *bareAvro) withDefaults(root any) any {
	for _, record := range b.named {
		for _, field := range avroFields(record) {
			if _, has := field["default"]; has {
				field["default"] = b.least(field["type"], 0)
			}
		}
	}
	return root
}

// least returns a small value of a type. It panics at the limits, so the caller needs Contain.
func (b *bareAvro) least(node any, depth int) any {
	b.spend(ElementCost, depth)
	switch node := node.(type) {
	case []any:
		if len(node) == 0 || slices.ContainsFunc(node, func(branch any) bool { return branch == atype.Null }) {
			return nil
		}
		simple := slices.IndexFunc(node, func(branch any) bool { return avroFields(b.definition(branch)) == nil })
		return b.least(node[max(simple, 0)], depth+1)
	case string:
		switch node {
		case atype.Boolean:
			return false
		case atype.Int, atype.Long, atype.Float, atype.Double:
			return 0
		case atype.String, atype.Bytes:
			return ""
		}
	}
	switch object := b.definition(node); object["type"] {
	case nil:
	case atype.Array:
		return []any{}
	case atype.Enum:
		if symbols, _ := object["symbols"].([]any); len(symbols) > 0 {
			return symbols[0]
		}
	case atype.Fixed:
		size, _ := strconv.ParseUint(fmt.Sprint(object["size"]), 10, 31)
		b.spend(int(size), depth)
		return strings.Repeat("0", int(size))
	default: // a map or a record
		value := map[string]any{}
		for _, field := range avroFields(object) {
			name, _ := field["name"].(string)
			b.spend(len(name), depth)
			value[name] = b.least(field["type"], depth+1)
		}
		return value
	}
	return nil
}

func (b *bareAvro) definition(node any) map[string]any {
	if name, ok := node.(string); ok {
		return b.named[name]
	}
	object, _ := node.(map[string]any)
	return object
}

func (b *bareAvro) spend(bytes, depth int) {
	if b.left.Spend(bytes, depth) != nil {
		panic("a field with a default has a type whose values are endless or too large")
	}
}

func (s avroSchema) compare(writer reader, _ Policy, to *report) {
	err := avro.CheckCompatibility(writer.(avroSchema).Schema, s.Schema)
	fault, ok := errors.AsType[*avro.CompatibilityError](err)
	switch {
	case err == nil:
	case !ok:
		to.add("", "%v", err)
	case fault.WriterType == "" || fault.WriterType == fault.ReaderType:
		to.add(strings.TrimPrefix(fault.Path, "(root)"), "%s", fault.Detail)
	default:
		to.add(strings.TrimPrefix(fault.Path, "(root)"), "%s (reader: %s, writer: %s)",
			fault.Detail, fault.ReaderType, fault.WriterType)
	}
}
