package raft

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"

	"balsa/log"
	"balsa/log/vfs"
)

// pipes is a network in memory. With it a cluster can run in a testing/synctest bubble, where time
// advances only while every goroutine waits.
type pipes struct {
	mu        sync.Mutex
	listeners map[NodeID]*pipeListener
	cut       map[NodeID]bool // nodes without connections
	conns     map[net.Conn][2]NodeID
}

type pipeListener struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipes) listen(n NodeID) net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &pipeListener{accepted: make(chan net.Conn), closed: make(chan struct{})}
	p.listeners[n] = l
	return l
}

func (p *pipes) dial(ctx context.Context, from, to NodeID) (net.Conn, error) {
	p.mu.Lock()
	l, cut := p.listeners[to], p.cut[from] || p.cut[to]
	p.mu.Unlock()
	if cut {
		return nil, syscall.EHOSTUNREACH
	}
	near, far := net.Pipe()
	select {
	case l.accepted <- far:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.conns[near] = [2]NodeID{from, to}
		return near, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isolate cuts a node off the network, or reconnects it.
func (p *pipes) isolate(n NodeID, cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut[n] = cut
	for c, ends := range p.conns {
		if cut && (ends[0] == n || ends[1] == n) {
			_ = c.Close()
			delete(p.conns, c)
		}
	}
}

// newBubbleCluster is newTestCluster for a synctest bubble. It also returns the fault injectors of
// the nodes' disks.
func newBubbleCluster(t *testing.T, size int, conf log.Config, timing Timing) (*testCluster, []*vfs.Fault) {
	t.Helper()
	c, faults := newStoppedBubbleCluster(t, size, conf, timing)
	for _, n := range c.nodes {
		n.start()
	}
	return c, faults
}

func newStoppedBubbleCluster(t *testing.T, size int, conf log.Config, timing Timing) (*testCluster, []*vfs.Fault) {
	c := &testCluster{
		t: t, id: GroupID{Topic: [16]byte{9}, Partition: 1}, conf: conf, founders: size, timing: timing,
		pipes: &pipes{listeners: map[NodeID]*pipeListener{}, cut: map[NodeID]bool{}, conns: map[net.Conn][2]NodeID{}},
	}
	var faults []*vfs.Fault
	for i := range size {
		id := NodeID(i + 1)
		f := vfs.NewFault(vfs.NewMem(), nil)
		faults = append(faults, f)
		c.nodes = append(c.nodes, &testNode{c: c, id: id, dir: t.TempDir(), fs: f, listener: c.pipes.listen(id)})
	}
	return c, faults
}

func (c *testCluster) stop() {
	for _, n := range c.nodes {
		n.stop()
	}
}
