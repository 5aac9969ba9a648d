package recordcmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/client/schemas/schemastest"
)

func TestSchemaRegistry(t *testing.T) {
	fake, settings := clitest.SecuredRegistry(t)
	k := clitest.NewBalsa(t, broker.Topic("t", 1), broker.Topic("copy", 1))
	k.SaveRegistry(settings)
	check := func(input, command string, succeeds bool, want string) string {
		t.Helper()
		stdout, stderr, code := k.Balsa(input, strings.Fields(command)...)
		all := stdout + stderr
		if (code == 0) != succeeds || !strings.Contains(all, want) || strings.Contains(all, "s3cret") {
			t.Errorf("%s: code %d, %q; want %q", command, code, all, want)
		}
		return stdout
	}
	const stored = "\x00\x00\x00\x00\x02\x02\x02\x08\x05\n"
	check(`7={"b":5}`, "produce t -K = --value-message B", true, "1 record")
	check(`{"b":5}`, "produce t", false, "line 1: the value does not fit Protobuf schema 2 (A)")
	check(`{}`, "produce t --value-message C", false, "it has A, B")
	check("", "consume t -e -f %k=%v", true, `7={"b":5}`)
	line := check("", "consume t -e -o json", true, `"value_schema":{"id":2,"type":"PROTOBUF","message":"B"}`)
	check(line, "produce copy -i json --profile none", false, "no schema registry is set")
	for _, topic := range []string{"t", "copy"} {
		check(line, "produce -i json "+topic, true, "1 record")
		check("", "consume -e --from end-1 --schema-registry none "+topic, true, stored)
	}
	fake.Add("q-value", sr.TypeAvro, `{"type": "record", "name": "J", "fields": [{"name": "n", "type": "int"}]}`)
	check("", "queue create q -p 1", true, "created")
	check(`{"n":1}`, "queue send q", true, "1 message")
	check("", "queue peek q", true, `{"n":1}`)
	check("", "queue peek q -o json", true, `"type":"AVRO"`)
	check("", "queue peek q --schema-registry none", true, `\x03\x02`)
	fake.Add("q-key", sr.TypeAvro, `"string"`)
	check(`{"n":2}`, `queue send q --key "ada"`, true, "1 message")
	keyed := check("", `queue peek q --key "ada" -o json`, true, `"key_schema":{"id":4`)
	fake.Add("q-key", sr.TypeAvro, `["null", "string"]`)
	check(keyed, "produce q -i json", true, "1 record")
	check("", "queue peek q --id q/0@2 -o json", true, `"key_schema":{"id":4`)
	check("", "queue cancel --queue q --key ada", true, "cancelled 2 messages")
	check("text", "produce copy", true, "no subject copy-value")
	check("", "consume t -e --schema-registry https://ada:s3cret@localhost", false, "must have no user")
	another := " --schema-registry " + settings.SchemaRegistry + "/other --schema-registry-ca-file "
	check("{}", "produce t"+another+settings.SchemaRegistryCAFile, false, "401") // the profile's password stays

	before, file := fake.Requests(), filepath.Join(t.TempDir(), "export")
	k.Must("", "topic", "export", "t", file)
	k.Must("", "topic", "import", file, "--to", "imported")
	check("", "consume imported -e --schema-registry none", true, stored+stored)
	if fake.Requests() != before {
		t.Error("export or import has asked the registry")
	}

	fake.Fail(schemastest.Unavailable)
	check("{}", "produce t", false, "nothing was sent")
	check("", "consume t -e", true, "2 records were not decoded")
	check("", "consume t -e -o json", true, `"value_error":"schema 2: the schema registry is unavailable`)
	check("text", "produce t --schema-registry none", true, "1 record")
	k.Must("", "profile", "save", "--schema-registry", "none")
	check("text", "produce t", true, "1 record")
}
