// Package schemadef reads the definitions of schemas in Avro, Protobuf and JSON Schema. It tells whether two
// texts are the same schema, and whether one schema can read the records of another.
//
// Schemas come from strangers: limits.go bounds their size, their depth and the work that they cause. A
// schema loads no file and no URL.
package schemadef

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/textfile"
)

// Format is a language of schemas, under its name in Confluent's API.
type Format string

// The formats.
const (
	Avro     Format = "AVRO"
	Protobuf Format = "PROTOBUF"
	JSON     Format = "JSON"
)

// Source is the text of a schema, and the name by which other schemas refer to it. In a list, a schema
// comes after the schemas that it uses. The last one is the schema itself, and has no name.
type Source struct{ Name, Text string }

// Fingerprint is equal for texts that differ only in their spelling: in white space, comments, the order of
// JSON members or the notation of names. The registry stores it, so its computation must never change.
type Fingerprint [16]byte

// FingerprintOf returns the fingerprint of some texts in a canonical form.
func FingerprintOf(parts ...string) Fingerprint {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(hash, "%d:%s", len(part), part)
	}
	return Fingerprint(hash.Sum(nil))
}

// Definition is a parsed schema. Not safe for concurrent use.
type Definition struct {
	Format Format
	Text   string // for clients: JSON without white space, or Protobuf's language
	// Serialized is a Protobuf schema as a FileDescriptorProto.
	Serialized  []byte
	Fingerprint Fingerprint

	parsed reader
}

// reader is a parsed schema of one format.
type reader interface {
	// compare adds the reasons why it cannot read the records of a schema of its format.
	compare(writer reader, policy Policy, to *report)
}

// Parse checks a schema with its references.
func Parse(ctx context.Context, format Format, files []Source) (d *Definition, err error) {
	defer func() {
		if err != nil && ctx.Err() == nil {
			err = Brief(err)
		}
	}()
	defer Contain(&err)
	files = slices.Clone(files)
	for i := range files {
		files[i].Text = textfile.Decode(files[i].Text)
	}
	if strings.TrimSpace(files[len(files)-1].Text) == "" {
		return nil, errors.New("the schema is empty")
	}
	switch format {
	case Avro:
		return parseAvro(files)
	case Protobuf:
		return parseProtobufDefinition(ctx, files)
	case JSON:
		return parseJSONSchema(files)
	}
	return nil, fmt.Errorf("unknown type %q: want AVRO, PROTOBUF or JSON", format)
}

// Policy says how strictly JSON Schemas are compared.
type Policy string

// The policies, under their names in Confluent's API.
const (
	Strict Policy = "STRICT"
	// Lenient assumes that a record has only the properties that its schema names.
	Lenient Policy = "LENIENT"
)

// Fault is a reason why a schema cannot read the records of another one.
type Fault struct {
	Path   string // of a field or type; empty for the schema as a whole
	Reason string // calls the two schemas "the reader" and "the writer"
}

func (f Fault) String() string {
	if f.Path == "" {
		return f.Reason
	}
	return f.Path + ": " + f.Reason
}

// Faults returns the first reasons why this schema cannot read all records of a writer's schema. If the
// comparison takes too many steps, that is such a reason.
func (d *Definition) Faults(writer *Definition, policy Policy) []Fault {
	if d.Format != writer.Format {
		return []Fault{{Reason: fmt.Sprintf("the reader is %s, but the writer %s", d.Format, writer.Format)}}
	}
	var all report
	err := func() (err error) {
		defer Contain(&err)
		d.parsed.compare(writer.parsed, policy, &all)
		return nil
	}()
	if err != nil {
		all.add("", "the schemas cannot be compared: %v", err)
	}
	return all
}
