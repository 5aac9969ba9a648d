package schemas

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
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

func compileAvro(files []source) (codec, error) {
	var cache avro.SchemaCache
	c := &avroCodec{}
	for _, file := range files {
		document, err := parseJSON([]byte(file.text))
		if err == nil {
			err = eachObject(document, 0, prepareAvro)
		}
		if err == nil {
			text, _ := json.Marshal(document) // it was JSON before
			c.schema, err = cache.Parse(string(text))
		}
		if err != nil {
			return nil, err
		}
	}
	root, names := c.schema.Root(), avroNames{}
	c.root = names.define(root)
	return c, names.resolve(c.root, "")
}

// prepareAvro checks an object of a schema, and hides the defaults of its fields from the library.
// That would expand nested defaults without a limit, and refuse a schema for a wrong default, which
// a reader does not need.
func prepareAvro(object map[string]any, _ int) error {
	name, _ := object["name"].(string)
	if namespace, _ := object["namespace"].(string); len(name)+len(namespace) > maxName {
		return errLongName
	}
	fields, _ := object["fields"].([]any)
	for _, field := range fields {
		field, _ := field.(map[string]any)
		if value, ok := field["default"]; ok {
			text, _ := json.Marshal(value) // it was JSON before
			field[hiddenDefault] = string(text)
			delete(field, "default")
		}
	}
	return nil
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
