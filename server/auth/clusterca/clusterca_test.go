package clusterca

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"balsa/log/vfs"
)

var start = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func newCA(t *testing.T) *Authority {
	t.Helper()
	a, err := New(start)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func issue(t *testing.T, a *Authority, n Node) []byte {
	t.Helper()
	text, err := a.Issue(n, start)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestCertificateOfNode(t *testing.T) {
	a := newCA(t)
	text := issue(t, a, Node{3, []string{"broker3", "10.0.0.3", "::1"}})
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	leaf := pair.Leaf
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(a.Certificate())
	for _, host := range []string{"broker3", "10.0.0.3", "::1"} {
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: start}); err != nil {
			t.Error(err)
		}
	}
	if leaf.URIs[0].String() != "balsa://broker/3" || len(pair.Certificate) != 2 {
		t.Errorf("%v, %d certificates", leaf.URIs, len(pair.Certificate))
	}
	if _, err := New(time.Unix(0, 0)); err == nil || !strings.Contains(err.Error(), "clock") {
		t.Errorf("%v, want an error for a clock that was never set", err)
	}
}

func TestDue(t *testing.T) {
	a := newCA(t)
	node := Node{1, []string{"localhost", "127.0.0.1"}}
	text := issue(t, a, node)
	for _, c := range []struct {
		name  string
		by    *Authority
		text  []byte
		node  Node
		after time.Duration
		want  bool
	}{
		{"new", a, text, node, 0, false},
		{"two thirds of its life", a, text, node, 2 * nodeLifetime / 3, false},
		{"more than that", a, text, node, 2*nodeLifetime/3 + time.Second, true},
		{"the clock was set back", a, text, node, -25 * time.Hour, true},
		{"a host less", a, text, Node{1, node.Hosts[:1]}, 0, false},
		{"a new host", a, text, Node{1, []string{"10.0.0.1"}}, 0, true},
		{"a copied directory", a, text, Node{2, node.Hosts}, 0, true},
		{"another authority", newCA(t), text, node, 0, true},
		{"no certificate", a, nil, node, 0, true},
		{"damaged", a, text[:50], node, 0, true},
	} {
		if got := c.by.Due(c.text, c.node, start.Add(c.after)); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestToken(t *testing.T) {
	a := newCA(t)
	token, err := a.Token(start, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	again, err := ParseToken(" " + token.Text() + "\n")
	if err != nil || again != token || !again.Ends().Equal(start.Add(time.Hour)) {
		t.Fatalf("%v, ends %s", err, again.Ends())
	}
	if err := a.check(token, start.Add(time.Hour)); err != nil {
		t.Error(err)
	}
	if err := a.check(token, start.Add(time.Hour+time.Second)); err == nil || !strings.Contains(err.Error(), "ended at 2026-12-01T01:00:00Z") {
		t.Error(err)
	}
	if err := newCA(t).check(token, start); err == nil {
		t.Error("another cluster accepts the token")
	}
	later := token
	later.raw[endAt]++
	if err := a.check(later, start); err == nil {
		t.Error("a token with a changed end is accepted")
	}
	if text := fmt.Sprintf("%v %+v %s %#v", token, token, token, token); strings.Contains(text, "balsa-join-") || strings.Contains(text, "0x") {
		t.Errorf("a log would show %s", text)
	}
	for _, bad := range []string{"", "x", tokenPrefix, token.Text()[:40], token.Text() + "x", strings.Replace(token.Text(), "join-A", "join-_", 1)} {
		if _, err := ParseToken(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// join lets a node with a token talk to a node of the cluster over TLS.
func join(t *testing.T, a *Authority, token Token, joiner, cluster time.Time) (*Authority, error) {
	t.Helper()
	text := issue(t, a, Node{1, nil})
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	ours, theirs := net.Pipe()
	answered := make(chan error, 1)
	go func() {
		conn := tls.Server(theirs, &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{Protocol}, MinVersion: tls.VersionTLS13})
		answered <- a.Answer(conn, cluster)
		_ = theirs.Close()
	}()
	conn := tls.Client(ours, token.Config(func() time.Time { return joiner }))
	got, err := token.Ask(conn)
	_ = ours.Close()
	if there := <-answered; (there == nil) != (err == nil) {
		t.Errorf("the new node says %v, the cluster %v", err, there)
	}
	return got, err
}

func TestJoin(t *testing.T) {
	a := newCA(t)
	token, err := a.Token(start, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	got, err := join(t, a, token, start.Add(20*time.Hour), start) // the clock of the new node is ahead
	if err != nil {
		t.Fatal(err)
	}
	if got.fingerprint() != a.fingerprint() || !got.key.Equal(a.key) {
		t.Error("the new node has another authority")
	}
	if _, err := join(t, newCA(t), token, start, start); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("%v, want ErrOtherCluster", err)
	}
	var refused *Refusal
	if _, err := join(t, a, token, start, start.Add(2*time.Hour)); !errors.As(err, &refused) || !strings.Contains(refused.Reason, "ended") {
		t.Errorf("%v, want a refusal of the old token", err)
	}
	if _, err := join(t, a, token, start.Add(-48*time.Hour), start); err == nil || !strings.Contains(err.Error(), "the clock here says 2026-11-29") {
		t.Errorf("%v, want an error about the clock", err)
	}
}

func TestDir(t *testing.T) {
	d := In(t.TempDir())
	if a, err := d.Load(); a != nil || err != nil {
		t.Fatalf("%v, %v from an empty directory", a, err)
	}
	a := newCA(t)
	if err := d.Save(a); err != nil {
		t.Fatal(err)
	}
	got, err := d.Load()
	if err != nil || got.Name() != a.Name() {
		t.Fatal(err)
	}
	node := Node{1, []string{"a"}}
	for i, want := range []bool{true, false} {
		if renewed, err := d.Renew(a, node, start); renewed != want || err != nil {
			t.Errorf("call %d: renewed %v, %v", i, renewed, err)
		}
	}
	if _, err := tls.LoadX509KeyPair(d.NodeFile(), d.NodeFile()); err != nil {
		t.Error(err)
	}
	for file, mode := range map[string]os.FileMode{d.Path: 0o700, d.caKeyFile(): 0o600, d.NodeFile(): 0o600} {
		info, err := os.Stat(file)
		if err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v", file, info.Mode(), err)
		}
	}
	public, err := os.ReadFile(d.CAFile())
	if err != nil || strings.Contains(string(public), "PRIVATE") {
		t.Error("the file for clients has the key")
	}
	if err := os.WriteFile(d.caKeyFile(), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Load(); err == nil || !strings.Contains(err.Error(), "authority.pem") {
		t.Errorf("%v, want an error that names the file", err)
	}
}

type buffer struct {
	strings.Reader
	written strings.Builder
}

func (b *buffer) Write(p []byte) (int, error) { return b.written.Write(p) }

func FuzzAnswer(f *testing.F) {
	a, err := New(start)
	if err != nil {
		f.Fatal(err)
	}
	f.Add("\x00\x00\x00\x01x")
	f.Fuzz(func(t *testing.T, request string) {
		b := &buffer{Reader: *strings.NewReader(request)}
		if err := a.Answer(b, start); err == nil || strings.Contains(b.written.String(), "PRIVATE") {
			t.Fatalf("%q gets %q, %v", request, b.written.String(), err)
		}
	})
}

// Whichever step of a renewal the disk refuses, the node keeps a certificate that works.
func TestRenewalSurvivesDiskErrors(t *testing.T) {
	a, node := newCA(t), Node{1, []string{"a"}}
	disk := vfs.NewFault(vfs.NewMem(), nil)
	d := Dir{disk, "/security"}
	if err := d.Save(a); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Renew(a, node, start); err != nil {
		t.Fatal(err)
	}
	old, err := disk.ReadFile(d.NodeFile())
	if err != nil {
		t.Fatal(err)
	}
	for step := 1; ; step++ {
		hits := disk.Inject(vfs.Fail().Nth(step).With(vfs.ErrNoSpace).Half())
		renewed, err := d.Renew(a, node, start.Add(nodeLifetime))
		disk.SetRule(nil)
		now, readErr := disk.ReadFile(d.NodeFile())
		if readErr != nil {
			t.Fatal(readErr)
		}
		if _, pairErr := tls.X509KeyPair(now, now); pairErr != nil {
			t.Fatalf("step %d: %v", step, pairErr)
		}
		if hits() == 0 { // there was no such step
			if !renewed || err != nil || bytes.Equal(now, old) {
				t.Errorf("renewed %v, %v", renewed, err)
			}
			return
		}
		if !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("step %d: renewed %v, %v", step, renewed, err)
		}
		if err := d.Write(d.NodeFile(), old); err != nil {
			t.Fatal(err)
		}
	}
}
