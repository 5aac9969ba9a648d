package raft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"balsa/internal/memory"
	"balsa/internal/netio"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

// peer is the outgoing link to one other node. The link is up while all its connections are.
type peer struct {
	host *Host
	node NodeID

	mu      sync.Mutex
	session *session      // nil while down
	changed chan struct{} // closed and replaced when session changes

	incarnation atomic.Uint64 // of the last session; 0: there was none
	refuses     atomic.Bool   // its host has refused the last connection
	refused     moment        // when its data directory was last found to be refused
	duplicates  duplicates

	beats heartbeats
}

// session is the set of connections that a link has from one connect to the next loss.
type session struct {
	host        *Host
	incarnation uint64 // of the peer
	rosters     *directory.Exchange
	conns       [link.Classes]*link.Conn
	done        chan struct{} // closed when any connection broke
	window      link.Window
	// distance is the round trip of heartbeats. They touch no disk, so the shortest is that of the network.
	distance link.ShortestTrip
	// ahead bounds the appends that all groups together have sent ahead. Each counts as link.SmallFrame at
	// least. The limit is for each node, so that one that hangs costs the others nothing.
	ahead *semaphore.Weighted
}

// request sends a request over the connection of a class, after any change of this node's roster.
func (s *session) request(ctx context.Context, class int, typ link.Type, body []byte, records *log.Slice,
) ([]byte, error) {
	if err := s.host.Refusal(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if err := s.rosters.ShareRoster(ctx); err != nil {
		return nil, err
	}
	return s.conns[class].Request(ctx, typ, body, records)
}

// responses returns how many responses have come over the session.
func (s *session) responses() (n uint64) {
	for _, c := range s.conns {
		n += c.ResponseCount()
	}
	return n
}

// Incarnation returns the number of the process with which node last connected; 0 if it never did.
// Each process has another number.
func (h *Host) Incarnation(node NodeID) uint64 {
	if node == h.node {
		return h.endpoint.Incarnation
	}
	if p := h.peer(node); p != nil {
		return p.incarnation.Load()
	}
	return 0
}

const (
	redialFirst = 10 * time.Millisecond
	redialMax   = 500 * time.Millisecond
	dialTimeout = 2 * time.Second
)

func newPeer(h *Host, node NodeID) *peer {
	p := &peer{host: h, node: node, changed: make(chan struct{})}
	p.beats.peer = p
	return p
}

// run keeps the link up until ctx ends.
func (p *peer) run(ctx context.Context) {
	var lastIncarnation uint64
	wait, failed := redialFirst, 0
	reported := false // peerDied was called for lastIncarnation
	for ctx.Err() == nil {
		s, err := p.connect(ctx, failed)
		p.refuses.Store(errors.Is(err, syscall.ECONNREFUSED))
		if err != nil {
			if lastIncarnation != 0 && !reported && p.refuses.Load() {
				// The host is up and nothing listens, so the process is gone.
				reported = true
				p.host.peerDied(p.node, "its host refuses connections")
			}
			timers.Sleep(ctx, wait)
			wait = min(2*wait, redialMax)
			failed++
			continue
		}
		if lastIncarnation != 0 && s.incarnation != lastIncarnation && !reported {
			p.host.peerDied(p.node, "it was restarted")
		}
		lastIncarnation, wait, failed, reported = s.incarnation, redialFirst, 0, false
		p.host.logger.Info("peer connected", "peer", p.node)
		p.serve(ctx, s)
		if ctx.Err() == nil {
			p.host.logger.Warn("peer disconnected", "peer", p.node)
		}
	}
}

// serve makes s the current session, and returns when one of its connections broke.
func (p *peer) serve(ctx context.Context, s *session) {
	var wg sync.WaitGroup
	broken := make(chan struct{}, link.Classes)
	for _, c := range s.conns {
		wg.Go(func() {
			c.ReadResponses()
			broken <- struct{}{}
		})
	}
	for _, c := range s.conns[link.ClassData:] {
		wg.Go(c.Probe)
	}
	p.incarnation.Store(s.incarnation)
	p.publish(s)
	stop := make(chan struct{})
	wg.Go(func() { p.beats.run(s, stop) })
	select {
	case <-ctx.Done():
	case <-broken:
	}
	p.publish(nil)
	close(s.done)
	close(stop)
	for _, c := range s.conns {
		c.Close()
	}
	wg.Wait()
}

func (p *peer) publish(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.session = s
	close(p.changed)
	p.changed = make(chan struct{})
}

// current returns the session, or nil while the link is down.
func (p *peer) current() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.session
}

// await returns the session. If the link is down, it waits for the next one.
func (p *peer) await(ctx context.Context) (*session, error) {
	for {
		p.mu.Lock()
		s, changed := p.session, p.changed
		p.mu.Unlock()
		if s != nil {
			return s, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ErrUnreachable
		}
	}
}

func (p *peer) connect(ctx context.Context, failed int) (*session, error) {
	s := &session{host: p.host, done: make(chan struct{}), rosters: p.host.directory.NewExchange()}
	s.ahead = semaphore.NewWeighted(memory.AppendsAhead.Bytes())
	for class := range s.conns {
		c, answer, err := p.dial(ctx, s.rosters, uint8(class), failed)
		if err == nil && class > 0 && answer.Incarnation != s.incarnation {
			err = errors.New("peer restarted while connecting")
			c.Close()
		}
		if err != nil {
			for _, open := range s.conns[:class] {
				open.Close()
			}
			return nil, err
		}
		s.conns[class], s.incarnation = c, answer.Incarnation
	}
	return s, nil
}

func (p *peer) dial(ctx context.Context, rosters *directory.Exchange, class uint8, failed int,
) (*link.Conn, link.Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	nc, err := p.host.dial(ctx, p.node, failed)
	if err != nil {
		return nil, link.Hello{}, err
	}
	netio.DiscardOnClose(nc) // a request that its caller has given up must not arrive when the network heals
	c, answer, err := p.greet(nc, rosters, class)
	if err != nil {
		p.host.endpoint.Warn(time.Now(), "could not greet a peer", nc.RemoteAddr().String(), err, "peer", p.node)
		return nil, link.Hello{}, errors.Join(err, nc.Close())
	}
	return c, answer, nil
}

func (p *peer) greet(nc net.Conn, rosters *directory.Exchange, class uint8) (*link.Conn, link.Hello, error) {
	if err := nc.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
		return nil, link.Hello{}, err
	}
	c, answer, err := p.host.endpoint.Greet(nc, int32(p.node), class)
	if err != nil {
		return nil, link.Hello{}, err
	}
	if err := p.checkNoCopy(answer.Incarnation); err != nil {
		return nil, link.Hello{}, err
	}
	if err := rosters.GreetRoster(c, answer); err != nil {
		return nil, link.Hello{}, err
	}
	return c, answer, nc.SetDeadline(time.Time{})
}

// request sends a request over the connection of a class. It fails at once if the link is down.
func (p *peer) request(ctx context.Context, class int, typ link.Type, body []byte) ([]byte, error) {
	s := p.current()
	if s == nil {
		return nil, ErrUnreachable
	}
	return s.request(ctx, class, typ, body, nil)
}

func bulkClass(g GroupID) int { return link.ClassBulk + int(g.hash()%(link.Classes-link.ClassBulk)) }

// appendClass returns the class for an append with the given number of record bytes. Small appends
// of all groups share a connection, because then more of them leave with one system call.
func appendClass(g GroupID, records int64) int {
	if records < link.SmallFrame {
		return link.ClassData
	}
	return bulkClass(g)
}
