package network

import (
	"sync/atomic"
	"time"
)

// A newcomer is a connection whose client has to authenticate, by a TLS handshake or SASL, and has
// not finished. Newcomers have limits of their own, so that connections that never finish take
// little, and others still get in: at a limit the connection that kept the broker waiting longest
// makes room, or one from the address that has most.

// unhurried is how long a newcomer may keep the broker waiting before another may take its slot.
const unhurried = time.Second

// newcomer is the state of a connection until its client is authenticated.
type newcomer struct {
	is     bool                      // owned by the reading goroutine
	timer  *time.Timer               // ends the connection; nil: the client need not authenticate
	waited atomic.Int64              // how long the broker waited for the client's bytes, in ns
	since  atomic.Pointer[time.Time] // since when it waits; nil: it does not
}

// waiting returns how long the client kept the broker waiting in all.
func (n *newcomer) waiting(now time.Time) time.Duration {
	total := time.Duration(n.waited.Load())
	if since := n.since.Load(); since != nil {
		total += now.Sub(*since)
	}
	return total
}

// readSocket reads from the socket, and notes how long that takes for a newcomer.
func (c *conn) readSocket(p []byte) (n int, err error) {
	c.endSlice() // the read may wait
	defer func() { c.backlog.read(n, len(p)) }()
	if !c.newcomer.is {
		return c.socket.Read(p) //nolint:wrapcheck // the callers do
	}
	begin := time.Now()
	c.newcomer.since.Store(&begin)
	n, err = c.socket.Read(p)
	c.newcomer.since.Store(nil)
	c.newcomer.waited.Add(int64(time.Since(begin)))
	return n, err //nolint:wrapcheck // the callers do
}

// admitNewcomer returns an empty text if there is room for another newcomer from an address, and
// otherwise the limit that is reached. The caller holds l.mu.
func (l *Listener) admitNewcomer(ip string) (limit string) {
	if l.newcomersPerIP[ip] >= l.config.MaxUnauthenticatedPerIP && !l.makeRoom(ip, unhurried) {
		return "max-unauthenticated-per-ip"
	}
	if len(l.newcomers) >= l.config.MaxUnauthenticated && !l.makeRoom("", unhurried) && !l.makeRoomBeside(ip) {
		return "max-unauthenticated"
	}
	return ""
}

// makeRoomBeside ends a newcomer from the address that has most of them, if the address ip has fewer.
// So a crowd that comes all at once keeps nobody else out. The caller holds l.mu.
func (l *Listener) makeRoomBeside(ip string) bool {
	crowded, most := "", l.newcomersPerIP[ip]+1
	for other, n := range l.newcomersPerIP {
		if n > most {
			crowded, most = other, n
		}
	}
	return crowded != "" && l.makeRoom(crowded, 0)
}

// makeRoom ends the newcomer that kept the broker waiting longest, from one address if ip is set. It
// returns false if none waited for as long as least. The caller holds l.mu.
func (l *Listener) makeRoom(ip string, least time.Duration) bool {
	var slowest *conn
	longest, now := least, time.Now()
	for c := range l.newcomers {
		if ip != "" && c.ip != ip {
			continue
		}
		if d := c.newcomer.waiting(now); d >= longest {
			slowest, longest = c, d
		}
	}
	if slowest != nil {
		l.dismiss(slowest)
	}
	return slowest != nil
}

// dismiss ends the connection of a newcomer. The caller holds l.mu.
func (l *Listener) dismiss(c *conn) {
	c.late.Store(true)
	l.forgetNewcomer(c)
	c.cancel()
	_ = c.socket.Close() // not c.nc, which may wait for the client
}

// addNewcomer gives c the time of AuthenticationTimeout. The caller holds l.mu.
func (l *Listener) addNewcomer(c *conn) {
	l.newcomers[c] = struct{}{}
	l.newcomersPerIP[c.ip]++
	c.newcomer.is = true
	c.newcomer.timer = time.AfterFunc(l.config.AuthenticationTimeout, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if _, still := l.newcomers[c]; still {
			l.dismiss(c)
		}
	})
}

// forgetNewcomer removes c if it is a newcomer. The caller holds l.mu.
func (l *Listener) forgetNewcomer(c *conn) {
	if _, is := l.newcomers[c]; !is {
		return
	}
	c.newcomer.timer.Stop()
	delete(l.newcomers, c)
	if l.newcomersPerIP[c.ip]--; l.newcomersPerIP[c.ip] == 0 {
		delete(l.newcomersPerIP, c.ip)
	}
}

// greetAuthenticated makes a newcomer an ordinary connection once its client is authenticated. Only
// the reading goroutine calls it.
func (c *conn) greetAuthenticated() {
	if c.newcomer.is && c.session.Authenticated() {
		c.endNewcomer()
	}
}

func (c *conn) endNewcomer() {
	c.newcomer.is = false
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.listener.forgetNewcomer(c)
}
