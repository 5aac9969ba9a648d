package membership

import (
	"encoding/hex"
	"testing"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/peer/messagetest"
)

func messages() []messagetest.Example {
	return []messagetest.Example{
		{
			Name: "request to join",
			Hex: hex.EncodeToString([]byte(
				`{"version":1,"node":4,"peer_address":"h:1","cluster_id":"c","ask":true,"forwarded":true}`)),
			Message: &joinRequest{Version: 1, Node: 4, PeerAddress: "h:1", ClusterID: "c", Ask: true, Forwarded: true},
		},
		{
			Name:    "answer to a request to join",
			Hex:     hex.EncodeToString([]byte(`{"version":1,"cluster_id":"c","registered":true,"peers":{"1":"h:1"}}`)),
			Message: &joinAnswer{Version: 1, ClusterID: "c", Registered: true, Peers: map[raft.NodeID]string{1: "h:1"}},
		},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) { messagetest.Golden(t, messages()) }

func TestMessagesRefuseGarbage(t *testing.T) {
	messagetest.Garbage(t, map[wire.Message][]string{
		new(joinRequest): {"", "7b", "5b5d"},
	})
}

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
