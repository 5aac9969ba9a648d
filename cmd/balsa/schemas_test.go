package main

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/broker"
	"balsa/protocol/client/schemas/schemastest"
	"balsa/server/config"
)

// securedRegistry starts a registry with TLS and a password, in which topic t has schemas.
func securedRegistry(t *testing.T) (*schemastest.Registry, config.Schemas) {
	t.Helper()
	fake := new(schemastest.Registry)
	fake.Add("t-key", sr.TypeAvro, `"int"`)
	fake.Add("t-value", sr.TypeProtobuf, `syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; }`)
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ada" || password != "s3cret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fake.ServeHTTP(w, r)
	}))
	t.Cleanup(web.Close)
	file := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return fake, config.Schemas{
		SchemaRegistry: web.URL, SchemaRegistryUser: "ada", SchemaRegistryPasswordFile: file([]byte("s3cret\n")),
		SchemaRegistryCAFile: file(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})),
	}
}

func (k *kafka) saveRegistry(s config.Schemas) {
	k.Setenv("XDG_CONFIG_HOME", k.TempDir())
	k.must("", "profile", "save", "--schema-registry", s.SchemaRegistry, "--schema-registry-user", "ada",
		"--schema-registry-password-file", s.SchemaRegistryPasswordFile,
		"--schema-registry-ca-file", s.SchemaRegistryCAFile)
}

func TestSchemaRegistry(t *testing.T) {
	fake, settings := securedRegistry(t)
	k := newBalsa(t, broker.Topic("t", 1), broker.Topic("copy", 1))
	k.saveRegistry(settings)
	check := func(input, command string, succeeds bool, want string) string {
		t.Helper()
		stdout, stderr, code := k.balsa(input, strings.Fields(command)...)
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
	k.must("", "topic", "export", "t", file)
	k.must("", "topic", "import", file, "--to", "imported")
	check("", "consume imported -e --schema-registry none", true, stored+stored)
	if fake.Requests() != before {
		t.Error("export or import has asked the registry")
	}

	fake.Fail(schemastest.Unavailable)
	check("{}", "produce t", false, "nothing was sent")
	check("", "consume t -e", true, "2 records were not decoded")
	check("", "consume t -e -o json", true, `"value_error":"schema 2: the schema registry is unavailable`)
	check("text", "produce t --schema-registry none", true, "1 record")
	k.must("", "profile", "save", "--schema-registry", "none")
	check("text", "produce t", true, "1 record")
}

// This needs a node with a registry, so it is not a part of TestFrontEndsAgree.
func TestFrontEndsAgreeOnSchemas(t *testing.T) {
	_, settings := securedRegistry(t)
	free := httptest.NewServer(nil)
	free.Close()
	d := &frontEnds{admin: free.URL, kafka: newBalsa(t, broker.Topic("t", 1), broker.Settings(func(c *config.Config) {
		c.AdminListen, c.Schemas = free.Listener.Addr().String(), settings
	}))}
	d.saveRegistry(settings)
	d.must(`{"a": 1}`, "produce", "t")
	d.page("/topics/t/produce", url.Values{"value": {`{"a": 2}`}})
	d.agree("the values", "1 2", map[string][2]string{
		"consume": {d.must("", "consume", "t", "-e"), `{"a":(\d)}`},
		"console": {d.page("/topics/t?from=oldest", nil), `{"a":(\d)}`},
	})
}
