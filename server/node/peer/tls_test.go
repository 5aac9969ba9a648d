package peer

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"balsa/raft"
	"balsa/server/auth/tlsfiles"
)

// testCA signs certificates for tests.
type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCA(t *testing.T, name string) *testCA {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-100 * 24 * time.Hour), NotAfter: time.Now().Add(100 * 24 * time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &testCA{cert, key}
}

// issue writes a certificate with names, which are URIs if they have a colon, and its key to a file.
func (a *testCA) issue(t *testing.T, from, until time.Duration, names ...string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "somebody"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until), KeyUsage: x509.KeyUsageDigitalSignature,
	}
	for _, name := range names {
		if !strings.Contains(name, ":") {
			template.DNSNames = append(template.DNSNames, name)
			continue
		}
		uri, err := url.Parse(name)
		if err != nil {
			t.Fatal(err)
		}
		template.URIs = append(template.URIs, uri)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return write(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

func (a *testCA) file(t *testing.T) string {
	t.Helper()
	return write(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw}))
}

func write(t *testing.T, blocks ...[]byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "test.pem")
	if err := os.WriteFile(name, slices.Concat(blocks...), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// logText collects log lines.
type logText struct {
	mu      sync.Mutex
	b       bytes.Buffer
	written chan struct{} // closed and replaced by each line
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.written != nil {
		close(l.written)
		l.written = nil
	}
	return l.b.Write(p)
}

// await waits until the log has a text.
func (l *logText) await(t *testing.T, text string) {
	t.Helper()
	text = strings.ReplaceAll(text, `"`, `\"`)
	for timeout := time.After(10 * time.Second); ; {
		l.mu.Lock()
		all := l.b.String()
		if l.written == nil {
			l.written = make(chan struct{})
		}
		written := l.written
		l.mu.Unlock()
		if strings.Contains(all, text) {
			return
		}
		select {
		case <-written:
		case <-timeout:
			t.Fatalf("the log does not say %q:\n%s", text, all)
		}
	}
}

func newTLS(t *testing.T, required bool, certificate, ca string, logged *logText) *TLS {
	t.Helper()
	logger := slog.New(slog.NewTextHandler(logged, nil))
	files, err := tlsfiles.Open(tlsfiles.Files{Cert: certificate, Key: certificate, CA: ca}, logger)
	if err != nil {
		t.Fatal(err)
	}
	names, err := ParseNames(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &TLS{Required: required, Names: names, Files: files, Logger: logger}
}

const echo Service[Errors, Errors] = Markers

// listen starts node 1 and returns the address of its peer port.
func listen(t *testing.T, own *TLS, logged *logText) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	logger := slog.New(slog.NewTextHandler(logged, nil))
	host, err := raft.NewHost(raft.HostConfig{
		Node: 1, Dir: t.TempDir(), Listener: l, Secure: own.Accept, Identify: own.Identify, Logger: logger,
		Dial: func(context.Context, raft.NodeID, int) (net.Conn, error) { return nil, raft.ErrUnreachable },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })
	Handle(New(host, logger), echo, func(_ context.Context, _ raft.NodeID, e Errors) (Errors, error) { return e, nil })
	return l.Addr().String()
}

const day = 24 * time.Hour

// Only a valid certificate of the caller's own node id opens the peer port. A refused caller gets
// an error with the reason and the remedy.
func TestCallersProveWhoTheyAre(t *testing.T) {
	ca, other := newCA(t, "ours"), newCA(t, "theirs")
	serverCert := ca.issue(t, -day, day, "balsa://broker/1")
	plain := (*TLS)(nil)
	for _, required := range []bool{true, false} {
		var logged logText
		address := listen(t, newTLS(t, required, serverCert, ca.file(t), &logged), &logged)
		for _, c := range []struct {
			name, refused string
			caller        *TLS
		}{
			{"its own", "", newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/2"), ca.file(t), &logged)},
			{"one for several nodes", "", newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/9", "balsa://broker/2"), ca.file(t), &logged)},
			{"another node's", "is that of node 3, not of node 2", newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/3"), ca.file(t), &logged)},
			{"a client's", "is not that of a broker: want the name balsa://broker/{id}", newTLS(t, true, ca.issue(t, -day, day, "client.example.com"), ca.file(t), &logged)},
			{"one that ended", "ended on", newTLS(t, true, ca.issue(t, -3*day, -2*day, "balsa://broker/2"), ca.file(t), &logged)},
			{"one of the future", "is valid only from", newTLS(t, true, ca.issue(t, day, 2*day, "balsa://broker/2"), ca.file(t), &logged)},
			{"another authority's", `was signed by "CN=theirs", which is not in the peer-tls-ca`, newTLS(t, true, other.issue(t, -day, day, "balsa://broker/2"), ca.file(t), &logged)},
			{"none, and no TLS", "the connection is not encrypted: set peer-tls", plain},
		} {
			_, err := CallAddress(t.Context(), Dialer{TLS: c.caller}, address, 2, echo, Errors{nil})
			if !required || c.refused == "" {
				if err != nil {
					t.Errorf("required %t, %s: %v", required, c.name, err)
				}
			} else if err == nil || !strings.Contains(err.Error(), c.refused) || !strings.Contains(err.Error(), "refused at the peer port: node 2: ") {
				t.Errorf("%s: %v, want one that says %q", c.name, err, c.refused)
			}
			logged.await(t, c.refused)
		}
	}
}

// A broker does not talk to a server that cannot prove that it belongs to the cluster.
func TestServersProveWhoTheyAre(t *testing.T) {
	ca, other := newCA(t, "ours"), newCA(t, "theirs")
	var logged logText
	caller := newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/2"), ca.file(t), &logged)
	lenient := newTLS(t, false, ca.issue(t, -day, day, "balsa://broker/2"), ca.file(t), &logged)
	for _, c := range []struct{ certificate, refused string }{
		{ca.issue(t, -day, day, "balsa://broker/1"), ""},
		{ca.issue(t, -day, day, "balsa://broker/7"), "is that of node 7, not of node 1"},
		{ca.issue(t, -day, day, "example.com"), "is not that of a broker"},
		{ca.issue(t, -3*day, -day, "balsa://broker/1"), "ended on"},
		{other.issue(t, -day, day, "balsa://broker/1"), "was signed by"},
		{"", "does not speak TLS: set peer-tls"},
	} {
		var server *TLS
		if c.certificate != "" {
			server = newTLS(t, false, c.certificate, ca.file(t), &logged)
		}
		address := listen(t, server, &logged)
		nc, err := (Dialer{TLS: caller}).Dial(t.Context(), address, 1)
		if err == nil {
			_ = nc.Close()
		}
		if (err == nil) != (c.refused == "") || err != nil && !strings.Contains(err.Error(), c.refused) {
			t.Errorf("%v, want %q", err, c.refused)
		}
		if _, err := CallAddress(t.Context(), Dialer{TLS: lenient}, address, 2, echo, Errors{nil}); err != nil {
			t.Errorf("while TLS is optional: %v", err)
		}
	}
	logged.await(t, "dialled a broker without TLS")
}

// A caller that needs no certificate, because it asks for one, gets its own protocol and nothing else.
func TestOtherProtocols(t *testing.T) {
	ca := newCA(t, "ours")
	var logged logText
	server := newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/1"), ca.file(t), &logged)
	server.Protocols = map[string]func(context.Context, *tls.Conn){
		"hello": func(_ context.Context, conn *tls.Conn) { fmt.Fprint(conn, "welcome") },
	}
	address := listen(t, server, &logged)
	for _, name := range []string{"hello", protocol} {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{name}})
		if err != nil {
			t.Fatal(err)
		}
		if name == protocol {
			_, _, err := raft.Introduce(t.Context(), conn, 2, uint8(echo), Encode(&Errors{nil}))
			if err == nil || !strings.Contains(err.Error(), "no certificate was shown") {
				t.Errorf("a node without certificate: %v", err)
			}
			continue
		}
		answer := make([]byte, 7)
		if _, err := conn.Read(answer); err != nil || string(answer) != "welcome" {
			t.Errorf("%q, %v", answer, err)
		}
		conn.Close()
	}
}

func TestNames(t *testing.T) {
	ca := newCA(t, "ours")
	for _, c := range []struct {
		patterns, names string
		ok              bool
	}{
		{"broker-{id}.example.com", "Broker-2.Example.com", true},
		{"broker-{id}.example.com", "broker-3.example.com", false},
		{"broker-{id}.example.com", "broker-2.example.com.evil.org", false},
		{"broker-{id}.example.com", "broker-2xexample.com", false},
		{"*.kafka.example.com", "a.kafka.example.com", true},
		{"*.kafka.example.com", "*.kafka.example.com", true},
		{"*.kafka.example.com", "a.b.kafka.example.com", false},
		{"*.kafka.example.com", "kafka.example.com", false},
		{"spiffe://example.com/balsa/{id}", "spiffe://example.com/balsa/2", true},
		{"spiffe://example.com/balsa/{id}", "spiffe://example.com/balsa/2/client", false},
		{"*.kafka.example.com balsa://broker/{id}", "a.kafka.example.com balsa://broker/3", false}, // it names a node, but another one
		{"", "balsa://broker/2", true},
		{"", "balsa://broker/99999999999", false},
		{"", "", false},
	} {
		n, err := ParseNames(strings.Fields(c.patterns))
		if err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(ca.issue(t, 0, day, strings.Fields(c.names)...))
		block, _ := pem.Decode(text)
		leaf, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.check(leaf, 2); (err == nil) != c.ok {
			t.Errorf("%q for %q: %v", c.names, c.patterns, err)
		}
	}
	for _, bad := range []string{"", "*", "*.*", "{id}{id}"} {
		if _, err := ParseNames([]string{bad}); err == nil {
			t.Errorf("pattern %q", bad)
		}
	}
}
