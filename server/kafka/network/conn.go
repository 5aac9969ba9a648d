package network

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/server/kafka/handler"
)

// conn is one client connection.
//
// The reading goroutine decodes requests and starts them in the order of arrival, so a producer's
// batches keep their order in the log. The writing goroutine finishes the requests and answers them
// in the same order. The queue between the two is bounded: a client that does not read its answers
// is soon not read from.
type conn struct {
	listener *Listener
	security *Security
	socket   net.Conn
	tls      *tls.Conn  // nil: plaintext
	below    *tlsSocket // likewise
	nc       net.Conn   // tls or socket
	newcomer newcomer
	late     atomic.Bool // the client did not authenticate in time
	peer     string
	ip       string // counts towards max.connections.per.ip
	session  *handler.Session
	opened   atomic.Pointer[handler.Session] // session, for other goroutines
	frames   *protocol.FrameReader
	reading  *reservation // memory of the frame that is being read, whose length is size
	size     int
	pending  chan inFlight  // nil while there is no writing goroutine
	writing  sync.WaitGroup // for the writing goroutine
	mute     mute
	backlog  backlog
	// encrypted says that the first bytes were those of TLS, which this listener does not speak.
	encrypted bool
	http      []byte // the first bytes, if they were those of HTTP

	// ctx ends all work. waiting ends earlier, when the peer has closed or the connection drains:
	// then long polls and waits for memory end, but received requests are still answered.
	ctx     context.Context
	cancel  context.CancelFunc
	waiting context.Context
	leave   context.CancelFunc

	inFlightRequests atomic.Int64
	inFlightBytes    atomic.Int64
	freed            chan struct{} // capacity 1: signals that inFlightBytes went down, or that a time slice is over
	bytesIn          atomic.Int64
	slow             atomic.Bool // see closeSlow

	// Used by the writing goroutine only:
	out     []byte    // encoded responses that were not written yet
	writeBy time.Time // deadline for the whole answer; zero: each writeChunk has its own
}

// inFlight is a request on its way from the reading to the writing goroutine.
type inFlight struct {
	request     *handler.Pending
	bytes       int64
	reservation *reservation // in Listener.budget
}

func newConn(l *Listener, nc net.Conn, security *Security) *conn {
	c := &conn{
		listener: l, security: security, socket: nc, nc: nc, peer: nc.RemoteAddr().String(), ip: clientHost(nc.RemoteAddr()),
		freed: make(chan struct{}, 1),
	}
	if security.TLS != nil {
		c.below = &tlsSocket{Conn: nc, of: c}
		c.tls = tls.Server(c.below, security.TLS)
		c.nc = c.tls
	}
	c.ctx, c.cancel = context.WithCancel(l.ctx)
	c.waiting, c.leave = context.WithCancel(c.ctx)
	return c
}

// begin opens the session. The memory for requests is allocated here, so a connection takes none
// before its TLS handshake is done.
func (c *conn) begin(client handler.Connection) {
	c.session = c.listener.dispatcher.Open(client)
	c.opened.Store(c.session)
	c.frames = protocol.NewFrameReader(c, &c.listener.buffers, c.listener.config.MaxRequestBytes)
	c.frames.Claim = c.reserve
}

// clientHost returns an address as Kafka shows it: a slash and the IP.
func clientHost(a net.Addr) string {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return "/" + tcp.IP.String()
	}
	return "/" + a.String()
}

// clientAddress returns the IP of an address in the form that configs use, or the zero value if the
// address has no IP.
func clientAddress(a net.Addr) netip.Addr {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// serve runs the connection until it is closed.
func (c *conn) serve() {
	defer c.cancel()
	if err := c.open(); err != nil {
		c.logRefused(err)
		c.close()
		return
	}
	err := c.readLoop()
	c.endSlice()
	if c.slow.Load() {
		err = errSlow
	}
	c.leave()
	c.stopWriting()
	c.session.Close()
	if !c.answerHTTP() {
		c.logEnd(err)
	}
	c.resetIfIsolated(err)
	c.close()
}

// resetIfIsolated ends the connection with a TCP reset if the client must go to another broker.
// After an orderly close kafkajs connects to the same address again, and franz-go suspects TLS.
func (c *conn) resetIfIsolated(reason error) {
	if tcp, ok := c.socket.(*net.TCPConn); ok && errors.Is(reason, kafkaerr.ErrIsolated) && tcp.SetLinger(0) == nil {
		c.cut()
	}
}

// startWriting starts the writing goroutine unless there is one.
func (c *conn) startWriting() {
	if c.pending == nil {
		c.pending = make(chan inFlight, c.listener.config.MaxInFlightRequests)
		c.writing.Go(c.writeLoop)
	}
}

// stopWriting ends the writing goroutine when it has answered all requests.
func (c *conn) stopWriting() {
	if c.pending != nil {
		close(c.pending)
		c.writing.Wait()
		c.pending, c.out = nil, nil
	}
}

func (c *conn) close() {
	if err := c.nc.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		c.listener.logger.Debug("cannot close a connection", "peer", c.peer, "err", err)
	}
}

// readLoop reads and starts requests until the peer closes, breaks the protocol, or the connection
// drains.
func (c *conn) readLoop() error {
	for {
		size, err := c.await()
		if err != nil {
			return err
		}
		if err := c.unmuted(); err != nil {
			return err
		}
		c.takeSlice(size)
		if err := c.admit(int64(size)); err != nil {
			return err
		}
		if err := c.next(size); err != nil {
			return err
		}
		if err := c.session.Ended(); err != nil {
			return err
		}
		c.greetAuthenticated()
	}
}

// next reads and starts an admitted request of size bytes, and queues it for the writing goroutine.
func (c *conn) next(size int) error {
	if !c.frames.Buffered(size) {
		if err := c.readWithin(frameTime(size)); err != nil {
			return err
		}
	}
	held := &reservation{watch: watch{holder: c}}
	c.reading, c.size = held, size
	p, err := c.start()
	if err == nil {
		if held.bytes > freeRequest {
			c.listener.budget.arrivedWhole(held, p.Produces())
		}
		c.startWriting()
		c.countInSlice(p.Produces())
		select {
		case c.pending <- inFlight{request: p, bytes: int64(size), reservation: held}:
			return nil
		case <-c.ctx.Done():
			err = c.ctx.Err()
		}
	}
	c.listener.release(held) // the request does not reach the writing goroutine
	return err
}

func (c *conn) start() (*handler.Pending, error) {
	frame, err := c.frames.Next()
	if err != nil {
		return nil, err
	}
	if err := c.reserveDecoded(frame); err != nil {
		return nil, err
	}
	if !frame.HasRecords() && len(frame.Bytes()) > largeDecode {
		c.listener.decoding.Lock()
		defer c.listener.decoding.Unlock()
	}
	p, err := c.session.Start(c.waiting, frame)
	if err == nil {
		c.logOld(p)
	}
	return p, err
}

// reserve reserves n more bytes of the node's budget for the request that is being read. It may
// block.
func (c *conn) reserve(n int) error {
	if c.inFlightRequests.Load() == 1 && c.reading.bytes+int64(n) <= freeRequest {
		c.listener.budget.take(c.reading, int64(n))
		return nil
	}
	waited, err := c.listener.budget.acquire(c.waiting, c.reading, int64(n))
	if err != nil || !waited {
		return err
	}
	return c.readWithin(frameTime(c.size)) // the wait does not count against the client
}

// releaseAfter is the time of silence after which a connection releases its buffers and its writing
// goroutine. Many clients hold connections that they rarely use.
const releaseAfter = 10 * time.Second

// await waits for the next request. The peer may be silent for IdleTimeout, or for as long as
// requests of its own are unanswered.
func (c *conn) await() (size int, err error) {
	c.frames.Expect(c.session.Expects(c.listener.config.MaxRequestBytes))
	idle := c.listener.config.IdleTimeout
	timeout, released := min(idle, releaseAfter), false
	for {
		if err := c.readWithin(timeout); err != nil {
			return 0, err
		}
		size, err = c.frames.Await()
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded) || released:
			return size, err
		case c.inFlightRequests.Load() == 0:
			c.stopWriting()
			c.frames.Rest()
			timeout, released = idle-timeout, true
		}
	}
}

// readWithin sets the deadline of reads. It returns an error if the connection drains, because
// drain has set a deadline that must stay.
func (c *conn) readWithin(d time.Duration) error {
	if err := c.nc.SetReadDeadline(time.Now().Add(d)); err != nil {
		return err
	}
	return c.waiting.Err()
}

const (
	// A frame of n bytes must arrive within frameGrace + n/frameRate. That is enough for slow
	// links, but ends a peer that sends a byte a second and holds a connection and memory
	// meanwhile. Clients give up on a request after 30 s (request.timeout.ms) themselves.
	frameGrace = 30 * time.Second
	frameRate  = 1 << 20 // bytes per second
)

// largeDecode is the size from which on requests without records are decoded one at a time. Many at
// once would leave no processor time for other clients.
const largeDecode = 64 << 10

// heavyTime is how long a client may take to receive the answer to a heavy request, because other
// heavy requests wait for it.
const heavyTime = time.Minute

func frameTime(size int) time.Duration {
	return frameGrace + time.Duration(size/frameRate)*time.Second
}

// admit waits until the connection may have another request of size bytes in flight.
func (c *conn) admit(size int64) error {
	limit := c.listener.config.MaxInFlightBytes
	for {
		held := c.inFlightBytes.Load()
		if held == 0 || held+size <= limit {
			c.inFlightBytes.Add(size)
			c.inFlightRequests.Add(1)
			return nil
		}
		select {
		case <-c.freed:
		case <-c.waiting.Done():
			return c.waiting.Err()
		}
	}
}

// done undoes admit.
func (c *conn) done(size int64) {
	c.inFlightRequests.Add(-1)
	c.inFlightBytes.Add(-size)
	c.signalFreed()
}

func (c *conn) signalFreed() {
	select {
	case c.freed <- struct{}{}:
	default:
	}
}

// drain stops reading and ends long polls. Requests that have been received are still answered.
func (c *conn) drain() {
	c.leave()
	if err := c.nc.SetReadDeadline(time.Unix(1, 0)); err != nil {
		c.listener.logger.Debug("cannot stop reading from a connection", "peer", c.peer, "err", err)
	}
}

// cut closes the connection at once.
func (c *conn) cut() {
	c.cancel()
	if err := c.socket.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		c.listener.logger.Debug("cannot close a connection", "peer", c.peer, "err", err)
	}
}
