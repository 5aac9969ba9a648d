package connect

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"balsa/server/config"
)

func TestCommandFindsTheServerOfItsContainer(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	const (
		host   = "HOST://:9092,protocol=PLAINTEXT,advertise=localhost:29092 "
		docker = "DOCKER://0.0.0.0:19092,protocol=PLAINTEXT,advertise=kafka:19092 "
		login  = "SASL_PLAINTEXT://:9094,advertise=kafka:9094 "
	)
	for _, test := range []struct {
		listeners string
		inCluster bool
		want      string // the seed, and the address that is dialled for it
	}{
		{docker + host, false, "localhost:29092 localhost:9092"},
		{host + login + docker, true, "kafka:19092 localhost:19092"},
		{host + login, true, "localhost:29092 localhost:9092"},
		{login + docker, false, "kafka:19092 localhost:19092"},
		{"PLAINTEXT://kafka:1", false, "kafka:1 kafka:1"},
	} {
		server, dialled := config.Default(), ""
		var err error
		if server.Listeners, err = config.ParseListeners(test.listeners); err != nil {
			t.Fatal(err)
		}
		if test.inCluster {
			server.Peers = []config.Peer{{ID: 1, Address: "kafka:9192"}, {ID: 2, Address: "other:9192"}}
		}
		c := Connection{Network: func(_ context.Context, _, address string) (net.Conn, error) {
			dialled = address
			return nil, net.ErrClosed
		}}
		c.UseLocalServer(&server)
		id, err := c.Identity()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = c.Network.TCP(t.Context(), id.Brokers[0])
		if got := id.Brokers[0] + " " + dialled; got != test.want {
			t.Errorf("%s: %s, want %s", test.listeners, got, test.want)
		}
	}
}

func TestCommandTrustsTheCertificateOfItsContainer(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	peer := httptest.NewTLSServer(nil)
	defer peer.Close()
	server := config.Default()
	server.Listen, server.TLSCert = peer.Listener.Addr().String(), filepath.Join(t.TempDir(), "cert.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: peer.Certificate().Raw})
	if err := os.WriteFile(server.TLSCert, text, 0o600); err != nil {
		t.Fatal(err)
	}
	var c Connection
	c.UseLocalServer(&server)
	id, err := c.Identity()
	if err != nil || id.TLS == nil || id.TLS.InsecureSkipVerify {
		t.Fatalf("%+v, %v", id, err)
	}
	conn, err := (&tls.Dialer{Config: id.TLS}).DialContext(t.Context(), "tcp", id.Brokers[0])
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	if got, _ := c.TLSConfig(&Profile{Brokers: []string{"other:9092"}}); got != nil {
		t.Error("the profile of another cluster gets TLS")
	}
	t.Setenv("BALSA_TLS", "false")
	if got, _ := c.TLSConfig(&Profile{}); got != nil {
		t.Error("BALSA_TLS=false gets TLS")
	}
}
