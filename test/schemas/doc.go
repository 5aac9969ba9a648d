// Package schemas tries the built-in schema registry with other people's clients, with Apache Avro's
// verdicts, and while its leader is killed. One test lets the commands and the console use Apicurio.
//
// It needs Java 25, Maven 3.10, Python 3.15, Node.js 26 and a C compiler. `make schemas` installs the
// rest, and runs it.
//
// Each client in the folders go, java, node and python takes the same arguments:
//
//	BROKERS REGISTRY DESCRIPTORS write|read
//
// DESCRIPTORS is a FileDescriptorSet of the files in testdata/shop. Standard input is a JSON list of
// jobs, one for each topic. A writer registers the schemas, and sends each job's key and value. A
// reader prints a line of JSON for each topic: "topic", and either "key" and "value", or "error".
package schemas
