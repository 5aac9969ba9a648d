// Package schemas exchanges Avro, Protobuf and JSON Schema records between balsa and Confluent's
// serializers for Python and JavaScript. The registry is Apicurio, with its data on three nodes.
//
// It needs Java 21, Maven, Python and Node.js. `make schemas` installs the rest, and runs it.
package schemas
