package schemadef

import (
	"maps"
	"reflect"
	"strings"

	"github.com/twmb/avro/atype"
)

const avroError = "error" // a record by another name

// avroDefinitions has the definitions of named types in parsed JSON, by their full names. In each,
// all names are full names, and the named types within it are replaced by their names.
type avroDefinitions map[string]map[string]any

// LinkAvro joins a schema, which is the last document, with its references. The library's cache
// cannot do so, because it refuses a second definition of a name.
//
// References can lead to several versions of one type. Confluent's Java client then takes the first
// version and its Python client the last, so the result has a document for each of them.
func LinkAvro(documents []any) []any {
	first, last := avroDefinitions{}, avroDefinitions{}
	var root any
	for i, document := range documents {
		own := avroDefinitions{}
		root = own.collect(document, "")
		for name, definition := range own {
			if last[name] = definition; first[name] == nil || i == len(documents)-1 {
				first[name] = definition
			}
		}
	}
	a, b := first.expand(root, map[string]bool{}), last.expand(root, map[string]bool{})
	if reflect.DeepEqual(a, b) {
		return []any{a}
	}
	return []any{a, b}
}

// avroReference is the name of a type, with the namespace in which it is used.
type avroReference struct{ name, namespace string }

// collect adds the named types of a node, and returns the node with references in their place.
func (all avroDefinitions) collect(node any, namespace string) any {
	if name, ok := node.(string); ok {
		return avroReference{name, namespace}
	}
	name, namespace, named := avroName(node, namespace)
	if !named {
		return mapAvroTypes(node, func(child any) any { return all.collect(child, namespace) })
	}
	definition, _ := mapAvroTypes(node, func(child any) any { return all.collect(child, namespace) }).(map[string]any)
	definition["name"], definition["namespace"] = name, namespace
	full := namespace + "." + name
	if all[full] == nil {
		all[full] = definition
	}
	return avroReference{name: full}
}

// avroName returns the name and the namespace of a node that defines a type. Other nodes keep the
// enclosing namespace.
func avroName(node any, enclosing string) (name, namespace string, ok bool) {
	object, _ := node.(map[string]any)
	name, ok = object["name"].(string)
	kind, _ := object["type"].(string)
	if !ok || kind != atype.Record && kind != avroError && kind != atype.Enum && kind != atype.Fixed {
		return "", enclosing, false
	}
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		return name[dot+1:], name[:dot], true
	}
	if own, ok := object["namespace"].(string); ok {
		return name, own, true
	}
	return name, enclosing, true
}

// expand replaces the first reference to each named type by its definition.
func (all avroDefinitions) expand(node any, defined map[string]bool) any {
	if reference, ok := node.(avroReference); ok {
		full := reference.name
		if !strings.Contains(full, ".") {
			if full = reference.namespace + "." + full; all[full] == nil {
				full = "." + reference.name
			}
		}
		if all[full] == nil || isAvroPrimitive(reference.name) {
			return strings.TrimPrefix(reference.name, ".")
		}
		if defined[full] {
			return strings.TrimPrefix(full, ".")
		}
		defined[full], node = true, all[full]
	}
	return mapAvroTypes(node, func(child any) any { return all.expand(child, defined) })
}

func isAvroPrimitive(name string) bool {
	switch name {
	case atype.Null, atype.Boolean, atype.Int, atype.Long, atype.Float, atype.Double, atype.String, atype.Bytes:
		return true
	}
	return false
}

// mapAvroTypes returns a copy of a node in which change has replaced the types directly below it.
func mapAvroTypes(node any, change func(any) any) any {
	if branches, ok := node.([]any); ok {
		result := make([]any, len(branches))
		for i, branch := range branches {
			result[i] = change(branch)
		}
		return result
	}
	object, ok := node.(map[string]any)
	if !ok {
		return node
	}
	object = maps.Clone(object)
	switch kind, _ := object["type"].(string); {
	case kind == atype.Array:
		object["items"] = change(object["items"])
	case kind == atype.Map:
		object["values"] = change(object["values"])
	case kind == atype.Record || kind == avroError:
		if fields, ok := object["fields"].([]any); ok {
			object["fields"] = mapAvroTypes(fields, func(field any) any { return mapAvroField(field, change) })
		}
	case kind != atype.Enum && kind != atype.Fixed && !isAvroPrimitive(kind): // such as {"type": "Address"}
		return change(object["type"])
	}
	return object
}

func mapAvroField(node any, change func(any) any) any {
	field, ok := node.(map[string]any)
	if !ok {
		return node
	}
	switch field["type"] {
	case atype.Array, atype.Map, atype.Record, atype.Enum, atype.Fixed: // the type's attributes are in the field
		field = maps.Clone(field)
		field["type"] = maps.Clone(field)
	}
	field = maps.Clone(field)
	field["type"] = change(field["type"])
	return field
}
