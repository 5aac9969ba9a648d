package netio

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
)

// This file makes TLS connections that carry much data with few system calls.
//
// crypto/tls encrypts 16 KiB at a time, and makes one write for each. Reading takes two calls for
// each. So a megabyte of records costs nearly two hundred system calls, and as many wake-ups of the
// other end. TLSConn collects the encrypted bytes of one Write, and reads ahead.

const (
	// tlsReadAhead is the size of the buffer for encrypted bytes that arrive.
	tlsReadAhead = 64 << 10
	// tlsWriteBytes is how many encrypted bytes are collected at most before they are written.
	tlsWriteBytes = 256 << 10
	// tlsRecordBytes is the size up to which a Write is one TLS record, and is not collected.
	tlsRecordBytes = 16 << 10
)

// TLSConn is a TLS connection. Like tls.Conn it may be used by one reader and any number of
// writers.
type TLSConn struct {
	*tls.Conn
	below *tlsSocket
	write sync.Mutex // held during Write
}

// TLSClient returns the client's side of a TLS connection over nc; see tls.Client.
func TLSClient(nc net.Conn, config *tls.Config) *TLSConn {
	b := newTLSSocket(nc)
	return &TLSConn{Conn: tls.Client(b, config), below: b}
}

// TLSServer returns the server's side of a TLS connection over nc; see tls.Server.
func TLSServer(nc net.Conn, config *tls.Config) *TLSConn {
	b := newTLSSocket(nc)
	return &TLSConn{Conn: tls.Server(b, config), below: b}
}

// Write implements net.Conn. The bytes leave before it returns.
func (c *TLSConn) Write(p []byte) (int, error) {
	if len(p) <= tlsRecordBytes {
		return c.Conn.Write(p)
	}
	if err := c.Handshake(); err != nil { // its messages must not be collected
		return 0, err
	}
	c.write.Lock()
	defer c.write.Unlock()
	c.below.hold()
	n, err := c.Conn.Write(p)
	if flushed := c.below.flush(); err == nil {
		err = flushed
	}
	return n, err
}

// tlsSocket is the connection under TLS.
type tlsSocket struct {
	net.Conn
	r *bufio.Reader

	mu      sync.Mutex // guards the fields below, and writing
	holding bool
	held    []byte
	buffer  *[]byte // the memory of held; nil if there is none
}

func newTLSSocket(nc net.Conn) *tlsSocket {
	return &tlsSocket{Conn: nc, r: bufio.NewReaderSize(nc, tlsReadAhead)}
}

func (b *tlsSocket) Read(p []byte) (int, error) { return b.r.Read(p) }

// Write writes p, or keeps it until flush if writes are held.
func (b *tlsSocket) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.holding {
		return b.Conn.Write(p)
	}
	if len(b.held)+len(p) > tlsWriteBytes {
		if err := b.writeHeld(); err != nil {
			return 0, err
		}
	}
	b.held = append(b.held, p...)
	return len(p), nil
}

func (b *tlsSocket) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holding = true
	if b.buffer == nil {
		b.buffer, _ = tlsBuffers.Get().(*[]byte)
		b.held = (*b.buffer)[:0]
	}
}

// flush ends hold, and writes the bytes that were kept.
func (b *tlsSocket) flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	err := b.writeHeld()
	if b.buffer != nil {
		*b.buffer = b.held
		tlsBuffers.Put(b.buffer)
	}
	b.holding, b.held, b.buffer = false, nil, nil
	return err
}

func (b *tlsSocket) writeHeld() error {
	_, err := b.Conn.Write(b.held)
	b.held = b.held[:0]
	return err
}

// tlsBuffers keeps the memory of connections that write much. Idle connections have none.
var tlsBuffers = sync.Pool{New: func() any {
	b := make([]byte, 0, tlsWriteBytes+tlsRecordBytes)
	return &b
}}
