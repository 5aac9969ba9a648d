package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/throttle"
	"balsa/protocol/acl"
	"balsa/server/kafka/handler"
	"balsa/server/kafka/quota"
)

// ListenerConfig holds the limits of a Kafka listener. The names in comments are Kafka's broker
// configs.
type ListenerConfig struct {
	MaxConnections      int // max.connections
	MaxConnectionsPerIP int // max.connections.per.ip
	MaxRequestBytes     int // socket.request.max.bytes
	// IdleTimeout is connections.max.idle.ms. It bounds how long a client may be silent while no
	// request of its own is unanswered, and how long it may take to receive the next writeChunk of
	// a response. A shorter time would not do for the latter: a consumer does not read while it
	// processes records, for up to max.poll.interval.ms (5 minutes).
	IdleTimeout time.Duration
	// MaxInFlightRequests and MaxInFlightBytes bound the unanswered requests of one connection. At
	// the limit the connection is not read from. One request is always admitted, whatever its size.
	MaxInFlightRequests int
	MaxInFlightBytes    int64
	// QueuedMaxBytes bounds the memory of requests over all connections (queued.max.request.bytes).
	// At the limit connections wait before they read on. One request at a time may exceed it, so
	// that requests that have arrived in part never all wait for one another; so may freeRequest
	// bytes of each connection. Batches that still replicate after their request timed out do not
	// count here: their partition's Raft group bounds them.
	QueuedMaxBytes int64
	// AuthenticationTimeout bounds TLS handshake and SASL together. MaxUnauthenticated and
	// MaxUnauthenticatedPerIP bound the connections that have not finished them. 0: the default.
	AuthenticationTimeout   time.Duration
	MaxUnauthenticated      int
	MaxUnauthenticatedPerIP int
	// Limits returns limits that can change while the listener runs. If it is set, it replaces
	// MaxConnections and MaxConnectionsPerIP. It is called for each new connection.
	Limits func() ConnectionLimits
}

// ConnectionLimits bounds connections. The names in comments are Kafka's broker configs.
type ConnectionLimits struct {
	All       int     // max.connections
	PerIP     int     // max.connections.per.ip
	PerSecond float64 // max.connection.creation.rate
	// Overrides replaces PerIP for single addresses (max.connections.per.ip.overrides).
	Overrides map[netip.Addr]int
}

// of returns the limit for one address. Unless an override says otherwise, a tenth of All stays
// free for other addresses.
func (l *ConnectionLimits) of(ip netip.Addr) int {
	if n, ok := l.Overrides[ip]; ok {
		return n
	}
	return min(l.PerIP, l.All-l.All/10)
}

func (c *ListenerConfig) limits() ConnectionLimits {
	if c.Limits != nil {
		return c.Limits()
	}
	return ConnectionLimits{All: c.MaxConnections, PerIP: c.MaxConnectionsPerIP, PerSecond: math.Inf(1)}
}

// DefaultListenerConfig returns Kafka's defaults for Kafka's settings.
func DefaultListenerConfig() ListenerConfig {
	return ListenerConfig{
		MaxConnections:      10_000,
		MaxConnectionsPerIP: 10_000,
		MaxRequestBytes:     100 << 20,
		IdleTimeout:         10 * time.Minute,
		MaxInFlightRequests: 256,
		MaxInFlightBytes:    64 << 20,
		QueuedMaxBytes:      512 << 20,

		AuthenticationTimeout:   30 * time.Second,
		MaxUnauthenticated:      1000,
		MaxUnauthenticatedPerIP: 500,
	}
}

// Validate returns an error for the first setting that is out of range.
func (c ListenerConfig) Validate() error {
	switch {
	case c.MaxConnections < 1:
		return fmt.Errorf("max.connections is %d, must be at least 1", c.MaxConnections)
	case c.MaxConnectionsPerIP < 1:
		return fmt.Errorf("max.connections.per.ip is %d, must be at least 1", c.MaxConnectionsPerIP)
	case c.MaxRequestBytes < 1024:
		return fmt.Errorf("socket.request.max.bytes is %d, must be at least 1024", c.MaxRequestBytes)
	case c.IdleTimeout <= 0:
		return fmt.Errorf("connections.max.idle.ms is %v, must be positive", c.IdleTimeout)
	case c.MaxInFlightRequests < 1 || c.MaxInFlightBytes < 1:
		return fmt.Errorf("limits of requests in flight are %d and %d bytes, must be at least 1", c.MaxInFlightRequests, c.MaxInFlightBytes)
	case c.QueuedMaxBytes < int64(c.MaxRequestBytes):
		return fmt.Errorf("queued.max.request.bytes is %d, must be at least socket.request.max.bytes, which is %d", c.QueuedMaxBytes, c.MaxRequestBytes)
	}
	return nil
}

// Listener serves Kafka clients. Each connection has two goroutines: one reads and starts requests,
// the other finishes and answers them in order. The other one exists only while the connection is in
// use. Both end with the connection, and Shutdown waits for them.
type Listener struct {
	config     ListenerConfig
	dispatcher *handler.Dispatcher
	logger     *slog.Logger
	buffers    bytepool.Pool // of Produce requests
	budget     *byteBudget   // memory of all connections' requests
	decoded    *byteBudget   // memory of decoded requests with many array elements; see conn_elements.go
	accepted   *quota.Limiter
	decoding   sync.Mutex                // held while a large request is decoded; see largeDecode
	notices    throttle.LogLines[string] // by message
	// copying counts the answers whose records are being copied to their connections.
	copying    atomic.Int64
	heavy      chan struct{} // holds a token while a heavy request is answered; see handler.Pending.Heavy
	heavyUsers throttle.Gates[acl.Principal]
	timeSlices timeSlices

	ctx    context.Context // ends all work of all connections
	cancel context.CancelFunc

	mu       sync.Mutex
	draining bool
	sockets  map[net.Listener]struct{}
	conns    map[*conn]struct{}
	perIP    map[string]int
	// newcomers are those of conns whose clients have not authenticated yet.
	newcomers      map[*conn]struct{}
	newcomersPerIP map[string]int
	wg             sync.WaitGroup // one per connection
}

// NewListener returns a listener that answers requests with dispatcher. Serve gives it its sockets.
func NewListener(c ListenerConfig, dispatcher *handler.Dispatcher, logger *slog.Logger) (*Listener, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("kafka listener: %w", err)
	}
	defaults := DefaultListenerConfig()
	c.AuthenticationTimeout = cmp.Or(c.AuthenticationTimeout, defaults.AuthenticationTimeout)
	c.MaxUnauthenticated = cmp.Or(c.MaxUnauthenticated, defaults.MaxUnauthenticated)
	c.MaxUnauthenticatedPerIP = cmp.Or(c.MaxUnauthenticatedPerIP, defaults.MaxUnauthenticatedPerIP)
	l := &Listener{
		config: c, dispatcher: dispatcher, logger: logger,
		budget:   newByteBudget(c.QueuedMaxBytes-c.QueuedMaxBytes/reserveRatio, c.QueuedMaxBytes/reserveRatio),
		decoded:  newByteBudget(c.QueuedMaxBytes/decodedRatio, 0),
		accepted: quota.NewLimiter(time.Now), heavy: make(chan struct{}, 1),
		timeSlices: timeSlices{taken: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))},
		sockets:    make(map[net.Listener]struct{}), conns: make(map[*conn]struct{}), perIP: make(map[string]int),
		newcomers: make(map[*conn]struct{}), newcomersPerIP: make(map[string]int),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l, nil
}

const (
	minAcceptPause = 5 * time.Millisecond
	maxAcceptPause = time.Second
)

// Serve accepts connections from ln until Shutdown closes it, and then returns nil. It returns
// an error if ln can accept no more. It may be called for several sockets at once.
func (l *Listener) Serve(ln net.Listener, security Security) error {
	if !l.track(ln) {
		return ln.Close()
	}
	var pause time.Duration
	refusing := ""
	for {
		nc, err := ln.Accept()
		if err != nil {
			if l.ctx.Err() != nil || l.isDraining() {
				return nil
			}
			if errors.Is(err, net.ErrClosed) {
				return fmt.Errorf("accept on %s: %w", ln.Addr(), err)
			}
			// Probably there are no file descriptors left. They become free when connections end.
			pause = min(max(2*pause, minAcceptPause), maxAcceptPause)
			l.logger.Warn("cannot accept a connection, will try again", "address", ln.Addr().String(), "err", err, "pause", pause)
			select {
			case <-time.After(pause):
			case <-l.ctx.Done():
				return nil
			}
			continue
		}
		pause = 0
		limits := l.config.limits()
		limit := l.add(nc, limits, &security)
		if limit != "" && limit != refusing {
			l.logger.Warn("refusing connections", "limit", limit, "peer", nc.RemoteAddr().String(),
				"max.connections", limits.All, "max.connections.per.ip", limits.of(clientAddress(nc.RemoteAddr())))
		}
		refusing = limit
		if !l.pace(limits.PerSecond) {
			return nil
		}
	}
}

func (l *Listener) track(ln net.Listener) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining {
		return false
	}
	l.sockets[ln] = struct{}{}
	return true
}

func (l *Listener) isDraining() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.draining
}

// add serves nc, or closes it and returns the name of the limit that is reached.
func (l *Listener) add(nc net.Conn, limits ConnectionLimits, security *Security) (limit string) {
	ip := clientHost(nc.RemoteAddr())
	wait := l.dispatcher.Connect(strings.TrimPrefix(ip, "/"))
	l.mu.Lock()
	switch {
	case l.draining:
	case len(l.conns) >= limits.All:
		limit = "max.connections"
	case l.perIP[ip] >= limits.of(clientAddress(nc.RemoteAddr())):
		limit = "max.connections.per.ip"
	case security.authenticates():
		limit = l.admitNewcomer(ip)
	}
	if limit == "" && !l.draining {
		l.start(newConn(l, nc, security), wait)
		l.mu.Unlock()
		return ""
	}
	l.mu.Unlock()
	if err := nc.Close(); err != nil {
		l.logger.Debug("cannot close a refused connection", "err", err)
	}
	return limit
}

// start serves c on a goroutine of its own. If wait is positive, the client's address connects too
// often (KIP-612), and c is closed after that time instead. The caller holds l.mu.
func (l *Listener) start(c *conn, wait time.Duration) {
	l.conns[c] = struct{}{}
	l.perIP[c.ip]++
	if c.security.authenticates() {
		l.addNewcomer(c)
	}
	l.wg.Go(func() {
		switch {
		case wait > 0:
			c.holdUp(wait)
		case c.security.Protocol != nil:
			c.serveProtocol()
		default:
			c.serve()
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.forgetNewcomer(c)
		delete(l.conns, c)
		if l.perIP[c.ip]--; l.perIP[c.ip] == 0 {
			delete(l.perIP, c.ip)
		}
	})
}

// Connections returns the number of open connections.
func (l *Listener) Connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns)
}

// Shutdown stops accepting connections and reading requests. It answers the requests that have been
// received, and then closes the connections. Long polls are answered at once, with the records that
// they have. If ctx ends first, Shutdown cuts the connections and returns the context's error. All
// goroutines of the listener have ended when it returns.
func (l *Listener) Shutdown(ctx context.Context) error {
	l.mu.Lock()
	l.draining = true
	for ln := range l.sockets {
		if err := ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			l.logger.Warn("cannot close a listening socket", "err", err)
		}
	}
	for c := range l.conns {
		c.drain()
	}
	l.mu.Unlock()

	done := make(chan struct{})
	go func() {
		l.wg.Wait()
		close(done)
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("shutdown closed connections with unanswered requests: %w", ctx.Err())
		l.mu.Lock()
		for c := range l.conns {
			c.cut()
		}
		l.mu.Unlock()
		<-done
	}
	l.cancel()
	return err
}
