package clitest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json/v2"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/jsonform"
	"balsa/protocol/amqp"
	"balsa/protocol/client/schemas/schemastest"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
)

// Noise returns bytes that do not compress.
func Noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // it never fails
	return b
}

// Decode reads the JSON that a command has printed.
func Decode(t *testing.T, text string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into, jsonform.Lenient); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
}

// UTF16LE returns text in the encoding that Windows' editors call "Unicode".
func UTF16LE(text string) string {
	data := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		data = append(data, byte(unit), byte(unit>>8))
	}
	return string(data)
}

// SignedBy makes a certificate for names and addresses, and returns the file with its issuer.
func SignedBy(t *testing.T, change func(*x509.Certificate)) (pair tls.Certificate, caFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test authority"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, DNSNames: []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if change != nil {
		change(cert)
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	caFile = WriteFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, caFile
}

// ServerTLS returns the settings of a server with a certificate.
func ServerTLS(pair tls.Certificate) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
}

// WriteFile writes a file into a new temporary folder, and returns its path.
func WriteFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// HasTerminal reports whether the person who runs the tests could be asked for a password.
func HasTerminal() bool {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err == nil {
		_ = terminal.Close()
	}
	return err == nil
}

// WithProfiles gives the test a home of its own.
func WithProfiles(t *testing.T) (dir string) {
	t.Helper()
	home := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	return filepath.Join(home, "balsa")
}

// ConsumeExclusive declares the exclusive queue "private", binds it to amq.fanout, and consumes it
// until the test ends.
func ConsumeExclusive(t *testing.T, url string) {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimPrefix(url, "amqp://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	frames := amqp.Reader{Source: conn, Limit: amqp.MinFrameSize}
	ask := func(request []byte) {
		t.Helper()
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		frame, err := frames.Next()
		if err != nil {
			t.Fatal(err)
		}
		if answer, id, _ := amqp.DecodeMethod(frame.Payload); strings.HasSuffix(id.String(), ".close") {
			t.Fatalf("the broker closes: %+v", answer)
		}
	}
	ask([]byte("AMQP\x00\x00\x09\x01"))
	ask(amqp.AppendMethod(nil, 0, &amqp.ConnectionStartOK{
		Properties: amqp.Table{}.With("connection_name", "mailer"), Mechanism: "PLAIN", Response: "\x00guest\x00guest",
	}))
	tuned := &amqp.ConnectionTuneOK{Tuning: amqp.Tuning{ChannelMax: 1, FrameMax: 2 * amqp.MinFrameSize}}
	ask(amqp.AppendMethod(amqp.AppendMethod(nil, 0, tuned), 0, &amqp.ConnectionOpen{VHost: "/"}))
	for _, m := range []amqp.Method{
		&amqp.ChannelOpen{}, &amqp.QueueDeclare{Queue: "private", Exclusive: true},
		&amqp.QueueBind{Bind: amqp.Bind{Destination: "private", Source: "amq.fanout"}},
		&amqp.BasicConsume{Queue: "private"},
		&amqp.QueueDeclare{Queue: "private", Passive: true}, // waits until the consumer is stored
	} {
		ask(amqp.AppendMethod(nil, 1, m))
	}
}

// RabbitExport is an export of RabbitMQ, as seen from the package of a command.
const RabbitExport = "../../../../protocol/client/rabbitmq/testdata/rabbitmq-4.json"

// Varying matches the times and member ids in a transcript, and the lines about the last hour.
var Varying = regexp.MustCompile(`\d{4}-\d\d-\d\d(T[\d:]+Z| .*\))|\d{13}|\([\w-]{8}\)|(?m)^history.*`)

// Succeed ends the test if there is an error.
func Succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Expect checks the result of a command, and returns all its output.
func Expect(t *testing.T, stdout, stderr string, code, wantCode cli.ExitCode, want ...string) string {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(stdout+stderr, text) {
			t.Errorf("the output lacks %q:\n%s%s", text, stdout, stderr)
		}
	}
	if code != wantCode {
		t.Fatalf("exit code %d, want %d:\n%s%s", code, wantCode, stdout, stderr)
	}
	return stdout + stderr
}

// OwnRegistry is a node with the built-in registry.
type OwnRegistry struct {
	*Kafka

	URL string
}

// NewRegistry starts a node with the built-in registry.
func NewRegistry(t *testing.T, opts ...broker.Option) OwnRegistry {
	c := broker.Start(t, append(opts, broker.Registry())...)
	return OwnRegistry{&Kafka{T: t, Brokers: c.Addresses()[0]}, c.Registry()}
}

// Says runs a command whose arguments have no spaces, and checks its output.
func (k OwnRegistry) Says(input, command string, wantCode cli.ExitCode, want ...string) string {
	k.Helper()
	stdout, stderr, code := k.Balsa(input, strings.Fields(command)...)
	return Expect(k.T, stdout, stderr, code, wantCode, want...)
}

// SecuredRegistry starts a registry with TLS and a password, in which topic t has schemas.
func SecuredRegistry(t *testing.T) (*schemastest.Registry, config.Schemas) {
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

// NewAuthority returns a new CA of a cluster with its key, in PEM.
func NewAuthority(t *testing.T) string {
	t.Helper()
	ca, err := clusterca.New(time.Now())
	Succeed(t, err)
	text, err := ca.Marshal()
	Succeed(t, err)
	return string(text)
}

// LockedBuffer is written by the server's goroutines and read by the test.
type LockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *LockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *LockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// WriterFunc is a function that serves as an io.Writer.
type WriterFunc func([]byte) (int, error)

func (f WriterFunc) Write(p []byte) (int, error) { return f(p) }

// FullAfter takes room bytes, and then fails with err.
func FullAfter(room int, err error) io.Writer {
	return WriterFunc(func(p []byte) (int, error) {
		if len(p) > room {
			return room, err
		}
		room -= len(p)
		return len(p), nil
	})
}
