package netio

import "net"

// DiscardOnClose makes a TCP connection end with a reset, and drop the bytes that it has not delivered.
// Otherwise the kernel retransmits them for minutes after Close.
func DiscardOnClose(c net.Conn) {
	if secure, ok := c.(*TLSConn); ok {
		c = secure.below.Conn
	}
	if tcp, ok := c.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0) // it fails only if the connection has ended
	}
}
