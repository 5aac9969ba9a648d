package server

import (
	"balsa/raft"
	"balsa/server/peer"
)

// heldServices is a peer.Transport that keeps this node's services from the other brokers until offer
// is called. A service may use any part of the node, and the parts are created one after another.
// Only the goroutine that opens the node may call Handle and offer.
type heldServices struct {
	peer.Transport
	held    []func()
	offered bool
}

// Handle implements peer.Transport.
func (h *heldServices) Handle(service uint8, f raft.Service) {
	if h.offered {
		h.Transport.Handle(service, f)
		return
	}
	h.held = append(h.held, func() { h.Transport.Handle(service, f) })
}

// offer registers the services. It keeps their order, on which peer.Peers.CallEncoded relies.
func (h *heldServices) offer() {
	for _, register := range h.held {
		register()
	}
	h.held, h.offered = nil, true
}
