package server

import (
	"testing"

	"balsa/server/config"
	"balsa/server/node/peer"
)

// One node with a console is enough to see the clients of all nodes.
func TestNodeWithoutAdminPortTellsItsClients(t *testing.T) {
	s, _ := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) { c.AdminListen = config.NoAddress })
	if !s.nodes.Offers(s.node, peer.Connections) {
		t.Error("the service is missing")
	}
}
