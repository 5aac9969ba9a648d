package queue

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// Pool is Queues for servers, where many calls of Receive for the same queue run at once. These
// calls share members, so they also share requests: however many calls wait at an empty queue, each
// leader has one waiting request of theirs.
//
// Calls of Receive share a member if queue, group, visibility and KeyLimit are the same. They stand
// in a line, and messages go to the call that has waited longest. A message that no call waits for
// is released at once, and that delivery does not count.
type Pool struct {
	*Queues

	join func(ctx context.Context, config MemberConfig) (pooledMember, error) // see NewPool

	mu      sync.Mutex
	lines   map[lineKey]*line // guarded by mu
	waiting int               // calls in all lines; guarded by mu
}

// The limits of a Pool.
const (
	maxWaitingCalls = 50_000
	// maxLines bounds the members, too. A queue has up to two lines for each visibility timeout.
	maxLines = 20_000
)

// ErrBusy means that too many calls of a Pool wait for messages, or that they wait at too many
// queues.
var ErrBusy = fmt.Errorf("too many calls wait for messages: the limit is %d calls, at %d queues", maxWaitingCalls, maxLines/2)

// pooledMember is a *Member, or a fake in tests.
type pooledMember interface {
	Receive(ctx context.Context, limit int, wait time.Duration) ([]Message, error)
	releaseUnseen(messages []Message)
	retired() bool
	leave()
}

// NewPool returns a Pool that uses queues.
func NewPool(queues *Queues) *Pool {
	return &Pool{Queues: queues, lines: map[lineKey]*line{}, join: func(ctx context.Context, config MemberConfig) (pooledMember, error) {
		if err := queues.Reads(ctx, config.Group, config.Queue); err != nil {
			return nil, err
		}
		config.pooled = true
		return queues.Join(ctx, config)
	}}
}

// Receive does the same as Queues.Receive. It can also return ErrBusy.
//
// A call first joins a line whose member asks the leaders without waiting. If they have no message,
// the call moves on to a line whose member polls. So a call without Wait never waits for a poll,
// and as long as there are messages no poll is needed.
func (p *Pool) Receive(ctx context.Context, queue string, o ReceiveOptions) ([]Message, error) {
	c := &waitingCall{limit: max(o.Max, 1), waits: o.Wait > 0, overLimit: o.OverLimit && o.Wait <= 0, answer: make(chan received, 1)}
	key := lineKey{queue: queue, group: cmp.Or(o.Group, queue), visibility: o.Visibility, keyLimit: max(o.KeyLimit, 1)}
	p.mu.Lock()
	if polling := key.polling(); c.waits && p.lines[polling] != nil {
		key = polling // calls that poll are older, and this one must not overtake them
	}
	err := ErrBusy
	if p.waiting < maxWaitingCalls {
		err = p.enter(key, c)
	}
	p.mu.Unlock()
	if err != nil {
		return nil, err
	}
	var timeout <-chan time.Time
	if c.waits {
		timer := time.NewTimer(o.Wait)
		defer timer.Stop()
		timeout = timer.C
	}
	for {
		select {
		case r := <-c.answer:
			return r.messages, r.err
		case <-timeout:
			if p.expire(c) {
				return nil, nil
			}
		case <-ctx.Done():
			if !p.leave(c) {
				r := <-c.answer // it came at the same moment
				r.release()
			}
			return nil, ctx.Err()
		}
	}
}

// enter puts a call at the end of a line, and starts line.run for a new line. The caller holds mu.
func (p *Pool) enter(key lineKey, c *waitingCall) error {
	l := p.lines[key]
	if l == nil {
		if len(p.lines) >= maxLines {
			return ErrBusy
		}
		l = &line{pool: p, key: key, entered: make(chan struct{}, 1), endRound: func() {}}
		p.lines[key] = l
		go l.run()
	}
	p.waiting++
	c.line, c.place, c.asked = l, l.calls.PushBack(c), false
	select {
	case l.entered <- struct{}{}:
	default:
	}
	return nil
}

// expire removes a call whose wait is over. It returns false if the call gets an answer: it has
// one, or it is the first that the leaders give to this call.
func (p *Pool) expire(c *waitingCall) bool {
	p.mu.Lock()
	if c.line != nil && !c.line.key.polls {
		c.waits = false
		p.mu.Unlock()
		return false
	}
	p.mu.Unlock()
	return p.leave(c)
}

// leave removes a call from its line. It returns false if the call has its answer.
func (p *Pool) leave(c *waitingCall) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := c.line
	if l == nil {
		return false
	}
	l.remove(c)
	if l.key.polls && l.calls.Len() == 0 {
		l.endRound()
	}
	return true
}
