package network

import (
	"bytes"
	"io"
	"math"
	"net"
	"os"
	"sync"
	"time"
)

const (
	packetSize = 16 << 10
	window     = 256 << 10 // bytes that are written and not read, at most
	never      = time.Duration(math.MaxInt64)
)

// pipe is one direction of a connection. It has one reader and one writer at a time. All its times
// are those of Network.now.
type pipe struct {
	network *Network
	link    *link

	mu             sync.Mutex // guards the fields below
	reader, writer side
	packets        []packet
	unread         int
	failure        error // set: nothing arrives any more
	failsAt        time.Duration
}

// packet has bytes, or ends the stream if it has none.
type packet struct {
	data    []byte
	arrives time.Duration
}

// side is the reader or the writer of a pipe.
type side struct {
	deadline time.Duration
	closed   bool
	changed  chan struct{}
	timer    *time.Timer
}

func newPipe(n *Network, l *link) *pipe {
	newSide := func() side { return side{deadline: never, changed: make(chan struct{}, 1)} }
	return &pipe{network: n, link: l, reader: newSide(), writer: newSide(), failsAt: never}
}

func (s *side) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (p *pipe) wake() {
	p.reader.wake()
	p.writer.wake()
}

// await releases p.mu until something changes for s, at the latest until a time.
func (p *pipe) await(s *side, now, until time.Duration) {
	until = min(until, s.deadline, p.failsAt)
	p.mu.Unlock()
	defer p.mu.Lock()
	if until == never {
		<-s.changed
		return
	}
	if s.timer == nil {
		s.timer = time.NewTimer(until - now)
	} else {
		s.timer.Reset(until - now)
	}
	select {
	case <-s.changed:
		s.timer.Stop()
	case <-s.timer.C:
	}
}

// blocked returns the error that s gets now, if any.
func (p *pipe) blocked(s *side, now time.Duration) error {
	switch {
	case s.closed:
		return net.ErrClosed
	case now >= s.deadline:
		return os.ErrDeadlineExceeded
	case now >= p.failsAt:
		return p.failure
	}
	return nil
}

// nextArrival returns when the reader can have the first packet.
func (p *pipe) nextArrival() time.Duration {
	if len(p.packets) == 0 || p.failure != nil || p.link.cuts.Load() > 0 {
		return never
	}
	return p.packets[0].arrives
}

func (p *pipe) read(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		now := p.network.now()
		if err := p.blocked(&p.reader, now); err != nil || len(b) == 0 {
			return 0, err
		}
		for n < len(b) && p.nextArrival() <= now && p.packets[0].data != nil {
			first := &p.packets[0]
			copied := copy(b[n:], first.data)
			n += copied
			if first.data = first.data[copied:]; len(first.data) == 0 {
				p.packets = p.packets[1:]
			}
		}
		if n > 0 {
			p.unread -= n
			p.writer.wake()
			return n, nil
		}
		if p.nextArrival() <= now {
			return 0, io.EOF
		}
		p.await(&p.reader, now, p.nextArrival())
	}
}

func (p *pipe) write(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n < len(b) {
		now := p.network.now()
		if err := p.blocked(&p.writer, now); err != nil {
			return n, err
		}
		switch {
		case p.reader.closed && p.failure == nil && p.link.cuts.Load() == 0:
			// The other machine answers with a reset, so a later write fails.
			p.failure, p.failsAt = errPipe, now+2*p.network.travel(p.link)
		case p.unread >= window:
			p.await(&p.writer, now, now+time.Second)
		default:
			data := bytes.Clone(b[n:min(len(b), n+packetSize)])
			p.send(data, now)
			n += len(data)
		}
	}
	return n, nil
}

func (p *pipe) send(data []byte, now time.Duration) {
	p.packets = append(p.packets, packet{data, now + p.network.travel(p.link)})
	p.unread += len(data)
	if len(p.packets) == 1 {
		p.reader.wake()
	}
}

// discardIfCut loses the packets that wait for a cut link to heal.
func (p *pipe) discardIfCut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link.cuts.Load() > 0 {
		p.packets, p.unread = nil, 0
	}
}

func (p *pipe) closeWrite() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writer.closed = true
	p.send(nil, p.network.now())
	p.writer.wake()
}

func (p *pipe) closeRead() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reader.closed = true
	p.wake()
}

// fail loses the packets on their way, and all later ones. After a while both sides get err.
func (p *pipe) fail(err error, after time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := p.network.now() + after; at < p.failsAt {
		p.failure, p.failsAt = err, at
	}
	p.wake()
}

func (p *pipe) setDeadline(s *side, t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := s.deadline
	s.deadline = never
	if !t.IsZero() {
		s.deadline = p.network.now() + min(time.Until(t), never/2)
	}
	if s.deadline < before {
		s.wake()
	}
}
