// Package peer makes typed calls between the brokers of a cluster.
//
// services.go lists all services with their numbers, limits and requirements. The package that owns
// a service declares the types of its request and its answer. Each type lists its fields in a
// method named Fields:
//
//	const quorumService peer.Service[peer.Empty, quorumState] = peer.Quorum
//
//	peer.Handle(peers, quorumService, q.serve)
//	state, err := peer.Call(ctx, peers, leader, quorumService, peer.Empty{})
//
// Each call and answer carries its basis: the sender's process, the term of the metadata group, and
// the version of the metadata. This package compares them as the service requires (basis.go). A
// stale call does not reach its handler, and a stale answer does not reach its caller. The error is
// ErrNotKnown.
//
// A cluster may run two releases during an upgrade. So the bytes of a message never change. A new
// field needs a new service, or a version that the other broker is known to understand.
package peer
