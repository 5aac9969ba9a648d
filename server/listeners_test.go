package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/testenv"
	"balsa/server/config"
)

// lockedBuffer collects log lines of several goroutines.
type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// runServer runs a single node until the test ends.
func runServer(t *testing.T, listeners string, change func(*config.Config)) (*Server, *lockedBuffer) {
	t.Helper()
	c := config.Default()
	c.DataDir = t.TempDir()
	var err error
	if c.Listeners, err = config.ParseListeners(listeners); err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(&c)
	}
	logged := &lockedBuffer{}
	return startServer(t, c, slog.NewTextHandler(logged, nil)), logged
}

// startServer returns a node that is ready, and stops it at the end of the test.
func startServer(t *testing.T, c config.Config, logs slog.Handler) *Server {
	t.Helper()
	s, err := New(c, slog.New(logs))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-s.Ready()
	return s
}

// brokersSeenBy asks for the metadata over a connection, and returns the address in the answer.
func brokersSeenBy(t *testing.T, c io.ReadWriter) string {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 1
	req.Topics = []kmsg.MetadataRequestTopic{}
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	head := make([]byte, 8)
	if _, err := io.ReadFull(c, head); err != nil {
		t.Fatal(err)
	}
	body := make([]byte, binary.BigEndian.Uint32(head)-4)
	if _, err := io.ReadFull(c, body); err != nil {
		t.Fatal(err)
	}
	resp := kmsg.NewPtrMetadataResponse()
	resp.Version = 1
	if err := resp.ReadFrom(body); err != nil || len(resp.Brokers) != 1 {
		t.Fatalf("%d brokers, %v", len(resp.Brokers), err)
	}
	return resp.Brokers[0].Host
}

// TestListeners: a client is told the address of the listener by which it came, over plaintext and
// TLS.
func TestListeners(t *testing.T) {
	ca, dir := testenv.NewCA(t, "authority"), t.TempDir()
	cert, key := ca.Issue(t, testenv.CertOptions{Hosts: []string{"inside", "localhost"}})
	s, logged := runServer(t, "PLAINTEXT://127.0.0.1:0 IN://127.0.0.1:0,protocol=SSL,advertise=inside:1 OUT://127.0.0.1:0,protocol=SSL,advertise=outside:2,tls-client-auth=required",
		func(c *config.Config) {
			c.TLSCert = testenv.WritePrivateFile(t, dir, "cert", cert)
			c.TLSKey = testenv.WritePrivateFile(t, dir, "key", key)
			c.TLSClientCA = testenv.WritePrivateFile(t, dir, "ca", ca.PEM)
		})
	cert, key = ca.Issue(t, testenv.CertOptions{Subject: pkix.Name{CommonName: "client"}})
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	client := &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost", Certificates: []tls.Certificate{pair}}
	for i, want := range []string{"127.0.0.1", "inside", "outside"} {
		c, err := net.Dial("tcp", s.frontEnds.listeners[i].sockets[0].Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if i > 0 {
			c = tls.Client(c, client)
		}
		if got := brokersSeenBy(t, c); got != want {
			t.Errorf("listener %s: told %s, want %s", s.frontEnds.listeners[i].Name, got, want)
		}
		_ = c.Close()
	}
	if text := logged.String(); strings.Count(text, "the certificate is not for the advertised address") != 1 || strings.Contains(text, "need no authentication") {
		t.Errorf("log: %s", text)
	}
}

func TestOpenToStrangers(t *testing.T) {
	for listeners, want := range map[string]int{
		"PLAINTEXT://127.0.0.1:0":                                                  0,
		"PLAINTEXT://0.0.0.0:0,advertise=localhost:1":                              1,
		"SASL_PLAINTEXT://0.0.0.0:0,advertise=localhost:1":                         0,
		"SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://0.0.0.0:0,advertise=localhost:1": 1,
	} {
		_, logged := runServer(t, listeners, nil)
		if n := strings.Count(logged.String(), "clients need no authentication"); n != want {
			t.Errorf("%s: warned %d times: %s", listeners, n, logged)
		}
	}
}

func TestCertificateMistakesAreFoundAtStart(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
	c.TLSCert, c.TLSKey = "/does/not/exist.pem", "key"
	if _, err := New(c, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "listener SSL: open /does/not/exist.pem") {
		t.Errorf("%v", err)
	}
}

// TestCertificateIsReplacedUnderLoad: clients connect and ask all the time, while first the
// certificate and then its key is replaced. None fails, and soon all see the new one.
func TestCertificateIsReplacedUnderLoad(t *testing.T) {
	ca, dir := testenv.NewCA(t, "authority"), t.TempDir()
	cert, key := ca.Issue(t, testenv.CertOptions{Subject: pkix.Name{CommonName: "old"}})
	s, _ := runServer(t, "SSL://127.0.0.1:0", func(c *config.Config) {
		c.TLSCert = testenv.WritePrivateFile(t, dir, "cert", cert)
		c.TLSKey = testenv.WritePrivateFile(t, dir, "key", key)
	})
	client := &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"}
	connect := func() *tls.Conn {
		c, err := tls.Dial("tcp", s.frontEnds.listeners[0].sockets[0].Addr().String(), client)
		if err != nil {
			t.Error(err)
			runtime.Goexit()
		}
		return c
	}
	open := connect() // has the old certificate, and goes on
	var seen atomic.Int64
	var clients sync.WaitGroup
	for range 3 {
		clients.Go(func() {
			for name := "old"; name == "old"; {
				c := connect()
				brokersSeenBy(t, c)
				name = c.ConnectionState().PeerCertificates[0].Subject.CommonName
				seen.Add(1)
				_ = c.Close()
			}
		})
	}
	cert, key = ca.Issue(t, testenv.CertOptions{Subject: pkix.Name{CommonName: "new"}})
	for _, replaced := range []struct {
		name string
		text []byte
	}{{"cert", cert}, {"key", key}} {
		for before := seen.Load(); seen.Load() < before+20 && !t.Failed(); {
			runtime.Gosched()
		}
		testenv.WritePrivateFile(t, dir, replaced.name, replaced.text)
	}
	clients.Wait()
	brokersSeenBy(t, open)
	_ = open.Close()
}
