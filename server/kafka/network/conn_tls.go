package network

import (
	"net"
	"sync"
)

// tlsRecord is the most that crypto/tls encrypts at once, in bytes.
const tlsRecord = 16 << 10

// tlsSocket is the socket below a TLS connection. crypto/tls writes each 16 KiB separately. Between
// hold and release, tlsSocket collects these writes, so that they take fewer system calls.
type tlsSocket struct {
	net.Conn
	of *conn

	mu   sync.Mutex // the reading goroutine writes too, for example alerts
	held []byte     // nil: writes are not held
}

func (s *tlsSocket) Read(p []byte) (int, error) { return s.of.readSocket(p) }

func (s *tlsSocket) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		return s.Conn.Write(p) //nolint:wrapcheck // conn.writeBytes does
	}
	if len(s.held)+len(p) > cap(s.held) {
		if err := s.writeHeld(); err != nil {
			return 0, err
		}
	}
	if len(p) > cap(s.held) {
		return s.Conn.Write(p) //nolint:wrapcheck // conn.writeBytes does
	}
	s.held = append(s.held, p...)
	return len(p), nil
}

func (s *tlsSocket) writeHeld() error {
	_, err := s.Conn.Write(s.held)
	s.held = s.held[:0]
	return err //nolint:wrapcheck // conn.writeBytes does
}

// hold begins to collect writes in buffer. They are sent when buffer is full, and by release.
func (s *tlsSocket) hold(buffer []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = buffer[:0]
}

func (s *tlsSocket) release() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.writeHeld()
	s.held = nil
	return err
}
