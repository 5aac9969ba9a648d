// Package peertest connects brokers in memory, for tests of services.
package peertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"balsa/raft"
	"balsa/server/node/peer"
)

// Network connects the brokers that were created by Node. The zero Network is ready for use.
type Network struct {
	// Fault is called before each call to another broker. Its error ends the call. It may be nil,
	// and may block until ctx ends.
	Fault func(ctx context.Context, from, to raft.NodeID, service uint8) error

	mu       sync.Mutex
	services map[raft.NodeID]map[uint8]raft.Service
}

// Node returns the Peers of a new broker.
func (n *Network) Node(id raft.NodeID) *peer.Peers {
	return peer.New(n.start(id), slog.New(slog.DiscardHandler))
}

// NodeWithState returns the Peers of a new broker whose calls have a basis. It can call only brokers
// of this kind. Without the fields of state, the broker has started, and knows no processes, no
// leader and no metadata.
func (n *Network) NodeWithState(id raft.NodeID, state peer.State) *peer.Peers {
	if state.Process == nil {
		state.Process = func(raft.NodeID) uint64 { return 0 }
	}
	if state.Leadership == nil {
		state.Leadership = func() raft.Leadership { return raft.Leadership{Leader: raft.NoNode} }
	}
	if state.Version == nil {
		state.Version = func() uint64 { return 0 }
	}
	if state.Started == nil {
		state.Started = func() bool { return true }
	}
	if state.AwaitVersion == nil {
		state.AwaitVersion = func(context.Context, uint64) {}
	}
	return peer.NewWithState(n.start(id), state, slog.New(slog.DiscardHandler))
}

func (n *Network) start(id raft.NodeID) transport {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.services == nil {
		n.services = map[raft.NodeID]map[uint8]raft.Service{}
	}
	n.services[id] = map[uint8]raft.Service{}
	return transport{n, id}
}

type transport struct {
	network *Network
	node    raft.NodeID
}

func (t transport) Node() raft.NodeID { return t.node }

func (t transport) Handle(service uint8, f raft.Service) {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	t.network.services[t.node][service] = f
}

// Call fails as raft.Host.Call does: an error of the other broker arrives as its text.
func (t transport) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	if f := t.network.Fault; f != nil {
		if err := f(ctx, t.node, to, service); err != nil {
			return nil, err
		}
	}
	t.network.mu.Lock()
	node, up := t.network.services[to]
	answer := node[service]
	t.network.mu.Unlock()
	if !up {
		return nil, raft.ErrUnreachable
	}
	if answer == nil {
		remote := &raft.RemoteError{Text: fmt.Sprintf("service %d on node %d", service, to)}
		return nil, fmt.Errorf("%w: %w", raft.ErrNoService, remote)
	}
	b, err := answer(ctx, t.node, payload)
	for _, known := range []error{raft.ErrNotLeader, raft.ErrUnknownGroup, raft.ErrClosed} {
		if errors.Is(err, known) {
			return nil, known
		}
	}
	if err != nil {
		return nil, &raft.RemoteError{Text: err.Error()}
	}
	return b, nil
}
