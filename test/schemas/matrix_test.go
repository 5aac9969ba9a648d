//go:build schemas

package schemas

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

// A kind is a schema of values. Each refers to a schema of addresses. All keys are Avro.
type kind struct {
	name, format, message        string
	file, reference, addressFile string
}

var (
	avroOrder = kind{"avro", "avro", "", "order.avsc", "shop.Address", "address.avsc"}
	jsonOrder = kind{"json", "json", "", "order.json", "address.json", "address.json"}
	// An order is the second message of its file, which also imports a built-in file.
	protobufOrder = kind{"order", "protobuf", "shop.Order", "shop/order.proto", addressProto, addressProto}
	// A parcel is the only message of its file.
	protobufParcel = kind{"parcel", "protobuf", "shop.Parcel", "shop/parcel.proto", addressProto, addressProto}

	allKinds = []kind{avroOrder, jsonOrder, protobufOrder, protobufParcel}
)

const addressProto = "shop/address.proto"

// A framing says how a record names its schemas.
const (
	prefix       = "prefix"
	guidInHeader = "guid"
	idInHeader   = "id"
)

var allFramings = []string{prefix, guidInHeader, idInHeader}

type client struct {
	name          string
	argv          []string // nil: balsa's commands
	kinds         []kind
	writes, reads []string // framings
}

var (
	python  = client{"python", []string{"python3", "python/client.py"}, allKinds, allFramings[:2], allFramings}
	command = client{"balsa", nil, allKinds, allFramings[:1], allFramings}
	clients = []client{
		python,
		{"javascript", []string{"node", "node/confluent.cjs"}, allKinds, allFramings[:2], allFramings},
		{"go", []string{installed + "/go/confluent"}, allKinds, allFramings[:2], allFramings},
		{"franz", []string{installed + "/go/franz"}, allKinds, allFramings, allFramings},
		// This client knows no message but the first of a file, and no built-in imports.
		{
			"kafkajs",
			[]string{"node", "node/kafkajs.cjs"},
			[]kind{avroOrder, jsonOrder, protobufParcel},
			allFramings[:1], allFramings[:1],
		},
		{"flink", java("Flink.java"), []kind{avroOrder}, allFramings[:1], allFramings[:1]},
		command,
	}
)

// A job is the only record of a topic.
type job struct {
	Topic   string          `json:"topic"`
	Format  string          `json:"format"`
	Message string          `json:"message"`
	Framing string          `json:"framing"`
	Key     json.RawMessage `json:"key"`
	Value   json.RawMessage `json:"value"`

	writer string
	kind   kind
}

func (c client) canRead(j job) bool {
	// kafkajs's client leaves the message index out of a Protobuf record, whatever the registry.
	if j.writer == "kafkajs" && j.Format == "protobuf" {
		return c.name == j.writer
	}
	return slices.Contains(c.kinds, j.kind) && slices.Contains(c.reads, j.Framing)
}

func order(id int) string {
	return fmt.Sprintf(`{"id":%d,"to":{"city":"Köln"},"tags":["a","b"],"at":"2026-01-31T08:30:00.123Z","note":"n"}`, id)
}

// plan creates a topic for each kind and framing that a client writes.
func (s *suite) plan(c client) (jobs []job) {
	for _, k := range c.kinds {
		for _, framing := range c.writes {
			topic, id := c.name+"-"+k.name+"-"+framing, 1+s.Rand.IntN(1_000_000)
			value := order(id)
			if k == protobufParcel {
				value = fmt.Sprintf(`{"id":%d,"to":{"city":"Köln"}}`, id)
			}
			s.CreateTopic(topic, 1, 3)
			key := fmt.Appendf(nil, `{"name":%q}`, topic)
			jobs = append(jobs, job{topic, k.format, k.message, framing, key, []byte(value), c.name, k})
		}
	}
	return jobs
}

// descriptors does the work of protoc for the clients, and returns the file.
func (s *suite) descriptors() (string, error) {
	resolver := protocompile.WithStandardImports(&protocompile.SourceResolver{ImportPaths: []string{"testdata"}})
	compiler := protocompile.Compiler{Resolver: resolver}
	files, err := compiler.Compile(s.Context(),
		"google/protobuf/timestamp.proto", addressProto, protobufOrder.file, protobufParcel.file)
	if err != nil {
		return "", err
	}
	var set descriptorpb.FileDescriptorSet
	for _, file := range files {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(file))
	}
	data, _ := proto.Marshal(&set)
	path := filepath.Join(s.Dir, "descriptors")
	return path, os.WriteFile(path, data, 0o600)
}

// ask runs a client's program.
func (s *suite) ask(c client, registry, action string, jobs []job) (string, error) {
	descriptors, err := s.descriptors()
	if err != nil {
		return "", err
	}
	input, _ := json.Marshal(jobs)
	arguments := []string{strings.Join(s.Brokers, ","), registry, descriptors, action}
	return s.output(string(input), slices.Concat(c.argv, arguments)...)
}

func (s *suite) write(c client, registry string, jobs []job) error {
	if c.argv != nil {
		_, err := s.ask(c, registry, "write", jobs)
		return err
	}
	for _, j := range jobs {
		if err := s.registerSchemas(j); err != nil {
			return err
		}
		argv := []string{s.binary, "produce", j.Topic, "--key", string(j.Key)}
		if j.Message != "" {
			argv = append(argv, "--value-message", j.Message)
		}
		if _, err := s.output(string(j.Value), argv...); err != nil {
			return err
		}
	}
	return nil
}

// registerSchemas registers the schemas of a job's key and value.
func (s *suite) registerSchemas(j job) error {
	register := func(subject, format, file string, references ...reference) (int, error) {
		text, err := os.ReadFile("testdata/" + file)
		if err != nil {
			return 0, err
		}
		return s.register(subject, schema{strings.ToUpper(format), string(text), references})
	}
	name := j.kind.reference
	version, err := register(name, j.Format, j.kind.addressFile)
	if err == nil {
		_, err = register(j.Topic+"-value", j.Format, j.kind.file, reference{name, name, version})
	}
	if err == nil {
		_, err = register(j.Topic+"-key", "avro", "customer.avsc")
	}
	return err
}

// read lets a client read the jobs' records, and reports each that it does not return as written.
func (s *suite) read(t *testing.T, c client, registry string, jobs []job) {
	var out string
	var err error
	if c.argv != nil {
		out, err = s.ask(c, registry, "read", jobs)
	} else {
		argv := []string{s.binary, "consume", "-e", "-f", `{"topic":"%t","key":%k,"value":%v}\n`}
		for _, j := range jobs {
			argv = append(argv, j.Topic)
		}
		out, err = s.output("", argv...)
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out, "\n")
	for _, j := range jobs {
		want := fmt.Sprintf(`{"topic":%q,"key":%s,"value":%s}`, j.Topic, j.Key, j.Value)
		i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, `"`+j.Topic+`"`) })
		if i < 0 {
			t.Errorf("%s did not read %s", c.name, j.Topic)
		} else if !sameJSON(lines[i], want) {
			t.Errorf("%s read %q, want %s", c.name, lines[i], want)
		}
	}
}

func sameJSON(a, b string) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}

// checkFraming proves that the writer has named the schemas as the job says.
func (s *suite) checkFraming(t *testing.T, j job) {
	var got []string
	err := s.Read(s.Within(timeout), j.Topic, func(r *kgo.Record) {
		for name, data := range map[string][]byte{"__key_schema_id": r.Key, "__value_schema_id": r.Value} {
			switch i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == name }); {
			case i >= 0 && r.Headers[i].Value[0] == 1:
				got = append(got, guidInHeader)
			case i >= 0:
				got = append(got, idInHeader)
			case data[0] == 0:
				got = append(got, prefix)
			}
		}
	})
	if err != nil || !slices.Equal(got, []string{j.Framing, j.Framing}) {
		t.Errorf("key and value of %s are framed as %q: %v", j.Topic, got, err)
	}
}

// TestClients lets each client write all kinds of records that it knows, and read those of all
// clients. A client reads at another node than it writes. The commands get no registry setting.
func TestClients(t *testing.T) {
	s := start(t, 3)
	var written []job
	for i, c := range clients {
		jobs := s.plan(c)
		t.Run(c.name+" writes", func(t *testing.T) {
			if err := s.write(c, s.registries[i%3], jobs); err != nil {
				t.Fatal(err)
			}
			for _, j := range jobs {
				s.checkFraming(t, j)
			}
			written = append(written, jobs...)
			t.Log(len(jobs), "records")
		})
	}
	for i, c := range clients {
		t.Run(c.name+" reads", func(t *testing.T) {
			jobs := slices.DeleteFunc(slices.Clone(written), func(j job) bool { return !c.canRead(j) })
			s.read(t, c, s.registries[(i+1)%3], jobs)
			t.Log(len(jobs), "records")
		})
	}
	// The clients have sent the same file as a descriptor, as its source, and printed from a descriptor.
	a, err := call(s.Context(), http.MethodGet, s.registries[0]+"/subjects/shop%2Faddress.proto/versions", nil)
	if err != nil || a.body != "[1]" {
		t.Errorf("want one version for all forms of a file, got %s: %v", a, err)
	}
}
