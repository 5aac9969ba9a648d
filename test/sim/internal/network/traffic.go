package network

import "net/netip"

// Traffic counts calls of Write and their bytes, without the headers of TCP.
type Traffic struct{ Writes, Bytes int64 }

// Sent returns all traffic so far from one machine to another.
func (n *Network) Sent(from, to netip.Addr) Traffic {
	l := n.link(from, to)
	return Traffic{l.writes.Load(), l.bytes.Load()}
}
