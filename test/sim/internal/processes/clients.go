package processes

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"balsa/server/platform"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// Clients run as goroutines, so that they share one history. Their faults happen at their sockets, where a
// broker cannot tell them from those of a process: a kill closes all at once, and a pause blocks them.

// client is a program that is started again after each kill.
type client struct {
	name, topic string
	start       func() *life

	mu      sync.Mutex // guards current
	current *life      // nil: it has a fault
}

// life stands for one process of a client.
type life struct {
	ctx  context.Context //nolint:containedctx // it ends with the life
	stop context.CancelFunc

	paused sync.RWMutex // locked during a pause

	mu     sync.Mutex // guards the fields below
	conns  map[net.Conn]bool
	killed bool
}

// RunClient implements work.Cluster.
func (c *cluster) RunClient(ctx context.Context, name, topic string, p work.Program) {
	done := make(chan struct{})
	finish := sync.OnceFunc(func() { close(done) })
	cl := &client{name: name, topic: topic, start: func() *life {
		l := &life{conns: map[net.Conn]bool{}}
		l.ctx, l.stop = context.WithCancel(ctx)
		go func() {
			defer l.stop()
			p(l.ctx, fmt.Sprint(name, ".", c.ran.Add(1)), l.dial)
			if l.kill() {
				finish()
			}
		}()
		return l
	}}
	cl.current = cl.start()
	c.mu.Lock()
	c.clients = append(c.clients, cl)
	c.mu.Unlock()
	<-done
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = slices.DeleteFunc(c.clients, func(other *client) bool { return other == cl })
}

// inflictOnClient returns nil if no client can have the fault now.
func (c *cluster) inflictOnClient(s plan.Step) (heal func()) {
	c.mu.Lock()
	fitting := slices.DeleteFunc(slices.Clone(c.clients), func(cl *client) bool {
		return cl.topic != s.Topic || !strings.HasPrefix(cl.name, s.Role)
	})
	c.mu.Unlock()
	if len(fitting) == 0 {
		return nil
	}
	cl := fitting[s.Seed/4%uint64(len(fitting))]
	l := cl.swap(nil)
	if l == nil {
		return nil
	}
	c.Note("the client is %s of %s", cl.name, cl.topic)
	if s.Kind != plan.Pause {
		if !l.kill() {
			return nil // it has ended by itself
		}
		return func() { cl.swap(cl.start()) }
	}
	l.paused.Lock()
	if s.Value != plan.Replaced {
		return func() {
			l.paused.Unlock()
			cl.swap(l)
		}
	}
	cl.swap(cl.start())
	return func() {
		l.paused.Unlock()
		time.Sleep(time.Second) // in which the zombie must commit nothing
		l.kill()
	}
}

func (cl *client) swap(next *life) (before *life) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	before, cl.current = cl.current, next
	return before
}

// kill closes all connections before the program can say goodbye. It returns false if the life had ended.
func (l *life) kill() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lived := !l.killed
	l.killed = true
	for conn := range l.conns {
		_ = conn.Close()
	}
	l.stop()
	return lived
}

// wait returns when the life is not paused.
func (l *life) wait() {
	l.paused.RLock()
	defer l.paused.RUnlock()
}

func (l *life) dial(ctx context.Context, network, address string) (net.Conn, error) {
	l.wait()
	conn, err := platform.OS().Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.killed {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	l.conns[conn] = true
	return socket{conn, l}, nil
}

// socket is a connection that stands still while its client is paused.
type socket struct {
	net.Conn
	life *life
}

func (s socket) Read(p []byte) (int, error) {
	defer s.life.wait()
	return s.Conn.Read(p)
}

func (s socket) Write(p []byte) (int, error) {
	s.life.wait()
	return s.Conn.Write(p)
}

func (s socket) CloseWrite() error {
	s.life.wait()
	return s.Conn.(*net.TCPConn).CloseWrite()
}

func (s socket) Close() error {
	s.life.wait()
	s.life.mu.Lock()
	defer s.life.mu.Unlock()
	delete(s.life.conns, s.Conn)
	return s.Conn.Close()
}
