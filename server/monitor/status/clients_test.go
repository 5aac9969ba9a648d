package status

import (
	"errors"
	"testing"

	"balsa/server/kafka/gateway"
	"balsa/server/node/peer"
	"balsa/server/node/peer/messagetest"
)

func TestBytesOfClientList(t *testing.T) {
	messagetest.Golden(t, []messagetest.Example{{
		Name: "clients", Hex: "0101016301750161016c017306",
		Message: &clientList{{ClientID: "c", User: "u", Address: "a", Listener: "l", Software: "s", Received: 3}},
	}})
}

// With ACLs, a stranger at the port for brokers must not learn the users and their addresses.
func TestClientsAreToldOnlyToTrustedPeers(t *testing.T) {
	if _, err := new(Node).tellClients(t.Context(), 2, peer.Empty{}); !errors.Is(err, gateway.ErrUntrusted) {
		t.Errorf("the error is %v", err)
	}
}
