//go:build hurt

package hurt

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/internal/testenv"
	"balsa/test/fixture"
	"balsa/test/harness"
)

// unfinished is the number of connections that never authenticate. It is the default of
// max-unauthenticated.
const unfinished = 1000

// stages are the points at which a client stops its handshake and falls silent. Each is given a
// connection, and after the first three also a finished TLS handshake.
var stages = []struct {
	name string
	tls  bool
	sent []byte
}{
	{"nothing sent", false, nil},
	{"half a frame", false, []byte{0, 0, 1}},
	{"half a ClientHello", false, []byte{0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3}},
	{"TLS only", true, nil},
	{"half a request", true, []byte{0, 0, 1, 0, 0, 17}},
	{"SASL begun", true, saslBegun()},
}

func saslBegun() []byte {
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, "SCRAM-SHA-256"
	first := kmsg.NewPtrSASLAuthenticateRequest()
	first.Version, first.SASLAuthBytes = 1, []byte("n,,n=worker,r=0123456789")
	return append(frame(handshake), frame(first)...)
}

// TestHurtHandshakes opens a thousand connections whose clients never authenticate. The latency of
// other clients must stay as it was, and new ones must get in. The test logs both, alternating with
// and without these connections.
func TestHurtHandshakes(t *testing.T) {
	f := fixture.New(t, fixture.Options{Name: "hurt"})
	ca := testenv.NewCA(t, "hurt")
	cert, key := ca.Issue(t, testenv.CertOptions{})
	certFile, keyFile := filepath.Join(f.Dir, "cert.pem"), filepath.Join(f.Dir, "key.pem")
	f.Must(os.WriteFile(certFile, cert, 0o600))
	f.Must(os.WriteFile(keyFile, key, 0o600))
	ports, err := harness.FreePorts(1)
	f.Must(err)
	secure := fmt.Sprintf("127.0.0.1:%d", ports[0])
	binary, err := harness.Build(f.Dir)
	f.Must(err)
	f.Use("", harness.Options{Nodes: 1, Command: func(n *harness.Node) []string {
		return []string{
			binary, "server", "--data-dir", n.DataDir, "--tls-cert", certFile, "--tls-key", keyFile,
			"--listeners", fmt.Sprintf("ADMIN://%s,protocol=PLAINTEXT SECURE://%s,protocol=SASL_SSL,mechanisms=SCRAM-SHA-256", n.Address, secure),
		}
	}})
	user := scram.Auth{User: "worker", Pass: "a password"}
	_, err = f.Admin.AlterUserSCRAMs(f.Within(waitTimeout), nil, []kadm.UpsertSCRAM{
		{User: user.User, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: user.Pass},
	})
	f.Must(err)
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	secured := &tls.Config{RootCAs: roots, ServerName: "localhost", MinVersion: tls.VersionTLS12}
	options := []kgo.Opt{kgo.DialTLSConfig(secured), kgo.SASL(user.AsSha256Mechanism())}

	b := newBystander(f, []string{secure}, options...)
	ctx, stop := context.WithCancel(t.Context())
	var background sync.WaitGroup
	background.Go(func() { b.run(ctx) })
	defer background.Wait()
	defer stop()
	var took [2]latencies
	for range 3 {
		took[0].measure(f, b, secure, options)
		h := newSilent(t, secure, secured)
		took[1].measure(f, b, secure, options)
		t.Log(h.end())
	}
	node := f.Cluster.Nodes[0]
	if !node.Running() {
		t.Fatalf("the node ended:\n%s", node.LastLines(5))
	}
	memory, _ := harness.Memory(node.PID())
	t.Logf("without them: %s", &took[0])
	t.Logf("with them: %s; node has %d MiB", &took[1], memory>>20)
}

// latencies are those of other clients.
type latencies struct {
	rounds   []round
	connects []time.Duration // of new clients, until they are authenticated and have metadata
}

// measure measures for some seconds.
func (l *latencies) measure(f *fixture.Fixture, b *bystander, address string, options []kgo.Opt) {
	f.Helper()
	rounds, err := b.during(func() {
		for end := time.Now().Add(2 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			begin := time.Now()
			client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address))...)
			f.Must(err)
			err = client.Ping(f.Within(waitTimeout))
			client.Close()
			if err != nil {
				f.Fatalf("a new client: %v", err)
			}
			l.connects = append(l.connects, time.Since(begin))
		}
	})
	if err != nil {
		f.Fatalf("the other client: %v", err)
	}
	l.rounds = append(l.rounds, rounds...)
}

func (l *latencies) String() string {
	produce := median(l.rounds, func(r round) time.Duration { return r.produce })
	fetch := median(l.rounds, func(r round) time.Duration { return r.fetch })
	slices.Sort(l.connects)
	return fmt.Sprintf("produce %v, fetch %v, connect %v (%d records, %d new clients)",
		produce.Round(time.Microsecond), fetch.Round(time.Microsecond), l.connects[len(l.connects)/2].Round(time.Microsecond), len(l.rounds), len(l.connects))
}

// silent holds connections that never authenticate. When the broker ends one, another takes its
// place.
type silent struct {
	cancel      context.CancelFunc
	connections sync.WaitGroup
	open, ended atomic.Int64
}

// newSilent returns when all connections are open.
func newSilent(t *testing.T, address string, config *tls.Config) *silent {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	s := &silent{cancel: cancel}
	for i := range unfinished {
		s.connections.Go(func() {
			for ctx.Err() == nil {
				s.connect(ctx, i, address, config)
				s.ended.Add(1)
				select {
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
			}
		})
	}
	for deadline := time.Now().Add(waitTimeout); s.open.Load() < unfinished*9/10; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			cancel()
			t.Fatalf("only %d of %d connections are open", s.open.Load(), unfinished)
		}
	}
	return s
}

// connect opens a connection, stops at a stage, and waits until the connection or ctx ends.
func (s *silent) connect(ctx context.Context, i int, address string, config *tls.Config) {
	stage := stages[i%len(stages)]
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+i%3))} // one address may have half of all
	d := net.Dialer{Timeout: waitTimeout, LocalAddr: from}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if stage.tls {
		secured := tls.Client(c, config)
		if secured.HandshakeContext(ctx) != nil {
			return
		}
		c = secured
	}
	if _, err := io.Copy(c, bytes.NewReader(stage.sent)); err != nil {
		return
	}
	s.open.Add(1)
	defer s.open.Add(-1)
	_, _ = io.Copy(io.Discard, c)
}

func (s *silent) end() string {
	open, ended := s.open.Load(), s.ended.Load()
	s.cancel()
	s.connections.Wait()
	return fmt.Sprintf("%d connections were open at the end, %d had been ended by the broker", open, ended)
}
