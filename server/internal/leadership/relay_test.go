package leadership

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"balsa/raft"
	"balsa/server/peer"
)

// links connects nodes in memory. Nodes 1 and 2 do not reach each other.
type links map[raft.NodeID]map[uint8]raft.Service

type end struct {
	links links
	node  raft.NodeID
}

func (l links) start(node raft.NodeID) *RelayTransport {
	l[node] = map[uint8]raft.Service{}
	e := end{l, node}
	return NewRelay(e, e.alive)
}

func (e end) alive(other raft.NodeID) bool         { return e.links[other] != nil && e.node+other != 3 }
func (e end) Node() raft.NodeID                    { return e.node }
func (e end) Handle(service uint8, f raft.Service) { e.links[e.node][service] = f }

func (e end) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	if !e.alive(to) {
		return nil, raft.ErrUnreachable
	}
	f := e.links[to][service]
	if f == nil {
		return nil, &raft.RemoteError{Text: fmt.Sprintf("no service %d on node %d", service, to)}
	}
	b, err := f(ctx, e.node, payload)
	if err != nil {
		return nil, &raft.RemoteError{Text: err.Error()}
	}
	return b, nil
}

func TestCallsGoAroundABrokenLink(t *testing.T) {
	l := links{}
	first, second := l.start(1), l.start(2)
	l.start(3)
	for _, service := range []uint8{peer.Markers, peer.Laggards} {
		second.Handle(service, func(_ context.Context, from raft.NodeID, b []byte) ([]byte, error) {
			return fmt.Appendf(nil, "%s from %d", b, from), nil
		})
	}
	unreachable := func(when string, service uint8) {
		t.Helper()
		if _, err := first.Call(t.Context(), 2, service, nil); !errors.Is(err, raft.ErrUnreachable) {
			t.Errorf("%s: %v", when, err)
		}
	}
	unreachable("without a route", peer.Markers)
	first.setRoutes(relayRoutes{2: 3})
	if b, err := first.Call(t.Context(), 2, peer.Markers, []byte("commit")); string(b) != "commit from 1" || err != nil {
		t.Errorf("with a route: %q, %v", b, err)
	}
	unreachable("a service that is about the link itself", peer.Laggards)
	_, err := first.Call(t.Context(), 2, peer.Floors, nil)
	if remote, ok := errors.AsType[*raft.RemoteError](err); !ok || remote.Text != "no service 16 on node 2" {
		t.Errorf("a service that is missing: %v", err)
	}
	delete(l[2], peer.Relayed)
	unreachable("to an earlier release", peer.Markers)
	delete(l, 2)
	unreachable("to a dead node", peer.Markers)
}
