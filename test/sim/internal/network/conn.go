package network

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// conn is one end of a connection. It implements net.Conn.
type conn struct {
	number        uint64
	host          *Host
	local, remote netip.AddrPort
	in, out       *pipe

	reading, writing sync.Mutex // each is held during a call
	closed           atomic.Bool
	discards         atomic.Bool // see SetLinger
}

func (c *conn) Read(b []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	n, err := c.in.read(b)
	return n, c.describe("read", err)
}

func (c *conn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.host.network.drops(c.local) {
		c.in.fail(errReset, 0)
		c.out.fail(errReset, 0)
	}
	n, err := c.out.write(b)
	c.out.link.writes.Add(1)
	c.out.link.bytes.Add(int64(n))
	return n, c.describe("write", err)
}

func (c *conn) describe(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) Close() error {
	if c.closed.Swap(true) {
		return c.describe("close", net.ErrClosed)
	}
	if c.discards.Load() {
		c.out.discardIfCut()
	}
	c.out.closeWrite()
	c.in.closeRead()
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	delete(c.host.network.conns, c.number)
	return nil
}

// SetLinger is that of net.TCPConn: with 0, nothing is retransmitted after Close.
func (c *conn) SetLinger(seconds int) error {
	c.discards.Store(seconds == 0)
	return nil
}

// CloseWrite is that of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.out.closeWrite()
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.setDeadline(&c.in.reader, t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.setDeadline(&c.out.writer, t)
	return nil
}
