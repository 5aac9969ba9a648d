package server

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

// roundTrip is the distance between the nodes of a distantCluster. Their work takes no time.
const roundTrip = 20 * time.Millisecond

// distantCluster is three nodes in a synctest bubble.
type distantCluster struct {
	*testing.T
	nodes     []*Server
	restarts  []func()
	listeners sync.Map     // by address
	silent    atomic.Int32 // the node whose links drop all bytes; 0: none
}

func newDistantCluster(t *testing.T) *distantCluster {
	d := &distantCluster{T: t}
	t.Cleanup(func() { time.Sleep(roundTrip) }) // after the nodes have stopped, the links drain
	for id := int32(1); id <= 3; id++ {
		c, p := configWithAMQP(t), platform.OS()
		c.NodeID, c.Listen, c.AMQPListen = id, fmt.Sprint("127.0.0.1:", 100+id), fmt.Sprint("127.0.0.1:", 200+id)
		for peer := int32(1); peer <= 3; peer++ {
			c.Peers = append(c.Peers, config.Peer{ID: peer, Address: fmt.Sprint("127.0.0.1:", peer)})
		}
		p.Listen = d.listen
		p.Dial = func(_ context.Context, _, address string) (net.Conn, error) { return d.dial(id, address) }
		s, stop := launch(t, p, c)
		d.nodes = append(d.nodes, s)
		d.restarts = append(d.restarts, func() {
			stop()
			d.nodes[id-1], stop = launch(t, p, c)
		})
	}
	for _, s := range d.nodes {
		<-s.Ready()
	}
	time.Sleep(10 * time.Second) // the leaderships settle
	return d
}

func (d *distantCluster) restart(node int32) {
	d.restarts[node-1]()
	<-d.nodes[node-1].Ready()
	time.Sleep(10 * time.Second)
}

// pipeListener accepts the connections of distantCluster.dial.
type pipeListener struct {
	unvisited
	address *net.TCPAddr
	conns   chan net.Conn
}

func (l *pipeListener) Addr() net.Addr { return l.address }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// addressed is a pipe that knows the address at which it was accepted.
type addressed struct {
	net.Conn
	local net.Addr
}

func (c addressed) LocalAddr() net.Addr { return c.local }

func (d *distantCluster) listen(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	l := &pipeListener{unvisited{closed: make(chan struct{})}, at, make(chan net.Conn)}
	d.listeners.Store(address, l)
	return l, err
}

// dial connects a node to another one. Node 0 is a client, which has no distance.
func (d *distantCluster) dial(from int32, address string) (net.Conn, error) {
	found, ok := d.listeners.Load(address)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	l := found.(*pipeListener)
	near, nearLink := net.Pipe()
	far, farLink := net.Pipe()
	select {
	case l.conns <- addressed{far, l.address}:
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	}
	delay := roundTrip / 2
	if from == 0 {
		delay = 0
	}
	drops := func() bool { n := d.silent.Load(); return from != 0 && (n == from || int(n) == l.address.Port) }
	go copyLate(farLink, nearLink, delay, drops)
	go copyLate(nearLink, farLink, delay, drops)
	return near, nil
}

// copyLate copies bytes after a delay, until from is closed.
func copyLate(to, from net.Conn, delay time.Duration, drops func() bool) {
	type chunk struct {
		due   time.Time
		bytes []byte
	}
	link := make(chan chunk, 1024)
	defer close(link)
	go func() {
		defer func() { _ = to.Close() }()
		for c := range link {
			if time.Sleep(time.Until(c.due)); !drops() {
				_, _ = to.Write(c.bytes) // the other direction notices a closed end
			}
		}
	}()
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		link <- chunk{time.Now().Add(delay), append([]byte(nil), buffer[:n]...)}
	}
}

func (d *distantCluster) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *distantCluster) connect(s *Server) *amqpclient.Conn {
	d.Helper()
	socket, err := d.dial(0, s.AMQPAddr())
	d.must(err)
	c, err := amqpclient.Open(d, socket, amqpclient.Options{})
	d.must(err)
	return c
}

func (d *distantCluster) partitionOf(queue string) metadata.TopicPartition {
	return metadata.TopicPartition{Topic: d.nodes[0].Image().Topic(queue).ID}
}

func (d *distantCluster) leaderOf(queue string) *Server {
	return d.nodes[d.nodes[0].leaders.Leader(d.partitionOf(queue).Topic, 0).Leader-1]
}

// wantTrips runs an operation at a resting node whose metadata is confirmed, and counts its round trips.
func (d *distantCluster) wantTrips(s *Server, what string, most int, operation func()) {
	d.Helper()
	time.Sleep(10 * roundTrip)
	d.must(s.contact.Confirm(d.Context()))
	begun := time.Now()
	operation()
	if trips := float64(time.Since(begun)) / float64(roundTrip); trips > float64(most) {
		d.Errorf("%s at node %d takes %.1f round trips, want %d", what, s.node, trips, most)
	}
}
