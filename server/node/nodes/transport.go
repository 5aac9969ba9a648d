package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/peer"
)

// Transport is the peer.Transport of a broker. It does two things beyond the direct links:
//
//   - It keeps this node's services from the others until Offer, because a service may use any part of the node.
//   - It carries calls around a broken link, by the node that Table.Route names. Both ends of that link may go on
//     leading, and transactions and queues need calls between them. Raft's messages never take this way.
type Transport struct {
	direct peer.Transport
	table  *Table

	mu       sync.Mutex // guards the fields below
	handlers map[uint8]raft.Service
	offered  bool
}

// NewTransport returns a Transport that offers no service yet.
func NewTransport(direct peer.Transport, table *Table) *Transport {
	t := &Transport{direct: direct, table: table, handlers: map[uint8]raft.Service{}}
	t.Handle(peer.Relay, peer.Encoded(relayService, t.passOn))
	t.Handle(peer.Relayed, peer.Encoded(relayedService, t.deliver))
	return t
}

// Node implements peer.Transport.
func (t *Transport) Node() raft.NodeID { return t.direct.Node() }

// Handle implements peer.Transport.
func (t *Transport) Handle(service uint8, f raft.Service) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.handlers[service] = f; t.offered {
		t.direct.Handle(service, f)
		t.reportServices()
	}
}

// Offer lets the other nodes call all services, those of later calls of Handle too.
func (t *Transport) Offer() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.offered = true
	for service, f := range t.handlers {
		t.direct.Handle(service, f)
	}
	t.reportServices()
}

// reportServices names the services in this node's report. The caller holds t.mu.
func (t *Transport) reportServices() {
	all := servicesOf(slices.Collect(maps.Keys(t.handlers)))
	t.table.changeRow(t.table.self, func(own *row) { own.Services = all })
}

// Call implements peer.Transport.
func (t *Transport) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	via := t.table.Route(to, time.Now())
	if via == raft.NoNode || !peer.MayRelay(service) {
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
func (t *Transport) passOn(ctx context.Context, from raft.NodeID, c relayedCall) (relayedResponse, error) {
	b, err := t.direct.Call(ctx, c.node, peer.Relayed, peer.Encode(&relayedCall{from, c.service, c.payload}))
	remote, failed := errors.AsType[*raft.RemoteError](err)
	switch {
	case errors.Is(err, raft.ErrUnreachable):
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
func (t *Transport) deliver(ctx context.Context, _ raft.NodeID, c relayedCall) (relayedResponse, error) {
	t.mu.Lock()
	f := t.handlers[c.service]
	t.mu.Unlock()
	if f == nil || !peer.MayRelay(c.service) {
		return relayedResponse{}, raft.NoServiceError{Service: c.service, Node: t.Node()}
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

// Fields implements wire.Message.
func (c *relayedCall) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &c.node)
	wire.Byte(f, &c.service)
	f.Rest(&c.payload)
}

type relayedResponse struct {
	lost    bool // the third broker has not reached the receiver, or has got no answer
	payload []byte
}

// Fields implements wire.Message.
func (a *relayedResponse) Fields(f *wire.Fields) {
	f.Bool(&a.lost)
	f.Rest(&a.payload)
}
