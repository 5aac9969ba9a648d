// Package link connects nodes. It knows frames and connections, but not the meaning of a request.
//
// An Endpoint greets the nodes that its own node has dialled, and serves those that call it. Both ends
// begin with a Hello. A Conn then sends requests, and an Inbound passes them to a Handler. A Window
// limits the large requests in flight to one node.
//
// The package promises:
//
//   - A Handler gets no request from a node of another cluster, or from one that is too old. An
//     anonymous caller, see AskOnce, names neither its cluster nor its release.
//
//   - Requests of one connection are handled concurrently, and answered in any order.
//
//   - The number of connections, the memory of their requests and the time for a frame are bounded.
package link
