package raft

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// lateListener accepts one connection at the moment when it is closed.
type lateListener struct {
	conn net.Conn
	late chan net.Conn
}

func (l lateListener) Accept() (net.Conn, error) {
	if nc, ok := <-l.late; ok {
		return nc, nil
	}
	return nil, net.ErrClosed
}

func (l lateListener) Close() error {
	l.late <- l.conn
	close(l.late)
	return nil
}

func (lateListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestStoppingHostClosesALateConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		if err := near.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
			t.Fatal(err)
		}
		listener := lateListener{conn: far, late: make(chan net.Conn, 1)}
		h, err := NewHost(HostConfig{Node: 1, Dir: t.TempDir(), Listener: listener, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := h.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the peer reads %v, want the end of the connection", err)
		}
	})
}
