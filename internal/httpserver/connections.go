package httpserver

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// unhurried is how long a client may keep the server waiting before it loses its connection or
	// its memory to another client.
	unhurried = time.Second
	// reserveRatio gives each address a reserve: a tenth of the connections, and of the memory. On a
	// full port, addresses beyond their reserves make room for the others.
	reserveRatio = 10
)

// boundedSocket closes connections beyond the limits.
type boundedSocket struct {
	net.Listener

	server *Server
}

// Accept returns the next connection within the limits.
func (b *boundedSocket) Accept() (net.Conn, error) {
	for {
		nc, err := b.Listener.Accept()
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		c := &conn{Conn: nc, server: b.server, host: host, since: time.Now()}
		c.head.of = c
		displaced, ok := b.server.admit(c)
		if displaced != nil {
			_ = displaced.Close()
		}
		if ok {
			return c, nil
		}
		_ = nc.Close()
	}
}

// admit counts a new connection if there is room for it. If another one has to make that room, the
// caller closes it.
//
// The reserve is not kept empty, as it is at the Kafka port. All clients may come through one proxy,
// and then they need all connections.
func (s *Server) admit(c *conn) (displaced *conn, ok bool) {
	all, perIP := s.limits(c.host)
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.open[c.host]
	if len(own) >= perIP || s.all >= all {
		from := own
		if len(own) < perIP {
			from = s.mostCrowded()
		}
		entitled := len(own) < all/reserveRatio && len(from) > len(own)+1
		if displaced = leastUsed(from, entitled); displaced == nil {
			return nil, false
		}
		s.forget(displaced)
	}
	if s.open[c.host] == nil {
		s.open[c.host] = map[*conn]struct{}{}
	}
	s.open[c.host][c] = struct{}{}
	s.all++
	return displaced, true
}

// limits returns the limit of all connections, and that of one address.
func (s *Server) limits(host string) (all, perIP int) {
	all, perIP = s.config.Connections()
	if address, err := netip.ParseAddr(host); err == nil && s.config.Overrides != nil {
		if n, ok := s.config.Overrides()[address.Unmap().WithZone("")]; ok {
			return all, n
		}
	}
	return all, perIP
}

// mostCrowded returns the connections of the address that has most. The caller holds s.mu.
func (s *Server) mostCrowded() (most map[*conn]struct{}) {
	for _, conns := range s.open {
		if len(conns) > len(most) {
			most = conns
		}
	}
	return most
}

// leastUsed returns the connection that has waited longest for a request, if that is unhurried or
// more. With force it returns one in any case: a connection whose request is being answered comes
// last.
func leastUsed(conns map[*conn]struct{}, force bool) (found *conn) {
	now, longest := time.Now(), unhurried-1
	if force {
		longest = -2
	}
	for c := range conns {
		if waited := c.waited(now); waited > longest {
			found, longest = c, waited
		}
	}
	return found
}

// forget counts a connection no more. The caller holds s.mu.
func (s *Server) forget(c *conn) {
	if _, counts := s.open[c.host][c]; !counts {
		return
	}
	s.all--
	if delete(s.open[c.host], c); len(s.open[c.host]) == 0 {
		delete(s.open, c.host)
	}
}

// conn is a connection that counts until it is closed.
type conn struct {
	net.Conn

	server *Server
	host   string
	head   reservation // the headers that are arriving, in Server.requests

	mu        sync.Mutex // guards the fields below
	handled   int        // requests whose headers have arrived; HTTP/2 can have several
	complete  int        // those of them whose bodies have arrived too
	since     time.Time  // when the connection began, or its last complete request ended
	headBytes int        // read since the last request's headers
}

// waited returns how long the server has waited for a complete request, or -1 if it has one.
func (c *conn) waited(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.complete > 0 {
		return -1
	}
	return max(now.Sub(c.since), 0)
}

const (
	// freeHeadBytes is enough for a TLS handshake and usual headers.
	freeHeadBytes = 8 << 10
	// headFactor is the memory that a byte of headers can take when it is parsed.
	headFactor = 16
)

// Read counts the memory of long headers.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	counted := 0
	if c.handled == 0 {
		c.headBytes += n
		counted = min(n, c.headBytes-freeHeadBytes)
	}
	c.mu.Unlock()
	if counted > 0 {
		c.server.requests.add(&c.head, int64(counted)*headFactor)
	}
	return n, err //nolint:wrapcheck // net/http looks at the error
}

// Close closes the connection.
func (c *conn) Close() error {
	c.server.mu.Lock()
	c.server.forget(c)
	c.server.mu.Unlock()
	c.server.requests.release(&c.head)
	return c.Conn.Close()
}
