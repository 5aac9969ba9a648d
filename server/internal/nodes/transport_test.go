package nodes

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"balsa/internal/peererr"
	"balsa/raft"
	"balsa/server/internal/nodes/nodestest"
	"balsa/server/peer"
)

// end is the direct transport of a node, for which the test has the services of all nodes.
type end struct {
	links    nodestest.Node
	services map[raft.NodeID]map[uint8]raft.Service
}

func (e end) Node() raft.NodeID { return e.links.Node() }

func (e end) Handle(service uint8, f raft.Service) { e.services[e.Node()][service] = f }

func (e end) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	if !e.links.Alive(to) {
		return nil, raft.ErrUnreachable
	}
	f := e.services[to][service]
	if f == nil {
		return nil, &raft.RemoteError{Text: fmt.Sprintf("no service %d on node %d", service, to)}
	}
	b, err := f(ctx, e.Node(), payload)
	if err != nil {
		return nil, &raft.RemoteError{Text: err.Error()}
	}
	return b, nil
}

func TestCallsGoAroundABrokenLink(t *testing.T) {
	withThree(t, func(w *world) {
		services, transports := map[raft.NodeID]map[uint8]raft.Service{}, map[raft.NodeID]*Transport{}
		for _, n := range w.nodes[1:4] {
			services[n.self] = map[uint8]raft.Service{}
			transports[n.self] = NewTransport(end{n.links, services}, n.Table)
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
		call("before the offer", peer.Markers, peererr.ErrNoService)
		w.Cut(1, 2)
		call("without a route", peer.Markers, raft.ErrUnreachable)
		time.Sleep(lasting)
		call("by the route, before the offer", peer.Markers, peererr.ErrNoService)
		transports[2].Offer()
		transports[2].Handle(peer.InSync, echo)
		call("by the route", peer.Markers, nil)
		call("a service that is about the link itself", peer.InSync, raft.ErrUnreachable)
		call("a service that is missing", peer.Floors, peererr.ErrNoService)
		time.Sleep(tickInterval)
		w.check(w.nodes[3].Offers(2, peer.InSync) && !w.nodes[3].Offers(2, peer.Floors), "the report differs")
		w.kill(2)
		call("to a dead node", peer.Markers, raft.ErrUnreachable)
	})
}
