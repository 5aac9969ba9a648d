package membership

import (
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"time"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
)

// TestDialMovedBroker: a broker is dialled at its registered address first, even if the
// configuration has another address. After a failure the configured address is next.
func TestDialMovedBroker(t *testing.T) {
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = open.Close() }()
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	node := func(image *metadata.Image) *Node {
		return &Node{
			settings: &config.Config{}, image: func() *metadata.Image { return image },
			names: newNames(slog.New(slog.DiscardHandler)), book: newAddressBook(),
		}
	}
	here, gone := open.Addr().String(), closed.Addr().String()
	for name, c := range map[string]struct {
		registered, configured string
		finds                  []bool // at the first attempt, the second, and so on
	}{
		"rebuilt elsewhere":        {registered: here, configured: gone, finds: []bool{true, false, true}},
		"all have a new address":   {registered: gone, configured: here, finds: []bool{false, true, false}},
		"never registered":         {configured: here, finds: []bool{true, true}},
		"joined later":             {registered: here, finds: []bool{true, true}},
		"where it has always been": {registered: here, configured: here, finds: []bool{true, true}},
	} {
		image := metadata.NewImage()
		if c.registered != "" {
			image.Brokers[3] = metadata.Broker{ID: 3, PeerAddress: c.registered}
		}
		n := node(image)
		n.book.asked[3] = joining{gone, time.Now().Add(-2 * joinFresh)} // this request to join has expired
		if c.configured != "" {
			n.settings.Peers = []config.Peer{{ID: 1, Address: "127.0.0.1:1"}, {ID: 3, Address: c.configured}}
		}
		for failed, finds := range c.finds {
			nc, err := n.Dial(t.Context(), 3, failed)
			if (err == nil) != finds {
				t.Errorf("%s: after %d failures: %v", name, failed, err)
			}
			if proof := errors.Is(err, syscall.ECONNREFUSED); proof && failed > 0 && c.registered != gone {
				t.Errorf("%s: a refusal at its old address is taken for its death", name)
			}
			if nc != nil {
				_ = nc.Close()
			}
		}
	}
	if _, err := node(metadata.NewImage()).Dial(t.Context(), 3, 0); !errors.Is(err, raft.ErrUnreachable) {
		t.Errorf("without an address: %v", err)
	}
}
