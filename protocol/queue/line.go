package queue

import (
	"container/list"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// lineKey identifies a line of calls.
type lineKey struct {
	queue, group string
	visibility   time.Duration
	keyLimit     int
	polls        bool // the member waits for messages
}

func (k lineKey) polling() lineKey {
	k.polls = true
	return k
}

// line is a line of calls that one member receives for. Its goroutine, run, ends when nobody needs
// the line.
type line struct {
	pool    *Pool
	key     lineKey
	entered chan struct{} // has a value after a call has entered
	member  pooledMember  // only for run; nil before the first round and after an error

	calls    list.List          // of *waitingCall, the oldest first; guarded by Pool.mu
	endRound context.CancelFunc // ends the current round; guarded by Pool.mu
}

// waitingCall is a call of Pool.Receive that stands in a line.
type waitingCall struct {
	limit     int           // of messages
	overLimit bool          // see ReceiveOptions
	answer    chan received // has room for the only answer

	// Pool.mu guards the fields below.
	line  *line // nil when the call has left
	place *list.Element
	waits bool // it moves on to the line that polls
	asked bool // the current round is for this call, too
}

// received is the answer to a waitingCall.
type received struct {
	from     pooledMember
	messages []Message
	err      error
}

// release releases the messages of an answer that its call cannot take any more.
func (r received) release() {
	if len(r.messages) > 0 {
		r.from.releaseUnseen(r.messages)
	}
}

const (
	// lineIdleTime is how long a member without a poll is kept for the next call.
	lineIdleTime = 5 * time.Second
	// maxRound is the number of messages at which a round asks for no more calls.
	maxRound = 1000
	// maxRoundTime limits the wait of one round. A round usually ends with a message, or when all
	// calls have left.
	maxRoundTime = time.Hour
)

func (l *line) run() {
	for l.await() {
		l.round()
	}
	l.dropMember()
}

// round receives for the calls in the line, and answers them.
func (l *line) round() {
	ctx, limit := l.beginRound()
	if limit == 0 {
		return // the last call has just left
	}
	messages, err := l.receive(ctx, limit)
	if ctx.Err() != nil {
		err = nil // all calls have left; later calls are in the next round
	}
	l.answer(messages, err).release()
	if l.member != nil && l.member.retired() {
		l.dropMember()
	}
}

// await waits until there are calls. It returns false if the line has ended. A line that polls ends
// with its last call, so that no poll takes messages that nobody waits for.
func (l *line) await() bool {
	var idle <-chan time.Time
	for {
		if l.continues(l.key.polls) {
			return true
		}
		if l.key.polls {
			return false
		}
		if idle == nil {
			idle = time.After(lineIdleTime)
		}
		select {
		case <-l.entered:
		case <-idle:
			return l.continues(true)
		}
	}
}

// continues says whether the line has calls. With end it removes a line that has none.
func (l *line) continues(end bool) bool {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	if l.calls.Len() > 0 {
		return true
	}
	if end {
		delete(l.pool.lines, l.key)
	}
	return false
}

// beginRound returns the context of a new round, and how many messages its calls want.
func (l *line) beginRound() (ctx context.Context, limit int) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	for e := l.calls.Front(); e != nil && limit < maxRound; e = e.Next() {
		c := callAt(e)
		c.asked = true
		limit += c.limit
	}
	ctx, l.endRound = context.WithCancel(context.Background())
	return ctx, limit
}

// receive receives messages for a round.
func (l *line) receive(ctx context.Context, limit int) (messages []Message, err error) {
	wait := time.Duration(0)
	if l.key.polls {
		wait = maxRoundTime
	}
	for range 2 {
		if l.member == nil {
			config := MemberConfig{Queue: l.key.queue, Group: l.key.group, Lock: l.key.visibility, Subscriptions: true, KeyLimit: l.key.keyLimit}
			config.overLimit = !l.key.polls
			if l.member, err = l.pool.join(ctx, config); err != nil {
				l.member = nil
				return nil, err
			}
		}
		if messages, err = l.member.Receive(ctx, limit, wait); err == nil || isOverLimit(err) {
			return messages, err
		}
		l.dropMember()
		if _, isGone := errors.AsType[*NotFoundError](err); !isGone && !errors.Is(err, errRetired) {
			return nil, err
		}
		// A new member goes on. If the queue was deleted, it finds out whether it was created again.
	}
	return nil, err
}

func isOverLimit(err error) bool { return errors.Is(err, kerr.PolicyViolation) }

func (l *line) dropMember() {
	if l.member != nil {
		l.member.leave()
		l.member = nil
	}
}

// answer ends a round. It gives the messages to the oldest calls, or the error to all calls. It
// returns the messages that are left. If the line does not poll, the other calls of the round leave
// it, too.
func (l *line) answer(messages []Message, err error) (rest received) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.endRound()
	parts, left := l.divide(messages)
	for e := l.calls.Front(); e != nil; e = l.calls.Front() {
		c := callAt(e)
		none := (err == nil || isOverLimit(err)) && len(parts) == 0
		if none && (l.key.polls || !c.asked) {
			break
		}
		l.remove(c)
		failed := err
		if none && !c.overLimit {
			failed = nil
		}
		if none && c.waits {
			if failed = l.pool.enter(l.key.polling(), c); failed == nil {
				continue
			}
		}
		answer := received{from: l.member, err: failed}
		if len(parts) > 0 {
			answer.messages, parts = parts[0], parts[1:]
		}
		c.answer <- answer
	}
	return received{from: l.member, messages: left}
}

// divide gives messages to the oldest calls: parts has the messages for the first call, for the
// second call, and so on. The caller holds Pool.mu.
func (l *line) divide(messages []Message) (parts [][]Message, left []Message) {
	if l.key.keyLimit > 1 {
		var limits []int
		for e := l.calls.Front(); e != nil && len(limits) < len(messages); e = e.Next() {
			limits = append(limits, callAt(e).limit)
		}
		return divideByKey(messages, limits)
	}
	for e := l.calls.Front(); e != nil && len(messages) > 0; e = e.Next() {
		n := min(callAt(e).limit, len(messages))
		parts, messages = append(parts, messages[:n:n]), messages[n:]
	}
	return parts, messages
}

// remove takes a call out of the line. The caller holds Pool.mu.
func (l *line) remove(c *waitingCall) {
	l.calls.Remove(c.place)
	c.line, c.place = nil, nil
	l.pool.waiting--
}

func callAt(e *list.Element) *waitingCall {
	c, _ := e.Value.(*waitingCall)
	return c
}
