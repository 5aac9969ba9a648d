package schemacmd_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

const (
	avroAddress = `{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}]}`
	avroOrder   = `{"type":"record","name":"Order","fields":[{"name":"to","type":"Address"}]}`
	useAddress  = " --reference Address=address"
)

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	k := clitest.NewRegistry(t)
	const ok, failed = cli.ExitOK, cli.ExitFailed
	k.Says("", "schema list", ok, "no subjects")
	k.Says(avroAddress, "schema check address -", ok, "first version")
	k.Says(avroAddress, "schema register address -", ok, "registered version 1 of address, AVRO, id 1")
	k.Says(avroOrder, "schema register orders-value -", failed, "Address")
	k.Says(avroOrder, "schema register orders-value -"+useAddress, ok, "registered version 1")
	k.Says(avroOrder, "schema register orders-value -"+useAddress+"@1", ok, "kept version 1")
	k.Says("", "schema show --id 2", ok, `  "name": "Order",`, "Address is version 1 of address")
	k.Says("", "schema show orders-value 2", failed, "Version 2 not found")

	k.Says(`{"to":{"city":"Köln"}}`, "produce orders", ok)
	k.Says("", "consume orders -e", ok, `{"to":{"city":"Köln"}}`)
	k.Says("", "consume orders -e --schema-registry none", ok, "\x02\nKöln")
	if said := k.Says("text", "produce plain --quiet", ok); strings.Contains(said, "warning") {
		t.Errorf("a topic without a schema: %s", said)
	}
	k.Says("x", "produce __balsa_schemas", failed, "only the schema registry writes")

	other := strings.Replace(avroOrder, `"to"`, `"from"`, 1)
	k.Says(other, "schema check orders-value -"+useAddress, failed, "from: the writer lacks this field")
	k.Says("", "schema compatibility orders-value --set none", ok, "NONE")
	k.Says(other, "schema check orders-value -"+useAddress, ok, "compatible with")
	k.Says("", "schema delete address", failed, "version 1 of subject 'orders-value', refers to")
	k.Says("", "schema delete orders-value --permanent", failed, "is not deleted yet")
	k.Says("", "schema delete orders-value 1", ok, "the level NONE went with")
	k.Says("", "schema list --deleted", ok, "orders-value        1   2  AVRO           1  deleted")
	k.Says("", "consume orders -e", ok, "Köln\"}}")
	k.Says("", "schema delete orders-value --permanent -y", ok, "deleted subject orders-value for good")
	k.Says("", "consume orders -e", ok, "schema 2: not in the schema registry")

	clitest.OwnRegistry{Kafka: clitest.NewBalsa(t)}.Says("", "schema list", failed, "--registry-listen")
}

func TestSchemaFiles(t *testing.T) {
	t.Parallel()
	k := clitest.NewRegistry(t)
	utf16 := "\xff\xfe" + strings.Join(strings.Split(`"int"`, ""), "\x00") + "\x00"
	for name, c := range map[string]struct{ text, want string }{
		"a.AVSC":  {utf16, "AVRO"},
		"b.json":  {"\ufeff" + avroAddress + "\r\n", "AVRO"},
		"c.json":  {`{"type":"object"}`, "JSON"},
		"d.proto": {"// d\r\nsyntax = \"proto3\";\r\nmessage Paid {}\r\nmessage Refund {}\r\n", "PROTOBUF"},
	} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		k.Says("", "schema register "+name+"-value "+path, cli.ExitOK, c.want)
	}
	k.Says("{}", "produce d.proto", cli.ExitOK, "written as Paid, the schema's first message")
	k.Says("\"caf\xe9\"", "schema register e -", cli.ExitUsage, "UTF-8")
}

// fill gives a registry references, soft deletions, a gap in its ids, and levels.
func fill(k clitest.OwnRegistry) {
	for _, step := range [][2]string{
		{`"null"`, "register gap -"},
		{"", "delete gap"},
		{"", "delete gap --permanent -y"},
		{avroAddress, "register zone -"},
		{avroOrder, "register orders-value - --reference Address=zone"},
		{`"int"`, "register gone -"},
		{"", "delete gone"},
		{`"int"`, "register n -"},
		{`"long"`, "register n -"},
		{"", "delete n 1"},
		{"", "compatibility n --set forward"},
		{"", "compatibility --set full"},
	} {
		k.Says(step[0], "schema "+step[1], cli.ExitOK)
	}
}

func content(k clitest.OwnRegistry) (all string) {
	for _, command := range []string{"list --deleted -o json", "list n --deleted", "compatibility n", "compatibility"} {
		all += k.Says("", "schema "+command, cli.ExitOK)
	}
	return all
}

func TestImportRegistry(t *testing.T) {
	t.Parallel()
	source, target := clitest.NewRegistry(t), clitest.NewRegistry(t)
	fill(source)

	// Each attempt gets one request further. None may store a part of the source.
	var left atomic.Int64
	to, _ := url.Parse(source.URL)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if left.Add(-1) == -1 {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		httputil.NewSingleHostReverseProxy(to).ServeHTTP(w, r)
	}))
	t.Cleanup(failing.Close)
	for _, requests := range []int64{0, 1, 5, 12} {
		left.Store(requests)
		target.Says("", "import registry "+failing.URL, cli.ExitFailed, "nothing was changed")
	}
	target.Says("", "schema list --deleted", cli.ExitOK, "no subjects")

	run := "import registry " + source.URL
	target.Says("", run, cli.ExitOK, "4 subjects: copied 5 versions", `from "BACKWARD" to "FULL"`)
	source.Says("", "schema delete orders-value", cli.ExitOK)
	source.Says(`"bytes"`, "schema register late -", cli.ExitOK)
	target.Says("", run, cli.ExitOK, "copied 2 versions, found 4 here already")
	if got, want := content(target), content(source); got != want {
		t.Errorf("the copy has\n%s\nwant\n%s", got, want)
	}
	target.Says(`"string"`, "schema register late -", cli.ExitOK, "id 200001")
	target.Says("", run, cli.ExitOK, "version 2 of late: only balsa has it")
}

func TestImportOfAWithheldVersion(t *testing.T) {
	t.Parallel()
	source, target := clitest.NewRegistry(t), clitest.NewRegistry(t)
	source.Says(`"int"`, "schema register n -", cli.ExitOK)
	target.Says("", "import registry "+source.URL, cli.ExitOK)
	to, _ := url.Parse(source.URL)
	routes := http.NewServeMux()
	routes.Handle("/", httputil.NewSingleHostReverseProxy(to))
	routes.Handle("/subjects/n/versions/1", http.NotFoundHandler())
	hiding := httptest.NewServer(routes)
	t.Cleanup(hiding.Close)
	stdout, stderr, code := target.Balsa("", "import", "registry", hiding.URL)
	if code != cli.ExitFailed || !strings.Contains(stdout, "nor compared") || strings.Contains(stderr, "only balsa") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}

func TestImportRegistryChangesNoSchema(t *testing.T) {
	t.Parallel()
	source, target := clitest.NewRegistry(t), clitest.NewRegistry(t)
	fill(source)
	target.Says(strings.Replace(avroAddress, "string", "int", 1), "schema register zone -", cli.ExitOK)
	target.Says("", "import registry "+source.URL, cli.ExitFailed, "copied 3 versions",
		"not imported: version 1 of zone: Version 1 of subject 'zone' has the id 1 here",
		"not imported: version 1 of orders-value: It refers to version 1 of zone")
}
