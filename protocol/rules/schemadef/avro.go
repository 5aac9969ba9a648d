package schemadef

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"balsa/internal/jsonform"
)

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
	canonical, err := json.Marshal(linked, jsonform.Stable)
	if err != nil {
		return nil, err
	}
	bare, err := json.Marshal(bareAvro(linked), jsonform.Stable)
	if err != nil {
		return nil, err
	}
	// Confluent's clients accept any name, and Debezium makes names from those of a database.
	if _, err := avro.Parse(string(bare), avro.WithLaxNames(func(string) error { return nil })); err != nil {
		return nil, err
	}
	text, err := CompactJSON([]byte(files[len(files)-1].Text))
	return &Definition{
		Format: Avro, Text: string(text), parsed: avroTypes{}.build(linked),
		Fingerprint: FingerprintOf(string(Avro), string(canonical)),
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

// bareAvro returns a copy of a node with only the attributes that decide the encoding. The library would
// refuse others that Confluent's registry accepts, above all a default that does not fit its field.
func bareAvro(node any) any {
	node = mapAvroTypes(node, bareAvro)
	if object, ok := node.(map[string]any); ok {
		if object["type"] != atype.Enum {
			delete(object, "default")
		}
		keep(object, "type", "name", "namespace", "fields", "symbols", "default", "size", "items", "values")
		if _, _, named := avroName(object, ""); !named {
			keep(object, "type", "items", "values")
		}
		for _, field := range avroFields(object) {
			keep(field, "name", "type")
		}
	}
	return node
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
