package leadership

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"balsa/raft"
	"balsa/server/peer"
)

// The relay carries calls around a broken link. If two brokers cannot reach each other, both may go
// on leading partitions and coordinating groups. A transaction or a queue needs calls between them,
// so a third broker that hears both passes these on. Raft's own messages never take this way.

// relayRoutes maps brokers that this one does not hear to brokers that do.
type relayRoutes map[raft.NodeID]raft.NodeID

// RelayTransport is a peer.Transport that uses relayRoutes. Safe for concurrent use.
type RelayTransport struct {
	direct peer.Transport
	alive  func(raft.NodeID) bool // by this node's own link
	routes atomic.Pointer[relayRoutes]

	mu       sync.Mutex // guards handlers
	handlers map[uint8]raft.Service
}

// NewRelay returns a RelayTransport without routes, which passes on the calls of other brokers.
func NewRelay(direct peer.Transport, alive func(raft.NodeID) bool) *RelayTransport {
	t := &RelayTransport{direct: direct, alive: alive, handlers: map[uint8]raft.Service{}}
	t.setRoutes(nil)
	direct.Handle(peer.Relay, peer.Encoded(relayService, t.passOn))
	direct.Handle(peer.Relayed, peer.Encoded(relayedService, t.deliver))
	return t
}

// setRoutes replaces the routes. The caller must not change them afterwards.
func (t *RelayTransport) setRoutes(r relayRoutes) { t.routes.Store(&r) }

// Routes returns the present routes, which must not be changed.
func (t *RelayTransport) Routes() relayRoutes { return *t.routes.Load() }

// Reaches says whether this broker hears a node, or has a route to it.
func (t *RelayTransport) Reaches(node raft.NodeID) bool {
	_, routed := t.Routes()[node]
	return routed || t.alive(node)
}

// Node implements peer.Transport.
func (t *RelayTransport) Node() raft.NodeID { return t.direct.Node() }

// Handle implements peer.Transport.
func (t *RelayTransport) Handle(service uint8, f raft.Service) {
	t.mu.Lock()
	t.handlers[service] = f
	t.mu.Unlock()
	t.direct.Handle(service, f)
}

// Call implements peer.Transport.
func (t *RelayTransport) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	via, routed := t.Routes()[to]
	if !routed || !peer.MayRelay(service) || t.alive(to) {
		return t.direct.Call(ctx, to, service, payload)
	}
	b, err := t.direct.Call(ctx, via, peer.Relay, peer.Encode(&relayedCall{to, service, payload}))
	if err != nil {
		return nil, err
	}
	var a relayedResponse
	if err := peer.Decode(b, &a); err != nil {
		return nil, err
	}
	if a.lost {
		return nil, fmt.Errorf("%w: node %d, by way of node %d", raft.ErrUnreachable, to, via)
	}
	return a.payload, nil
}

// passOn is the part of the third broker.
func (t *RelayTransport) passOn(ctx context.Context, from raft.NodeID, c relayedCall) (relayedResponse, error) {
	b, err := t.direct.Call(ctx, c.node, peer.Relayed, peer.Encode(&relayedCall{from, c.service, c.payload}))
	remote, failed := errors.AsType[*raft.RemoteError](err)
	earlierRelease := failed && strings.HasPrefix(remote.Text, fmt.Sprintf("no service %d ", peer.Relayed))
	switch {
	case earlierRelease, errors.Is(err, raft.ErrUnreachable):
		return relayedResponse{lost: true}, nil
	case failed:
		return relayedResponse{}, errors.New(remote.Text) // as the caller would get it over its own link
	case err != nil:
		return relayedResponse{}, err
	}
	var a relayedResponse
	return a, peer.Decode(b, &a)
}

// deliver answers a call that a third broker has passed on.
func (t *RelayTransport) deliver(ctx context.Context, _ raft.NodeID, c relayedCall) (relayedResponse, error) {
	t.mu.Lock()
	f := t.handlers[c.service]
	t.mu.Unlock()
	if f == nil || !peer.MayRelay(c.service) {
		return relayedResponse{}, fmt.Errorf("no service %d on node %d", c.service, t.Node())
	}
	payload, err := f(ctx, c.node, c.payload)
	return relayedResponse{payload: payload}, err
}

const (
	relayService   peer.Service[relayedCall, relayedResponse] = peer.Relay
	relayedService peer.Service[relayedCall, relayedResponse] = peer.Relayed
)

// relayedCall is a call on its way. node is its receiver up to the third broker, and its sender
// after that.
type relayedCall struct {
	node    raft.NodeID
	service uint8
	payload []byte
}

// Fields implements peer.Message.
func (c *relayedCall) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, &c.node)
	peer.Byte(f, &c.service)
	f.Rest(&c.payload)
}

type relayedResponse struct {
	lost    bool // the third broker has not reached the receiver, or has got no answer
	payload []byte
}

// Fields implements peer.Message.
func (a *relayedResponse) Fields(f *peer.Fields) {
	f.Bool(&a.lost)
	f.Rest(&a.payload)
}
