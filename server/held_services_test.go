package server

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/node/peer"
	"balsa/server/platform"
)

// A forwarded request for health reads the AMQP server, which is created after the listener of SQS.
func TestNodeOffersServicesOnlyWhenComplete(t *testing.T) {
	socket, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := config.Default()
	c.DataDir, c.Listen, c.AdminListen, c.SQSListen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:1"
	c.PeerListen = socket.Addr().String()
	offered := func() (names []string) {
		for _, service := range []uint8{peer.Controller, peer.Floors, peer.Leaders, peer.Requests} {
			nc, err := new(net.Dialer).DialContext(t.Context(), "tcp", socket.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			const enveloped = 128
			_, _, err = raft.Introduce(t.Context(), nc, 9, enveloped+service, nil)
			var remote *raft.RemoteError
			if err == nil || errors.As(err, &remote) && !strings.HasPrefix(remote.Text, "no service") {
				names = append(names, peer.Name(service))
			}
			_ = nc.Close()
		}
		return names
	}
	p := platform.OS()
	listen := p.Listen
	p.Listen = func(address string) (net.Listener, error) {
		switch address {
		case socket.Addr().String():
			return socket, nil
		case c.SQSListen:
			if names := offered(); len(names) > 0 {
				t.Errorf("the incomplete node offers %v", names)
			}
		}
		return listen("127.0.0.1:0")
	}
	s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if names := offered(); len(names) != 4 {
		t.Errorf("the complete node offers only %v", names)
	}
}
