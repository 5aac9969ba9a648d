package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/internal/timers"
)

var (
	errRefused  = os.NewSyscallError("connect", syscall.ECONNREFUSED)
	errDown     = os.NewSyscallError("connect", syscall.ENETDOWN)
	errReset    = os.NewSyscallError("read", syscall.ECONNRESET)
	errTimedOut = os.NewSyscallError("read", syscall.ETIMEDOUT)
	errPipe     = os.NewSyscallError("write", syscall.EPIPE)
)

// Host is the network as one process sees it.
type Host struct {
	network   *Network
	ip        netip.Addr
	dead      atomic.Bool
	unplugged atomic.Bool
	sockets   map[netip.AddrPort]*listener
	orphans   []*pipe // after PowerOff: what the other ends of its connections read
}

// Boot returns the network of a new process on a machine. It replaces the one before.
func (n *Network) Boot(ip netip.Addr) *Host {
	h := &Host{network: n, ip: ip, sockets: map[netip.AddrPort]*listener{}}
	n.mu.Lock()
	before := n.hosts[ip]
	n.hosts[ip] = h
	n.mu.Unlock()
	if before != nil {
		// The machine answers the next repeated packet or probe of an old connection with a reset.
		for _, p := range before.orphans {
			p.fail(errReset, 15*time.Second)
		}
	}
	return h
}

func (h *Host) conns() []*conn { return h.network.open(func(c *conn) bool { return c.host == h }) }

// Connections returns how many connections the process has not closed.
func (h *Host) Connections() int { return len(h.conns()) }

// Kill ends the process. Its machine closes the connections, and refuses new ones. Goroutines that
// still use h get errors.
func (h *Host) Kill() {
	h.dead.Store(true)
	for _, c := range h.conns() {
		_ = c.Close()
	}
}

// PowerOff ends the process with its machine. The others hear nothing until the next Boot.
func (h *Host) PowerOff() {
	h.unplugged.Store(true)
	h.dead.Store(true)
	for _, c := range h.conns() {
		c.out.fail(errTimedOut, keepAlive)
		h.orphans = append(h.orphans, c.out)
		_ = c.Close()
	}
}

// synInterval is the time after which TCP repeats its first packet.
const synInterval = time.Second

// DialContext has the signature of [net.Dialer.DialContext].
func (h *Host) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	failed := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	n := h.network
	there, back := n.link(h.ip, to.Addr()), n.link(to.Addr(), h.ip)
	for pause := n.travel(there) + n.travel(back); timers.Sleep(ctx, pause); pause = synInterval {
		n.mu.Lock()
		other := n.hosts[to.Addr()]
		var socket *listener
		if other != nil && !other.dead.Load() {
			socket = other.sockets[to]
		}
		n.mu.Unlock()
		switch {
		case h.dead.Load():
			return failed(errDown)
		case there.cuts.Load() > 0, back.cuts.Load() > 0, other != nil && other.unplugged.Load():
			continue
		case socket == nil:
			return failed(errRefused)
		}
		if c := h.connect(socket, there, back); c != nil {
			return c, nil
		}
	}
	return failed(ctx.Err())
}

// connect returns nil if either end has gone meanwhile, or too many connections wait for Accept.
func (h *Host) connect(socket *listener, there, back *link) *conn {
	n := h.network
	out, in := newPipe(n, there), newPipe(n, back)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ends += 2
	from := netip.AddrPortFrom(h.ip, uint16(10_000+n.ends%50_000))
	own := &conn{number: n.ends, host: h, local: from, remote: socket.address, in: in, out: out}
	other := &conn{number: n.ends + 1, host: socket.host, local: socket.address, remote: from, in: out, out: in}
	if h.dead.Load() || socket.host.dead.Load() || socket.host.sockets[socket.address] != socket || len(socket.waiting) == cap(socket.waiting) {
		return nil
	}
	socket.waiting <- other
	n.conns[own.number], n.conns[other.number] = own, other
	return own
}

// listener implements net.Listener.
type listener struct {
	host    *Host
	address netip.AddrPort
	waiting chan *conn
	closed  chan struct{}
	once    sync.Once
}

// Listen opens a socket at ip:port.
func (h *Host) Listen(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if h.sockets[at] != nil {
		return nil, fmt.Errorf("listen at %s: %w", at, syscall.EADDRINUSE)
	}
	const backlog = 1024
	h.sockets[at] = &listener{host: h, address: at, waiting: make(chan *conn, backlog), closed: make(chan struct{})}
	return h.sockets[at], nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.waiting:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
}

func (l *listener) Close() error {
	err := net.ErrClosed
	l.once.Do(func() {
		err = nil
		l.host.network.mu.Lock()
		delete(l.host.sockets, l.address)
		l.host.network.mu.Unlock()
		close(l.closed)
		for {
			select {
			case c := <-l.waiting:
				_ = c.Close()
			default:
				return
			}
		}
	})
	return err
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }
