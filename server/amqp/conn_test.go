package amqp

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/netio"
	"balsa/protocol/rules/bounds"
)

// amqplib writes its backlog of messages behind connection.close, and may pause meanwhile.
func TestClientMayWriteAfterCloseOK(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, client := net.Pipe()
		cut := func() { _ = near.Close() }
		s := &Server{life: t.Context(), stopping: t.Context()}
		c := newConn(s, &netio.Accepted{Conn: near, Read: near.Read, Cut: cut})
		go func() {
			c.awaitEOF()
			cut()
		}()
		time.Sleep(20 * time.Second)
		if _, err := client.Write([]byte("backlog")); err != nil {
			t.Errorf("after 20 s: %v", err)
		}
		time.Sleep(leaveTimeout)
		if _, err := client.Write([]byte("more")); err == nil {
			t.Error("the client may stay for ever")
		}
	})
}

// A worker with one thread reads nothing while it works, although others wait for its memory.
func TestBusyWorkerKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var guard *bounds.Guard
		s := &Server{Config: Config{Logger: slog.New(slog.DiscardHandler)}, life: t.Context()}
		s.inbound, s.outbound = guard.Ledger(bounds.AMQPMessages), guard.Ledger(bounds.AMQPMessages)
		s.outbound.SetLimit(1 << 20)
		near, _ := net.Pipe()
		c := newConn(s, &netio.Accepted{Conn: near, Cut: func() { _ = near.Close() }})
		s.conns = map[uint64]*conn{1: c}
		c.mu.Lock()
		c.write(func(b []byte) []byte { return append(b, make([]byte, 1<<20)...) })
		c.mu.Unlock()
		time.Sleep(10 * time.Minute)
		s.evictStalled()
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.writable() {
			t.Error("the connection was closed")
		}
	})
}
