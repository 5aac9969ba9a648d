package link

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// probedConn returns a connection with its probe, and the other end, which answers nothing.
func probedConn() (*Conn, net.Conn) {
	near, far := net.Pipe()
	c := plainConn(near)
	go c.ReadResponses()
	go c.Probe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return c, far
}

// A probe may wait for long behind large appends.
func TestBusyConnectionOutlastsItsProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, far := probedConn()
		defer far.Close()
		other := make([]byte, FrameHeaderLen)
		PutFrameHeader(other, FrameAppend|FrameResponse, 1<<40, 0)
		for range 10 {
			time.Sleep(ProbeTimeout / 2)
			if _, err := far.Write(other); err != nil {
				t.Fatalf("the connection has ended although it has responses: %v", err)
			}
		}
		if _, err := c.Request(t.Context(), FrameCall, nil, nil); !errors.Is(err, ErrUnreachable) {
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
		_, err := c.Request(t.Context(), FrameCall, make([]byte, seconds*frameRate), nil)
		if waited := time.Since(began); !errors.Is(err, ErrUnreachable) || waited < seconds*time.Second {
			t.Errorf("after %v: %v", waited, err)
		}
	})
}
