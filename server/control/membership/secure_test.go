package membership

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/server/auth/clusterca"
	"balsa/server/config"
)

func secureConfig(t *testing.T, id int32, peers ...config.Peer) config.Config {
	t.Helper()
	c := config.Default()
	c.Secure, c.NodeID, c.DataDir, c.Peers = true, id, t.TempDir(), peers
	return c
}

func TestFirstNodeMakesTheCA(t *testing.T) {
	c := secureConfig(t, 1)
	first, err := OpenSecure(&c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if !c.Authorize || c.SuperUsers[0] != "User:admin" || c.PeerTLS != config.PeerTLSRequired || c.TLSCert == "" || c.PeerTLSCA == "" {
		t.Errorf("settings are %+v", c.Security)
	}
	if l := c.ClientListeners()[0]; l.Protocol != config.SASLSSL || l.Cert == "" || l.Key == "" {
		t.Errorf("listener is %+v", l)
	}
	password, err := os.ReadFile(NewAdminPasswordFile(c.DataDir))
	if err != nil || len(password) < 20 {
		t.Errorf("password %q, %v", password, err)
	}
	again := config.Default()
	again.Secure, again.DataDir = true, c.DataDir
	second, err := OpenSecure(&again, slog.New(slog.DiscardHandler))
	if err != nil || second.ca.Name() != first.ca.Name() {
		t.Errorf("after a restart: %v", err)
	}
}

// Setting the same password again would end the sessions of the first user at each start of a node.
func TestChosenPasswordIsSetOnce(t *testing.T) {
	c := secureConfig(t, 1)
	if err := clusterca.In(c.DataDir).Write(NewAdminPasswordFile(c.DataDir), []byte("chosen\n")); err != nil {
		t.Fatal(err)
	}
	n, err := OpenSecure(&c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	asked := ""
	n.CreateAdmin(t.Context(), c.DataDir, nil, func(password string) bool { asked = password; return true })
	if _, err := os.Stat(AdminPasswordFile(c.DataDir)); err != nil || asked != "chosen" {
		t.Errorf("the password is %q: %v", asked, err)
	}
}

func TestOwnSettingsStay(t *testing.T) {
	c := secureConfig(t, 1)
	c.TLSCert, c.TLSKey, c.PeerTLS, c.SuperUsers = "cert", "key", config.PeerTLSOptional, []string{"User:root"}
	if _, err := OpenSecure(&c, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	if c.TLSCert != "cert" || c.TLSKey != "key" || c.PeerTLS != config.PeerTLSOptional || !slices.Equal(c.SuperUsers, []string{"User:root"}) {
		t.Errorf("settings are %+v", c.Security)
	}
}

// joinListener answers nodes that join, as the listener for brokers does.
func joinListener(t *testing.T, s *SecureNode) string {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(s.dir.NodeFile(), s.dir.NodeFile())
	if err != nil {
		t.Fatal(err)
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{clusterca.Protocol}, MinVersion: tls.VersionTLS13})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				s.ServeJoin(context.Background(), conn.(*tls.Conn))
			}()
		}
	}()
	return listener.Addr().String()
}

func TestOtherNodesNeedAToken(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	first := secureConfig(t, 1)
	cluster, err := OpenSecure(&first, logger)
	if err != nil {
		t.Fatal(err)
	}
	address := joinListener(t, cluster)
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed := nobody.Addr().String()
	_ = nobody.Close()
	peers := []config.Peer{{ID: 1, Address: address}, {ID: 2, Address: closed}}

	second := secureConfig(t, 2, peers...)
	if _, err := OpenSecure(&second, logger); !errors.Is(err, ErrNoAuthority) ||
		!strings.Contains(err.Error(), "node 1 begins the cluster") {
		t.Errorf("%v, want ErrNoAuthority", err)
	}
	joins := secureConfig(t, 2)
	joins.Join = address
	if _, err := OpenSecure(&joins, logger); !errors.Is(err, ErrNoAuthority) {
		t.Errorf("%v, want ErrNoAuthority", err)
	}
	lost := secureConfig(t, 0, append(peers, config.Peer{ID: 0, Address: closed})...) // the data directory of the first node
	if _, err := OpenSecure(&lost, logger); !errors.Is(err, ErrNoAuthority) ||
		!strings.Contains(err.Error(), "belongs to a secure cluster already") {
		t.Errorf("%v, want ErrNoAuthority", err)
	}

	token, err := cluster.ca.Token(time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	second.Peers = append([]config.Peer{{ID: 3, Address: closed}}, second.Peers...) // one that is down comes first
	for range 2 {                                                                   // the second time nobody is asked
		if err := Enroll(t.Context(), &second, token, logger); err != nil {
			t.Fatal(err)
		}
	}
	member, err := OpenSecure(&second, logger)
	if err != nil || member.ca.Name() != cluster.ca.Name() {
		t.Errorf("%v, authority of node 2 differs", err)
	}
	if _, err := os.Stat(NewAdminPasswordFile(second.DataDir)); err == nil {
		t.Error("node 2 has a password for the first user")
	}

	old, err := cluster.ca.Token(time.Now(), -time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := Enroll(t.Context(), &joins, old, logger); err == nil || !strings.Contains(err.Error(), "the join token ended at") {
		t.Errorf("%v, want an error for the old token", err)
	}
	plaintext, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer plaintext.Close()
	go func() {
		if conn, err := plaintext.Accept(); err == nil {
			_ = conn.Close()
		}
	}()
	joins.Join = plaintext.Addr().String()
	if err := Enroll(t.Context(), &joins, token, logger); err == nil || !strings.Contains(err.Error(), "speaks no TLS there") {
		t.Errorf("%v, want an error for a node without TLS", err)
	}
	other := secureConfig(t, 1)
	if _, err := OpenSecure(&other, logger); err != nil {
		t.Fatal(err)
	}
	if err := Enroll(t.Context(), &other, token, logger); err == nil || !strings.Contains(err.Error(), "belongs to another cluster") {
		t.Errorf("%v, want an error for the data directory of another cluster", err)
	}
}

func TestHostsOfTheCertificate(t *testing.T) {
	c := config.Default()
	c.Listen, c.Advertise, c.PeerListen = "0.0.0.0:9092", "Kafka.example:9092", "10.0.0.1:9192"
	c.ExtraNames = []string{"*.Apps.example"}
	hosts := hostsOf(&c, func() []string { return ownHosts(net.InterfaceAddrs, slog.New(slog.DiscardHandler)) })
	for _, want := range []string{"localhost", "127.0.0.1", "::1", "kafka.example", "10.0.0.1", "*.apps.example"} {
		if !slices.Contains(hosts, want) {
			t.Errorf("%v lacks %s", hosts, want)
		}
	}
	if slices.Contains(hosts, "0.0.0.0") {
		t.Error("the certificate is for 0.0.0.0")
	}
}

func TestHiddenAddressesAreReported(t *testing.T) {
	var lines strings.Builder
	hidden := func() ([]net.Addr, error) { return nil, errors.New("address family not supported") }
	ownHosts(hidden, slog.New(slog.NewTextHandler(&lines, nil)))
	if !strings.Contains(lines.String(), "address family not supported") {
		t.Errorf("the log has %q", lines.String())
	}
}
