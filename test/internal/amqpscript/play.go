package amqpscript

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

const (
	quietTime    = 200 * time.Millisecond // for a frame that must not come; load cannot fail a test
	recordTime   = 400 * time.Millisecond // the silence that ends a recorded step
	pollInterval = 50 * time.Millisecond
)

// A Broker is the target of situations. It lets guest into the virtual host "/". Situations can be
// played concurrently.
type Broker struct {
	Name      string        // Balsa or RabbitMQ
	Addresses []string      // the connections a, b, c of a situation go to different nodes
	Timeout   time.Duration // for an expected frame
}

// Play returns an error that describes the first step with unexpected answers.
func (b Broker) Play(s *Situation) error {
	p := b.newPlayer(s)
	defer p.close()
	_, steps := s.steps()
	steps = slices.DeleteFunc(steps, func(st step) bool { return !st[0].is(">", b.Name) })
	for i, st := range steps {
		if err := p.run(st[0]); err != nil {
			return err
		}
		want := st.answers(b.Name)
		unexpected := func(a answer) bool { return !slices.Contains(want, p.text(a)) }
		p.receive(b.Timeout, func() bool {
			return len(p.pending) >= len(want) || slices.ContainsFunc(p.pending, unexpected)
		})
		if i == len(steps)-1 || slices.ContainsFunc(p.pending, unexpected) {
			p.wait(quietTime)
		}
		if err := st.compare(b.Name, p.flush()); err != nil {
			return err
		}
	}
	return nil
}

// Record replaces the situation's answers with those of the broker. It cannot know how many frames a
// step causes, so play the result to check it.
func (b Broker) Record(s *Situation) error {
	p := b.newPlayer(s)
	defer p.close()
	lines, steps := s.steps()
	for _, st := range steps {
		if st[0].is(">", b.Name) {
			if err := p.run(st[0]); err != nil {
				return err
			}
			least := len(st.answers(b.Name))
			p.receive(b.Timeout, func() bool { return len(p.pending) >= least })
			for seen := -1; seen < len(p.pending); p.wait(recordTime) {
				seen = len(p.pending)
			}
			st = st.withAnswers(b.Name, p.flush())
		}
		lines = append(lines, st...)
	}
	s.lines = lines
	return nil
}

// A player is one run of a situation. Each connection has a goroutine that reads until close.
type player struct {
	Broker

	firstNode int
	names     names
	conns     map[string]*connection
	answers   chan answer
	done      chan struct{}
	pending   []answer // received in the current step
}

func (b Broker) newPlayer(s *Situation) *player {
	return &player{
		Broker:    b,
		firstNode: int(crc32.ChecksumIEEE([]byte(s.Name)) % uint32(len(b.Addresses))),
		names:     names{"~": "s" + strings.ToLower(rand.Text()[:8]) + "-"},
		conns:     map[string]*connection{},
		answers:   make(chan answer),
		done:      make(chan struct{}),
	}
}

func (p *player) close() {
	close(p.done)
	for _, c := range p.conns {
		c.close()
	}
}

// receive collects answers until there are enough. It returns false after the timeout.
func (p *player) receive(timeout time.Duration, enough func() bool) bool {
	for expired := time.After(timeout); !enough(); {
		select {
		case a := <-p.answers:
			p.pending = append(p.pending, a.conn.handle(a)...)
		case <-expired:
			return false
		}
	}
	return true
}

func (p *player) wait(d time.Duration) { p.receive(d, func() bool { return false }) }

func (p *player) text(a answer) string { return p.names.abbreviate(a.String()) }

// flush returns the answers of a step as lines.
func (p *player) flush() (lines []string) {
	slices.SortStableFunc(p.pending, func(a, b answer) int { return strings.Compare(a.lane(), b.lane()) })
	for _, a := range p.pending {
		lines = append(lines, p.text(a))
	}
	p.pending = nil
	return lines
}

// next removes and returns the next answer for a channel, or for its whole connection.
func (p *player) next(c *connection, channel uint64) (answer, error) {
	matches := func(a answer) bool { return a.conn == c && (a.channel == channel || a.channel == 0) }
	if !p.receive(p.Timeout, func() bool { return slices.ContainsFunc(p.pending, matches) }) {
		return answer{}, fmt.Errorf("no answer on channel %d within %v", channel, p.Timeout)
	}
	i := slices.IndexFunc(p.pending, matches)
	a := p.pending[i]
	p.pending = slices.Delete(p.pending, i, i+1)
	return a, nil
}

func (p *player) expect(c *connection, channel uint64, want string) error {
	a, err := p.next(c, channel)
	if err != nil {
		return fmt.Errorf("wait for %s: %w", want, err)
	}
	if a.words[0] != want {
		return fmt.Errorf("got %s, want %s", p.text(a), want)
	}
	return nil
}

// call sends a method and takes its reply. The transcript shows neither.
func (p *player) call(c *connection, channel uint64, reply string, words ...string) error {
	if err := c.send(channel, words...); err != nil {
		return err
	}
	return p.expect(c, channel, reply)
}
