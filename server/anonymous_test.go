package server

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"balsa/protocol/amqp"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

// outside stands for an address that other machines reach. Its sockets are really on loopback.
const outside = "192.0.2.1"

type outsideListener struct{ net.Listener }

type outsideConn struct{ net.Conn }

func atOutside(a net.Addr) net.Addr {
	return &net.TCPAddr{IP: net.ParseIP(outside), Port: a.(*net.TCPAddr).Port}
}

func (l outsideListener) Addr() net.Addr { return atOutside(l.Listener.Addr()) }

func (l outsideListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return outsideConn{c}, nil
}

func (c outsideConn) LocalAddr() net.Addr { return atOutside(c.Conn.LocalAddr()) }

// atLocalhost returns the context of an HTTP request that has arrived at a loopback address.
func atLocalhost(ctx context.Context) context.Context {
	return context.WithValue(ctx, http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv6loopback})
}

func TestPortsAreAnonymousOnlyWhereKafkaIs(t *testing.T) {
	onLoopback := func(address string) string { return strings.Replace(address, outside, "127.0.0.1", 1) }
	p := platform.OS()
	p.Listen = func(address string) (net.Listener, error) {
		l, err := net.Listen("tcp", onLoopback(address))
		if err == nil && strings.HasPrefix(address, outside) {
			l = outsideListener{l}
		}
		return l, err
	}
	for _, test := range []struct {
		listeners, ports string
		open             bool
	}{
		{"SASL_PLAINTEXT://192.0.2.1:0 PLAINTEXT://127.0.0.1:0", outside, false},
		{"SASL_PLAINTEXT://192.0.2.1:0 PLAINTEXT://127.0.0.1:0", "127.0.0.1", true},
		{"PLAINTEXT://127.0.0.1:0", outside, false},
		{"PLAINTEXT://192.0.2.1:0", outside, true},
	} {
		c, at := config.Default(), test.ports+":0"
		c.DataDir = t.TempDir()
		c.Listeners, _ = config.ParseListeners(test.listeners)
		c.SQSListen, c.AMQPListen, c.AdminListen, c.RegistryListen, c.AMQPManagementListen = at, at, at, at, at
		s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		<-s.Ready()

		for _, page := range []string{
			s.SQSAddr() + "/?Action=ListQueues", s.AdminAddr() + "/topics", s.AdminAddr() + "/metrics",
			s.RegistryAddr() + "/subjects", s.frontEnds.management.Addr() + "/api/overview",
		} {
			r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+onLoopback(page), nil)
			r.Close = true
			resp, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			if resp.Body.Close(); (resp.StatusCode == http.StatusOK) != test.open {
				t.Errorf("%+v: %s: %s", test, page, resp.Status)
			}
		}
		_, err = amqpclient.Dial(t, amqpclient.Options{Address: onLoopback(s.AMQPAddr()), User: "a", Password: "wrong"})
		if test.open && err != nil || !test.open && amqpclient.Code(err) != amqp.AccessRefused {
			t.Errorf("%+v: AMQP with a wrong password: %v", test, err)
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func TestPeerPortIsNotOpenByOmission(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen, c.PeerListen, c.Authorize = t.TempDir(), "127.0.0.1:0", "127.0.0.1:1", true
	s, err := New(c, slog.New(slog.DiscardHandler))
	if err == nil {
		s.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "peer-tls: must be set") {
		t.Errorf("got %v", err)
	}
}
