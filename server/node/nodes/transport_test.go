package nodes

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"balsa/raft"
	"balsa/server/node/peer"
)

func TestCallsGoAroundABrokenLink(t *testing.T) {
	withThree(t, func(w *world) {
		transports := map[raft.NodeID]*Transport{}
		for _, n := range w.nodes[1:4] {
			transports[n.self] = NewTransport(n.links, n.Table)
		}
		echo := func(_ context.Context, from raft.NodeID, b []byte) ([]byte, error) {
			return fmt.Appendf(nil, "%s from %d", b, from), nil
		}
		call := func(when string, service uint8, want error) {
			w.t.Helper()
			b, err := transports[1].Call(w.t.Context(), 2, service, []byte("commit"))
			if !errors.Is(err, want) || err == nil && string(b) != "commit from 1" {
				w.t.Errorf("%s: %q, %v", when, b, err)
			}
		}
		transports[2].Handle(peer.Markers, echo)
		transports[3].Offer()
		call("before the offer", peer.Markers, raft.ErrNoService)
		w.Cut(1, 2)
		call("without a route", peer.Markers, raft.ErrUnreachable)
		time.Sleep(lasting)
		call("by the route, before the offer", peer.Markers, raft.ErrNoService)
		transports[2].Offer()
		transports[2].Handle(peer.InSync, echo)
		call("by the route", peer.Markers, nil)
		call("a service that is about the link itself", peer.InSync, raft.ErrUnreachable)
		call("a service that is missing", peer.Floors, raft.ErrNoService)
		time.Sleep(tickInterval)
		w.check(w.nodes[3].Offers(2, peer.InSync) && !w.nodes[3].Offers(2, peer.Floors), "the report differs")
		w.kill(2)
		call("to a dead node", peer.Markers, raft.ErrUnreachable)
	})
}
