package server

import (
	"errors"
	"testing"

	"balsa/server/config"
	"balsa/server/gateway"
	"balsa/server/internal/messagetest"
	"balsa/server/peer"
)

func TestBytesOfClientList(t *testing.T) {
	messagetest.Golden(t, []messagetest.Example{{
		Name: "clients", Hex: "0101016301750161016c017306",
		Message: &clientList{{ClientID: "c", User: "u", Address: "a", Listener: "l", Software: "s", Received: 3}},
	}})
}

// With ACLs, a stranger at the port for brokers must not learn the users and their addresses.
func TestClientsAreToldOnlyToTrustedPeers(t *testing.T) {
	s := &Server{config: config.Default()}
	s.config.Authorize = true
	if _, err := s.tellClients(t.Context(), 2, peer.Empty{}); !errors.Is(err, gateway.ErrUntrusted) {
		t.Errorf("the error is %v", err)
	}
}

// One node with a console is enough to see the clients of all nodes.
func TestNodeWithoutAdminPortTellsItsClients(t *testing.T) {
	s, _ := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) { c.AdminListen = config.NoAddress })
	if _, err := peer.Call(t.Context(), s.peers, s.node, connectionsService, peer.Empty{}); err != nil {
		t.Error(err)
	}
}
