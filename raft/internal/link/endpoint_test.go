package link

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/throttle"
)

// testEndpoint is node 1 on connections in memory. It echoes each request after a call of serve.
type testEndpoint struct {
	Endpoint
	frames frameBudgets
	dialed chan net.Conn
	serve  func()
	done   <-chan struct{}
}

// listenInBubble returns an endpoint that listens until the test ends.
func listenInBubble(t *testing.T) *testEndpoint {
	c := &testEndpoint{
		frames: newFrameBudgets(), dialed: make(chan net.Conn), serve: func() {}, done: t.Context().Done(),
	}
	c.Endpoint = Endpoint{
		Node: 1, Cluster: func() string { return "" }, Pool: &bytepool.Pool{}, Logger: slog.New(slog.DiscardHandler),
		EncodeError: func(err error) []byte { return []byte(err.Error()) },
	}
	var listening sync.WaitGroup
	listening.Go(func() { c.accept(t.Context(), c, c.frames, func(in *Inbound) Handler { return echo{in, c} }) })
	t.Cleanup(listening.Wait)
	return c
}

func (c *testEndpoint) Accept() (net.Conn, error) {
	select {
	case nc := <-c.dialed:
		return nc, nil
	case <-c.done:
		return nil, net.ErrClosed
	}
}

func (*testEndpoint) Close() error   { return nil }
func (*testEndpoint) Addr() net.Addr { return &net.TCPAddr{} }

type echo struct {
	in *Inbound
	at *testEndpoint
}

func (echo) Open() error  { return nil }
func (echo) Check() error { return nil }
func (echo) End()         {}

func (e echo) Handle(_ context.Context, f Frame) {
	e.at.serve()
	e.in.Respond(f, f.Body[:min(len(f.Body), 1)], nil)
}

func (c *testEndpoint) dialSilently(t *testing.T) net.Conn {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	c.dialed <- far
	return near
}

// connect returns a connection that says that it comes from node 2.
func (c *testEndpoint) connect(t *testing.T) *Conn {
	t.Helper()
	stranger := plainConn(c.dialSilently(t))
	if _, err := stranger.Greet(Hello{From: 2, To: 1, Incarnation: Anonymous}); err != nil {
		t.Fatal(err)
	}
	return stranger
}

// plainConn returns a connection whose errors are only text.
func plainConn(nc net.Conn) *Conn {
	return NewConn(nc, &bytepool.Pool{}, func(body []byte) error { return errors.New(string(body)) })
}

// What a caller begins, it must finish.
func TestUnfinishedFramesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := listenInBubble(t)
		long := make([]byte, FrameHeaderLen)
		PutFrameHeader(long, FrameAppend, 1, 64<<20)
		for name, test := range map[string]struct {
			named bool
			sent  []byte
			ends  time.Duration // 0: it does not
		}{
			"nothing at all":             {ends: greetTimeout},
			"half a hello":               {sent: []byte{0, 0, 0}, ends: greetTimeout},
			"an idle peer":               {named: true},
			"half a header":              {named: true, sent: long[:5], ends: frameTimeout},
			"a long frame without bytes": {named: true, sent: long, ends: frameTimeout + 1024*time.Second},
		} {
			var nc net.Conn
			if test.named {
				nc = c.connect(t).nc
			} else {
				nc = c.dialSilently(t)
			}
			began := time.Now()
			if _, err := nc.Write(test.sent); err != nil {
				t.Fatal(err)
			}
			_ = nc.SetReadDeadline(began.Add(time.Hour))
			_, err := nc.Read(make([]byte, 1))
			took := time.Since(began)
			if ended := took < time.Hour; ended != (test.ends > 0) || ended && (took < test.ends-time.Second || took > test.ends+time.Second) {
				t.Errorf("%s: ended after %v (%v), want %v", name, took, err, test.ends)
			}
			nc.Close()
		}
	})
}

// Callers that say nothing must not keep a node away.
func TestSilentCallersMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := listenInBubble(t)
		began := time.Now()
		for range 3 * maxNewcomers {
			c.dialSilently(t)
		}
		h := &c.Endpoint
		synctest.Wait()
		h.newcomers.mu.Lock()
		unnamed, total := len(h.newcomers.unnamed), h.newcomers.total
		h.newcomers.mu.Unlock()
		if unnamed > maxNewcomersPerAddress || total > maxNewcomersPerAddress {
			t.Errorf("%d connections without a name, %d in all", unnamed, total)
		}
		c.connect(t)
		if took := time.Since(began); took > time.Second {
			t.Errorf("a node had to wait %v", took)
		}
		time.Sleep(greetTimeout + time.Second)
		h.newcomers.mu.Lock()
		defer h.newcomers.mu.Unlock()
		if len(h.newcomers.unnamed) != 0 || h.newcomers.total != 1 {
			t.Errorf("%d connections without a name, %d in all; want only that of the node", len(h.newcomers.unnamed), h.newcomers.total)
		}
	})
}

func TestLongHelloTakesNoMemory(t *testing.T) {
	b := encodeFrame(FrameHello, 0, nil)
	binary.BigEndian.PutUint32(b, FirstRead)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := ReadFrame(bytes.NewReader(b), &bytepool.Pool{}, maxHello); !errors.Is(err, ErrMalformed) {
		t.Errorf("read %v", err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 64<<10 {
		t.Errorf("allocated %d bytes", got)
	}
}

func TestComplaintsAreLimited(t *testing.T) {
	var logged bytes.Buffer
	c := &Endpoint{Logger: slog.New(slog.NewTextHandler(&logged, nil))}
	now := time.Unix(1e9, 0)
	for i := range 100 {
		for port := range 3 {
			err := &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{Port: port}, Err: errors.New("reset")}
			c.Warn(now.Add(time.Duration(i)*time.Second), "ended", "host", err)
		}
		c.Warn(now, "ended", "other", errors.New("reset"))
	}
	if lines := strings.Count(logged.String(), "\n"); lines != 3 || !strings.Contains(logged.String(), "times=180") {
		t.Errorf("%d lines:\n%s", lines, logged.String())
	}
	for i := range 10 * throttle.MaxProblems {
		c.Warn(now, "ended", "host", errors.New(strings.Repeat("x", i)))
	}
	if lines := strings.Count(logged.String(), "\n"); lines > 3+throttle.MaxProblems {
		t.Errorf("%d problems were logged", lines)
	}
}
