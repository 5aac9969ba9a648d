package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509/pkix"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"balsa/internal/testenv"
)

// world is a store with its files and a clock that the test moves.
type world struct {
	*testing.T
	dir   string
	now   time.Time
	log   bytes.Buffer
	ca    *testenv.CA
	store *Store
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, dir: t.TempDir(), now: time.Now(), ca: testenv.NewCA(t, "authority")}
	cert, key := w.issue("first", testenv.CertOptions{})
	w.write("cert", cert)
	w.write("key", key)
	w.write("ca", w.ca.PEM)
	return w
}

func (w *world) issue(name string, o testenv.CertOptions) (cert, key []byte) {
	w.Helper()
	o.Subject = pkix.Name{CommonName: name}
	return w.ca.Issue(w, o)
}

// write writes a file that changed at the test's time.
func (w *world) write(name string, content []byte) {
	w.Helper()
	file := testenv.WritePrivateFile(w, w.dir, name, content)
	if err := os.Chtimes(file, w.now, w.now); err != nil {
		w.Fatal(err)
	}
}

func (w *world) files() Files {
	return Files{Cert: filepath.Join(w.dir, "cert"), Key: filepath.Join(w.dir, "key"), CA: filepath.Join(w.dir, "ca")}
}

func (w *world) open() error {
	var err error
	w.store, err = open(w.files(), slog.New(slog.NewTextHandler(&w.log, nil)), func() time.Time { return w.now })
	return err
}

func (w *world) pass(d time.Duration) { w.now = w.now.Add(d) }

func (w *world) want(name string) {
	w.Helper()
	if got := w.store.Current().Certificate.Leaf.Subject.CommonName; got != name {
		w.Errorf("certificate %s, want %s", got, name)
	}
}

// TestCertificateThenKey: until both files are new, the old pair stays in use.
func TestCertificateThenKey(t *testing.T) {
	w := newWorld(t)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	cert, key := w.issue("second", testenv.CertOptions{})
	w.pass(time.Minute)
	w.write("cert", cert)
	w.want("first")
	w.pass(lookEvery)
	w.want("first")
	if w.log.Len() > 0 {
		t.Errorf("logged too early: %s", &w.log)
	}
	w.pass(unusableTimeout)
	w.want("first")
	w.pass(time.Minute)
	w.want("first")
	if n := strings.Count(w.log.String(), "does not belong to the certificate"); n != 1 {
		t.Errorf("logged %d times: %s", n, &w.log)
	}
	w.write("key", key)
	w.pass(lookEvery)
	w.want("second")
	if !strings.Contains(w.log.String(), "read the certificates again") {
		t.Errorf("not logged: %s", &w.log)
	}
}

// TestSymbolicLinks: Kubernetes changes a secret by one link to a directory.
func TestSymbolicLinks(t *testing.T) {
	w := newWorld(t)
	for _, version := range []string{"1", "2"} {
		if err := os.Mkdir(filepath.Join(w.dir, version), 0o700); err != nil {
			t.Fatal(err)
		}
		cert, key := w.issue("version "+version, testenv.CertOptions{})
		w.write(version+"/cert", cert)
		w.write(version+"/key", key)
	}
	link := func(target, name string) {
		t.Helper()
		if err := os.Symlink(target, filepath.Join(w.dir, "new")); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(w.dir, "new"), filepath.Join(w.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	link("1", "data")
	link("data/cert", "cert")
	link("data/key", "key")
	w.pass(time.Hour)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	w.want("version 1")
	link("2", "data")
	w.pass(lookEvery)
	w.want("version 2")
}

// TestSameTimeOfModification: a file that changes twice within the resolution of its time is not
// missed.
func TestSameTimeOfModification(t *testing.T) {
	w := newWorld(t)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	cert, key := w.issue("again", testenv.CertOptions{})
	w.write("cert", cert)
	w.write("key", key)
	w.pass(lookEvery)
	w.want("again")
}

func TestFilesAreNotReadForNothing(t *testing.T) {
	w := newWorld(t)
	w.pass(time.Hour)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	before := w.store.Current()
	w.pass(time.Hour)
	if w.store.Current() != before {
		t.Error("unchanged files were read again")
	}
}

func TestMissingFileKeepsTheCertificate(t *testing.T) {
	w := newWorld(t)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(w.dir, "cert")); err != nil {
		t.Fatal(err)
	}
	w.pass(time.Hour)
	w.want("first")
}

func TestEndOfCertificates(t *testing.T) {
	w := newWorld(t)
	replace := func(name string, o testenv.CertOptions) {
		cert, key := w.issue(name, o)
		w.write("cert", cert)
		w.write("key", key)
	}
	replace("long", testenv.CertOptions{Valid: 1000 * time.Hour})
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	w.pass(time.Hour)
	replace("ended", testenv.CertOptions{Valid: -time.Hour})
	w.pass(lookEvery)
	w.want("long")
	w.pass(unusableTimeout)
	w.want("long")
	if !strings.Contains(w.log.String(), "ended on") {
		t.Errorf("not logged: %s", &w.log)
	}
	w.pass(999*time.Hour - soon)
	w.want("long")
	if !strings.Contains(w.log.String(), "the certificate ends soon") {
		t.Errorf("not logged: %s", &w.log)
	}
	w.pass(soon + time.Hour)
	w.store.Current()
	if !strings.Contains(w.log.String(), "the certificate has ended") {
		t.Errorf("not logged: %s", &w.log)
	}
	if err := w.open(); err != nil {
		t.Errorf("an ended certificate must not keep the broker down: %v", err)
	}
}

// TestHandshakes: new connections see the new certificate and CAs, and sessions of clients
// that are not trusted any more are not resumed.
func TestHandshakes(t *testing.T) {
	w := newWorld(t)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	server, err := w.store.ServerConfig(tls.RequireAndVerifyClientCert)
	if err != nil {
		t.Fatal(err)
	}
	cert, key := w.issue("client", testenv.CertOptions{})
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	client := &tls.Config{
		RootCAs: w.ca.Pool(), ServerName: "localhost", Certificates: []tls.Certificate{pair}, ClientSessionCache: tls.NewLRUClientSessionCache(1),
	}
	if state, err := shake(t, server, client); err != nil || state.DidResume {
		t.Fatalf("resumed %v, %v", state.DidResume, err)
	}
	if state, err := shake(t, server, client); err != nil || !state.DidResume {
		t.Errorf("resumed %v, %v", state.DidResume, err)
	}
	w.write("ca", testenv.NewCA(t, "other").PEM)
	w.pass(lookEvery)
	if _, err := shake(t, server, client); err == nil {
		t.Error("a client of an authority that is gone was accepted")
	}
	client.MinVersion, client.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	if _, err := shake(t, server, client); err == nil || !strings.Contains(err.Error(), "version") {
		t.Errorf("TLS 1.1: %v", err)
	}
}

// shake returns the client's state and the server's error. The client reads, because a server of TLS
// 1.3 sends its tickets after the handshake.
func shake(t *testing.T, server, client *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	b, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		a, err := l.Accept()
		if err != nil {
			result <- err
			return
		}
		c := tls.Server(a, server)
		err = c.Handshake()
		if err == nil {
			_, err = c.Write([]byte("x"))
		}
		_ = a.Close()
		result <- err
	}()
	c := tls.Client(b, client)
	_, readErr := c.Read(make([]byte, 1))
	_ = b.Close()
	if err = <-result; err == nil {
		err = readErr
	}
	return c.ConnectionState(), err
}

func TestFilesAreReadAfterTheClockWasSetBack(t *testing.T) {
	w := newWorld(t)
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	cert, key := w.issue("second", testenv.CertOptions{})
	w.pass(-time.Minute)
	w.write("cert", cert)
	w.write("key", key)
	w.want("second")
}
