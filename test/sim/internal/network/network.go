// Package network is TCP in memory, for a synctest bubble. Bytes arrive in order and after a delay.
// Links between machines can be cut or slowed down, and connections can be reset or fall silent.
// Everything is safe for concurrent use.
package network

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Network connects machines.
type Network struct {
	latency  time.Duration
	began    time.Time
	droppers sync.Map // netip.AddrPort to *dropper

	mu    sync.Mutex // guards the fields below, and the sockets of the hosts
	hosts map[netip.Addr]*Host
	links map[[2]netip.Addr]*link
	conns map[uint64]*conn // the ends that are not closed, by their numbers
	ends  uint64
}

// link is one direction between two machines.
type link struct {
	cuts  atomic.Int32
	delay atomic.Int64 // added to the latency

	writes, bytes atomic.Int64 // see Traffic
}

// New returns a network on which a packet takes one to two times latency.
func New(latency time.Duration) *Network {
	return &Network{
		latency: latency,
		began:   time.Now(),
		hosts:   map[netip.Addr]*Host{},
		links:   map[[2]netip.Addr]*link{},
		conns:   map[uint64]*conn{},
	}
}

func (n *Network) now() time.Duration { return time.Since(n.began) }

func (n *Network) link(from, to netip.Addr) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[[2]netip.Addr{from, to}]
	if l == nil {
		l = new(link)
		n.links[[2]netip.Addr{from, to}] = l
	}
	return l
}

// travel returns how long the next packet takes on a link.
func (n *Network) travel(l *link) time.Duration {
	return n.latency + rand.N(n.latency) + time.Duration(l.delay.Load())
}

// open returns the ends of connections that match.
func (n *Network) open(match func(*conn) bool) []*conn {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(n.conns)), func(c *conn) bool { return !match(c) })
}

// Cut holds back all packets from one machine to another, until heal is called. Then they arrive,
// as TCP sends them again, even if their sender has closed the connection meanwhile.
func (n *Network) Cut(from, to netip.Addr) (heal func()) {
	l := n.link(from, to)
	l.cuts.Add(1)
	return func() {
		l.cuts.Add(-1)
		for _, c := range n.open(func(c *conn) bool { return c.in.link == l }) {
			c.in.wake()
		}
	}
}

// Delay slows down the packets from one machine to another, until heal is called.
func (n *Network) Delay(from, to netip.Addr, by time.Duration) (heal func()) {
	l := n.link(from, to)
	l.delay.Add(int64(by))
	return func() { l.delay.Add(-int64(by)) }
}

// Reset breaks a share of a machine's connections, and returns how many. Both ends get an error,
// and the bytes on their way are lost.
func (n *Network) Reset(machine netip.Addr, share float64) int {
	return n.breakSome(machine, share, func(p *pipe) { p.fail(errReset, 0) })
}

// DropAnswers turns a share of the writes at a listening address into resets, until heal is called.
// So requests are carried out, and their callers do not learn it. heal returns the number of resets.
func (n *Network) DropAnswers(at netip.AddrPort, share float64) (heal func() int64) {
	d := &dropper{share: share}
	n.droppers.Store(at, d)
	return func() int64 {
		n.droppers.CompareAndDelete(at, d)
		return d.resets.Load()
	}
}

type dropper struct {
	share  float64
	resets atomic.Int64
}

// drops reports whether DropAnswers hits a write of the socket with an address.
func (n *Network) drops(at netip.AddrPort) bool {
	found, _ := n.droppers.Load(at)
	d, ok := found.(*dropper)
	return ok && rand.Float64() < d.share && d.resets.Add(1) > 0
}

// keepAlive is how long the probes of a silent connection take, with Go's defaults.
const keepAlive = 150 * time.Second

// Silence drops all packets of a share of a machine's connections from now on, as a firewall does
// that has forgotten them. It returns how many.
func (n *Network) Silence(machine netip.Addr, share float64) int {
	return n.breakSome(machine, share, func(p *pipe) { p.fail(errTimedOut, keepAlive) })
}

func (n *Network) breakSome(machine netip.Addr, share float64, breakPipe func(*pipe)) int {
	some := n.open(func(c *conn) bool { return c.host.ip == machine && rand.Float64() < share })
	for _, c := range some {
		breakPipe(c.in)
		breakPipe(c.out)
	}
	return len(some)
}
