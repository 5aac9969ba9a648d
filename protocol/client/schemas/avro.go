package schemas

import (
	"encoding/json/v2"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/schemadef"
)

const (
	avroUnion     = "union"
	avroError     = "error"         // a record by another name
	hiddenDefault = "balsa.default" // see prepareAvro
)

// avroCodec is the codec of an Avro schema.
type avroCodec struct {
	schema *avro.Schema
	root   *avroType
}

// avroType is a node of a schema in which the names of types are resolved. It can have cycles.
type avroType struct {
	*avro.SchemaNode

	tag      string      // its name as a branch of a union
	children []*avroType // the types of the fields, the branches, or the one type of the elements
}

func compileAvro(files []schemadef.Source) (codec, error) {
	var documents []any
	for _, file := range files {
		document, err := schemadef.ParseJSON([]byte(file.Text))
		if err == nil {
			err = schemadef.EachObject(document, 0, prepareAvro)
		}
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	linked := schemadef.LinkAvro(documents)
	first, err := compileLinkedAvro(linked[0])
	if err != nil || len(linked) == 1 {
		return first, err
	}
	last, err := compileLinkedAvro(linked[1])
	return avroVersions{first, last}, err
}

func compileLinkedAvro(document any) (codec, error) {
	text, err := json.Marshal(document, jsonform.Stable)
	if err != nil {
		return nil, err
	}
	// Confluent's clients accept any name, and Debezium makes names from those of a database.
	schema, err := avro.Parse(string(text), avro.WithLaxNames(func(string) error { return nil }))
	if err != nil {
		return nil, err
	}
	names := avroNames{}
	c := &avroCodec{schema: schema, root: names.define(schema.Root())}
	return c, names.resolve(c.root, "")
}

// prepareAvro checks an object of a schema, and removes the attributes for which the library would
// refuse a schema although they do not change the encoding. It hides the defaults of fields,
// because the library would also expand nested defaults without a limit.
func prepareAvro(object map[string]any, _ int) error {
	name, _ := object["name"].(string)
	if namespace, _ := object["namespace"].(string); len(name)+len(namespace) > schemadef.MaxName {
		return schemadef.ErrLongName
	}
	for _, attribute := range []string{"doc", "aliases", "order", "default"} {
		delete(object, attribute)
	}
	if logical, ok := object["logicalType"].(string); !ok || logical == atype.Decimal && !prepareDecimal(object) {
		delete(object, "logicalType")
	}
	fields, _ := object["fields"].([]any)
	for _, field := range fields {
		field, _ := field.(map[string]any)
		// Avro's specification reads a logical type only on a type. The library would take a field's too.
		if field["type"] != atype.Fixed {
			delete(field, "logicalType")
		}
		if value, ok := field["default"]; ok {
			text, _ := json.Marshal(value) // it was JSON before
			field[hiddenDefault] = string(text)
		}
	}
	return nil
}

// prepareDecimal says whether a decimal is valid. Avro's specification reads an invalid one as its
// bytes. The precision of a valid one is lowered to the longest number that can be converted.
func prepareDecimal(object map[string]any) bool {
	integer := func(attribute string) (int64, bool) {
		n, err := strconv.ParseInt(fmt.Sprint(object[attribute]), 10, 64)
		return n, err == nil
	}
	precision, _ := integer("precision")
	scale, ok := integer("scale")
	if !ok && object["scale"] != nil || precision < 1 || scale < 0 || scale > min(precision, schemadef.MaxDigits) {
		return false
	}
	if size, fixed := integer("size"); fixed && float64(precision) > (8*float64(size)-1)*math.Log10(2) {
		return false
	}
	object["precision"], object["scale"] = min(precision, schemadef.MaxDigits), scale
	return true
}

// avroNames are the named types of a schema, by their full names.
type avroNames map[string]*avroType

// define builds the tree of a node. A reference to a named type gets no tag.
func (names avroNames) define(node *avro.SchemaNode) *avroType {
	t := &avroType{SchemaNode: node, tag: node.Type}
	switch node.Type {
	case atype.Record, avroError:
		node.Type = atype.Record
		for i := range node.Fields {
			t.children = append(t.children, names.define(&node.Fields[i].Type))
		}
		fallthrough
	case atype.Enum, atype.Fixed:
		if t.tag = node.Name; node.Namespace != "" && !strings.Contains(node.Name, ".") {
			t.tag = node.Namespace + "." + node.Name
		}
		names[t.tag] = t
	case avroUnion:
		for i := range node.Branches {
			t.children = append(t.children, names.define(&node.Branches[i]))
		}
	case atype.Array:
		t.children = []*avroType{names.define(node.Items)}
	case atype.Map:
		t.children = []*avroType{names.define(node.Values)}
	case atype.Null, atype.Boolean, atype.Int, atype.Long, atype.Float, atype.Double, atype.String, atype.Bytes:
	default:
		t.tag = ""
	}
	return t
}

// resolve replaces the references in a tree. prefix is the enclosing namespace with its dot.
func (names avroNames) resolve(t *avroType, prefix string) error {
	if t.tag == "" {
		named := names[prefix+t.Type]
		if named == nil || strings.Contains(t.Type, ".") {
			named = names[strings.TrimPrefix(t.Type, ".")]
		}
		if named == nil {
			return fmt.Errorf("unknown type %s", t.Type)
		}
		*t = *named
		return nil
	}
	if t.Type == atype.Record {
		prefix = t.tag[:strings.LastIndexByte(t.tag, '.')+1]
	}
	for _, child := range t.children {
		if err := names.resolve(child, prefix); err != nil {
			return err
		}
	}
	return nil
}

// ambiguous says whether a union has several branches beside null. Its JSON then names the branch.
func (t *avroType) ambiguous() bool {
	return len(t.children) > 2 ||
		len(t.children) == 2 && t.children[0].Type != atype.Null && t.children[1].Type != atype.Null
}
