package link

import (
	"net"
	"slices"
	"sync"
)

const (
	// maxInbound bounds the connections from other nodes, and maxPerAddress those from one address.
	// A node needs Classes of them.
	maxInbound    = 4096
	maxPerAddress = 1024
	// maxNewcomers bounds the connections whose callers have not said yet which node they are, and
	// maxNewcomersPerAddress those from one address. A node says it within milliseconds.
	maxNewcomers           = 256
	maxNewcomersPerAddress = 64
)

// newcomers has the accepted connections, and knows which of them have not said who they are. If
// there are too many of these, it closes the oldest. So somebody who opens connections and says
// nothing cannot keep nodes away.
type newcomers struct {
	mu        sync.Mutex
	perHost   map[string]int // all connections, by address without port
	total     int
	unnamed   []net.Conn // oldest first
	unnamedAt []string   // their addresses
}

// add records a new connection. It returns false if there are too many.
func (n *newcomers) add(nc net.Conn) bool {
	from := hostOf(nc)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.total >= maxInbound || n.perHost[from] >= maxPerAddress {
		return false
	}
	if n.perHost == nil {
		n.perHost = map[string]int{}
	}
	n.total++
	n.perHost[from]++
	same := 0
	for _, other := range n.unnamedAt {
		if other == from {
			same++
		}
	}
	switch {
	case same >= maxNewcomersPerAddress:
		n.drop(slices.Index(n.unnamedAt, from))
	case len(n.unnamed) >= maxNewcomers:
		n.drop(0)
	}
	n.unnamed, n.unnamedAt = append(n.unnamed, nc), append(n.unnamedAt, from)
	return true
}

// drop closes a connection that has not said who it is. The caller holds n.mu.
func (n *newcomers) drop(i int) {
	_ = n.unnamed[i].Close() // its goroutine then removes it
	n.unnamed, n.unnamedAt = slices.Delete(n.unnamed, i, i+1), slices.Delete(n.unnamedAt, i, i+1)
}

// named records that a connection said which node it is.
func (n *newcomers) named(nc net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := slices.Index(n.unnamed, nc); i >= 0 {
		n.unnamed, n.unnamedAt = slices.Delete(n.unnamed, i, i+1), slices.Delete(n.unnamedAt, i, i+1)
	}
}

// remove records the end of a connection.
func (n *newcomers) remove(nc net.Conn) {
	n.named(nc)
	from := hostOf(nc)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.total--
	if n.perHost[from]--; n.perHost[from] == 0 {
		delete(n.perHost, from)
	}
}

// hostOf returns the address of the other end of a connection, without its port.
func hostOf(nc net.Conn) string {
	address := nc.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
