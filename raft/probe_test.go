package raft

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
)

// blackHole is a connection whose packets are dropped.
type blackHole struct{ net.Conn }

func (blackHole) Write(b []byte) (int, error) { return len(b), nil }

// Heartbeats have their own connection, so they do not show that appends get lost.
func TestSilentDataConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 2, log.Config{}, Timing{})
		defer c.stop()
		leader := c.leader()
		out := &leader.host.peer(3 - leader.id).current().conns[classData].out
		out.writing.Lock()
		out.nc = blackHole{out.nc}
		out.writing.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := leader.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("a")}, 1)).Wait(ctx); err != nil {
			t.Error(err)
		}
	})
}

// probedConn returns a connection with its probe, and the other end, which answers nothing.
func probedConn() (*conn, net.Conn) {
	near, far := net.Pipe()
	c := newConn(near, &buffers{})
	go c.readResponses()
	go c.probe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return c, far
}

// A probe may wait for long behind large appends.
func TestBusyConnectionOutlastsItsProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, far := probedConn()
		defer far.Close()
		other := make([]byte, frameHeaderLen)
		putFrameHeader(other, frameAppend|frameResponse, 1<<40, 0)
		for range 10 {
			time.Sleep(probeTimeout / 2)
			if _, err := far.Write(other); err != nil {
				t.Fatalf("the connection has ended although it has responses: %v", err)
			}
		}
		if _, err := c.request(t.Context(), frameCall, nil, nil); !errors.Is(err, ErrUnreachable) {
			t.Errorf("a request without any response ends with %v", err)
		}
	})
}

// On a slow link, a large request fits into the buffers at once, and arrives much later.
func TestProbeWaitsBehindALargeRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, far := probedConn()
		defer far.Close()
		const seconds = 30
		began := time.Now()
		_, err := c.request(t.Context(), frameCall, make([]byte, seconds*frameRate), nil)
		if waited := time.Since(began); !errors.Is(err, ErrUnreachable) || waited < seconds*time.Second {
			t.Errorf("after %v: %v", waited, err)
		}
	})
}
