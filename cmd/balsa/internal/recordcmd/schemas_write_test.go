package recordcmd_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/client/schemas/schemastest"
)

const paidSchema = `{"type":"record","name":"Paid","fields":[{"name":"id","type":"int"}]}`

// withRegistry is a broker with topic t, whose commands use a registry.
type withRegistry struct {
	*clitest.Kafka
	*schemastest.Registry
}

func newWithRegistry(t *testing.T) withRegistry {
	fake := new(schemastest.Registry)
	web := httptest.NewServer(fake)
	t.Cleanup(web.Close)
	k := clitest.NewBalsa(t, broker.Topic("t", 1))
	t.Setenv("BALSA_SCHEMA_REGISTRY", web.URL)
	return withRegistry{k, fake}
}

// says runs a command, and checks its exit code and its standard error. An empty text demands
// silence, and a text that begins with ! must be missing.
func (w withRegistry) says(input, command string, code int, texts ...string) (stdout string) {
	w.Helper()
	stdout, stderr, got := w.Balsa(input, strings.Fields(command)...)
	for _, text := range texts {
		wanted, missing := strings.CutPrefix(text, "!")
		if int(got) != code || strings.Contains(stderr, wanted) == missing || text == "" && stderr != "" {
			w.Errorf("%s: code %d, %q; want %d, %q", command, got, stderr, code, text)
		}
	}
	return stdout
}

func (w withRegistry) store(key, value string) {
	w.Helper()
	encode := base64.StdEncoding.EncodeToString
	line := fmt.Sprintf(`{"key_base64":%q,"value_base64":%q}`, encode([]byte(key)), encode([]byte(value)))
	w.says(line, "produce t -q -i json", 0, "")
}

// wantLast checks the stored bytes of the last record, in a format of `balsa consume`.
func (w withRegistry) wantLast(format, want string) {
	w.Helper()
	if got := w.says("", "consume t -e --from end-1 --schema-registry none -f "+format, 0); got != want {
		w.Errorf("the last record has %q, want %q", got, want)
	}
}

func withID(id byte, payload string) string { return "\x00\x00\x00\x00" + string(id) + payload }

func TestNoPlainRecordsInSilence(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-Paid", sr.TypeAvro, paidSchema)
	w.Add("t-eu-value", sr.TypeAvro, paidSchema)
	w.Add("q-Paid", sr.TypeAvro, paidSchema)
	w.Must("", "queue", "create", "q", "-p", "1")
	w.Must("", "queue", "create", "plain", "-p", "1")
	w.says(`{"id":1}`, "produce t -q", 1, "subjects t-Paid", "--value-subject", "nothing was sent")
	w.says(`{"id":1}`, "produce t -q --schema-registry none", 0, "")
	w.says(`{"value":{"id":1}}`, "produce t -q -i json", 1, "subjects t-Paid")
	w.says(`{"id":1}`, `produce t -q --value-subject t-Paid -k {"id":1}`, 0, "--key-subject")
	w.says(`{"id":1}`, "queue send q -q", 1, "subjects q-Paid")
	w.says(`{"id":1}`, "queue send plain -q", 0, "no subject plain-value")
	w.says("", "schedule create s --cron @daily --queue q {}", 0, "q has schemas (q-Paid)")
	w.says("", "schedule run s", 0, "q has schemas (q-Paid)")
	w.says("", "schedule create other --cron @daily --queue plain {}", 0, "")
	w.says("", "bench produce -q -n 1 -t t", 0, "t has schemas (t-Paid)")

	w.says(`{"id":1}`, "produce t -q --value-subject t-Paid -k plain", 0, "")
	line := w.says("", "consume t -e --from end-1 -o json", 0)
	w.says(line, "produce t -q -i json --schema-registry none", 0, "sent as plain JSON")
}

func TestSubjectFlags(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-Paid", sr.TypeAvro, paidSchema)
	w.Add("t-p.B", sr.TypeProtobuf, `syntax = "proto3"; package p; message A {} message B {}`)
	w.says(`{"id":1}={}`, "produce t -q -K = --key-subject t-Paid --value-subject t-p.B", 0, "")
	w.wantLast("%k%v", withID(1, "\x02")+withID(2, "\x02\x02"))
	w.says("{}", "produce t --value-subject t-paid", 1, "nothing was sent", "t-Paid, t-p.B", "!none")
	w.says("{}", "produce t --value-subject t-Paid", 1, "id is missing", "!none")
	w.says("{}", "produce t --value-subject t-Paid --schema-registry none", 2, "need a schema registry")
	w.Registry.Fail(schemastest.Unavailable)
	w.says("{}", "produce t", 1, "unavailable", "!none")
}

func TestBlankLinesWithSchema(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, paidSchema)
	for _, command := range []string{"produce t", "queue send t"} {
		w.says("\n{\"id\":1}\r\n \r\n{\"id\":2}\n\n", command, 0, " 2 ")
	}
}

func TestTombstoneHasTheStoredKey(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-key", sr.TypeAvro, `{"type":"map","values":"int"}`)
	key := withID(1, "\x04\x02b\x02\x02a\x02\x00")
	w.store(key, "v")
	tombstone := strings.Replace(w.says("", "consume t -e -o json", 0, ""), `"value":"v"`, `"value":null`, 1)
	w.says("", "consume t -e", 0, "")
	w.says("", "consume t -e -f %k", 0, "would get other bytes")
	w.says(tombstone, "produce t -q -i json", 0, "")
	w.wantLast("%k%V", key+"-1")
	w.says(strings.Replace(tombstone, `\"b\"`, `\"c\"`, 1), "produce t -q -i json", 0, "encoded anew")
	w.wantLast("%k", withID(1, "\x04\x02a\x02\x02c\x02\x00"))
	w.says("", "consume t -e --from end-1 -f %k", 0, "")

	w.Add("t-key", sr.TypeAvro, `{"type":"map","values":"long"}`)
	w.says("", "consume t -e --from end-1 -f %k", 0, "would get other bytes")
	w.says(tombstone, "produce t -q -i json", 0, "")
	w.wantLast("%k", key)
	w.Add("other", sr.TypeAvro, `{"type":"map","values":"long"}`)
	w.says(tombstone, "produce t -q -i json --key-subject other", 0, "their bytes differ")
}

func TestCopyOfAnOlderValue(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, paidSchema)
	w.store("k", withID(1, "\x02"))
	line := w.says("", "consume t -e -o json", 0, "")
	w.Add("t-value", sr.TypeAvro, `{"type":"record","name":"Paid","fields":[]}`)
	w.says(line, "produce t -q -i json", 0, "")
	w.wantLast("%v", withID(1, "\x02"))
	w.Add("other", sr.TypeAvro, `"int"`)
	w.says(line, "produce t -q -i json --value-subject other", 1, "want int")

	// The latest version has lost message A, and its own message fits by chance.
	w.Add("t-value", sr.TypeProtobuf, `syntax = "proto3"; message A {}`)
	w.store("k", withID(4, "\x00"))
	w.Add("t-value", sr.TypeProtobuf, `syntax = "proto3"; message B {}`)
	w.says(w.says("", "consume t -e --from end-1 -o json", 0), "produce t -q -i json", 0, "")
	w.wantLast("%v", withID(4, "\x00"))
}

func TestCopyKeepsItsMeaning(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, `{"type":"record","name":"R","fields":[{"name":"x","type":"bytes"}]}`)
	w.Add("t-value", sr.TypeAvro, `{"type":"record","name":"R","fields":[{"name":"x","type":"string"}]}`)
	w.store("k", withID(1, "\x02a"))
	line := w.says("", "consume t -e -o json", 0, "")
	w.says(line, "produce t -q -i json", 0, "")
	w.wantLast("%v", withID(1, "\x02a"))
	w.says(strings.Replace(line, "YQ==", "?", 1), "produce t -q -i json", 0, "are written with Avro schema 2")
	w.wantLast("%v", withID(2, "\x02?"))

	w.Add("t-Other", sr.TypeAvro, `{"type":"record","name":"Other","fields":[{"name":"x","type":"string"}]}`)
	w.store("k", withID(3, "\x02a"))
	line = w.says("", "consume t -e --from end-1 -o json", 0, "")
	w.says(line, "produce t -q -i json", 0, "values of Avro schema 3 are written with Avro schema 2")
	w.says(strings.Replace(line, "AVRO", "JSON", 1), "produce plain -q -i json", 1, "from another registry")
}

func TestTombstoneOfAPlainKey(t *testing.T) {
	w := newWithRegistry(t)
	w.store(`{"id":1}`, "v")
	tombstone := strings.Replace(w.says("", "consume t -e -o json", 0, ""), `"value":"v"`, `"value":null`, 1)
	w.Add("t-key", sr.TypeAvro, paidSchema)
	w.says(tombstone, "produce t -q -i json", 0, "keep their bytes")
	w.wantLast("%k", `{"id":1}`)
	w.says(tombstone, "produce t -q -i json --key-subject t-key", 0, "")
	w.wantLast("%k", withID(1, "\x02"))
}

func TestRepairOfAnUndecodedValue(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, paidSchema)
	w.store("k", withID(1, "\x02\x02"))
	w.says(w.says("", "consume t -e -o json", 0, "not decoded"), "produce t -q -i json", 0, "")
	w.wantLast("%v", withID(1, "\x02\x02"))
	for _, value := range []string{`{"id":1}`, `"{\"id\":1}"`} {
		w.says(`{"value_error":"1 byte left","value":`+value+`}`, "produce t -q -i json", 0, "")
		w.wantLast("%v", withID(1, "\x02"))
	}
}

func TestAmbiguousMessageIsReported(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeProtobuf,
		`syntax = "proto3"; message M { map<int32, int32> m = 1; message A {} message B {} }`)
	w.says("{}", "produce t -q --value-message M.B", 0, "some clients will not find")
	w.says("", "consume t -e", 0, "(M.B): the message may also be M.A")
	w.says(w.says("", "consume t -e -o json", 0, "may also be M.A"), "produce t -q -i json", 0, "some clients")
	w.wantLast("%v", withID(1, "\x04\x00\x02"))
}

func TestUndecodedKeysAreCountedApart(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-key", sr.TypeAvro, `"int"`)
	w.store(withID(1, ""), "a")
	w.store(withID(1, ""), "b")
	w.says("", "consume t -e", 0, "the keys of 2 records were not decoded")
}

// The registry fails after it has named the subject's versions.
func TestCopyWaitsForItsOwnVersion(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, `"bytes"`)
	w.Add("t-value", sr.TypeAvro, `"string"`)
	w.store("k", withID(1, "\x02a"))
	line := w.says("", "consume t -e -o json", 0, "")
	failing := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, req *http.Request) {
		if req.URL.Path == "/schemas/ids/1" {
			schemastest.Unavailable(out, req)
			return
		}
		w.Registry.ServeHTTP(out, req)
	}))
	defer failing.Close()
	w.says(line, "produce t -q -i json --schema-registry "+failing.URL, 1, "unavailable")
	w.wantLast("%v", withID(1, "\x02a"))
}

func TestMaxRecordLimitsTheEncodedRecord(t *testing.T) {
	w := newWithRegistry(t)
	w.Add("t-value", sr.TypeAvro, `{"type":"array","items":"boolean"}`)
	list := "[" + strings.Repeat("false,", 99) + "false]" // 601 bytes of JSON, and 108 when encoded
	for input, line := range map[string]string{"lines": list, "file": list, "json": `{"value":` + list + `}`} {
		w.says(line, "produce t -q --max-record 108 -i "+input, 0, "")
		w.says(line, "produce t -q --max-record 107 -i "+input, 1, "longer than 107 bytes")
	}
}
