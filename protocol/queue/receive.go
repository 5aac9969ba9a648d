package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/stack"
	"balsa/internal/timers"
)

// Message is a record that a member holds.
type Message struct {
	*kgo.Record
	Deliveries  int       // this one included
	LockedUntil time.Time // by the clock of this process
	// FirstReceived is when the message was delivered for the first time, in whole seconds. It is zero
	// in the first delivery, and if the broker does not know it.
	FirstReceived time.Time
	Receipt       Receipt

	maxPriority uint8 // tagged.MaxPriority
}

// answer is the result of a poll.
type answer struct {
	link     *link
	messages []Message
	err      error
}

// pollTime limits the wait of one poll, so that the member notices when a partition has a new
// leader.
const pollTime = 5 * time.Second

// Receive returns up to limit messages as soon as there is one, or none when wait is over. The
// most urgent messages come first.
//
// First it fetches from one leader after another without waiting, so that it acquires no more than
// limit. If there is no message it polls all leaders at once. Then two may answer together, or one
// after Receive has returned. Messages beyond limit, and late ones, are released at once, so that
// other members get them.
func (m *Member) Receive(ctx context.Context, limit int, wait time.Duration) ([]Message, error) {
	if limit < 1 {
		return nil, nil // the leaders would answer each poll at once
	}
	m.setReceiving(true)
	defer m.stopReceiving()
	begun := time.Now()
	deadline := begun.Add(wait)
	m.answered = begun
	fetchFirst := true // before polling
	for !m.retired() {
		if err := m.refreshOld(ctx); err != nil {
			return nil, err
		}
		err := m.attempt(ctx, limit, fetchFirst, deadline)
		if messages := m.takeBuffered(limit); len(messages) > 0 {
			return m.urgentFirst(messages), nil
		}
		if fetchFirst = err != nil; fetchFirst {
			if err := m.recover(ctx, m.subscribeAfter(ctx, err), m.answered); err != nil {
				return nil, err
			}
		}
		if !time.Now().Before(deadline) && (err == nil || m.answered.After(begun)) && !m.retired() {
			return nil, nil
		}
	}
	return nil, errRetired
}

// subscribeAfter subscribes the group if err says that it does not read some partition yet: the
// topic is new to the group, or partitions were added. Kafka calls such a partition unknown. After
// that it returns an error that is worth another attempt. It returns every other err unchanged.
func (m *Member) subscribeAfter(ctx context.Context, err error) error {
	if !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return err
	}
	if m.config.pooled {
		if err := m.awaitDeletion(ctx); err != nil {
			return err
		}
	}
	if err := m.queues.Subscribe(ctx, m.config.Group, m.config.Queue); err != nil {
		return err
	}
	return kerr.CoordinatorLoadInProgress
}

// deletionTime is longer than the deletion of a queue usually takes.
const deletionTime = 5 * time.Second

// awaitDeletion returns an error as soon as the topic does not exist, and nil after deletionTime. A
// queue that is being deleted loses its groups before its topic. To subscribe one of them at that
// moment would bring the group back and make the deletion fail.
func (m *Member) awaitDeletion(ctx context.Context) error {
	for begun := time.Now(); time.Since(begun) < deletionTime; {
		if err := m.checkTopic(ctx); err != nil {
			return err
		}
		if !timers.Sleep(ctx, retryPause) {
			return ctx.Err()
		}
	}
	return nil
}

// attempt asks the leaders once, and puts the messages into the buffer. With fetchFirst it fetches
// without waiting before it polls, except before a long wait at a single leader.
func (m *Member) attempt(ctx context.Context, limit int, fetchFirst bool, deadline time.Time) error {
	m.takeAnswers()
	if len(m.buffer) > 0 {
		return nil
	}
	links := m.leaders()
	if pollSuffices := len(links) == 1 && time.Until(deadline) > pollTime; fetchFirst && !pollSuffices {
		if err := m.fetchNow(ctx, links, limit); err != nil || len(m.buffer) > 0 {
			return err
		}
	}
	if len(links) == 0 && !m.retired() {
		return fmt.Errorf("no partition of %s has a leader", m.config.Queue)
	}
	if !time.Now().Before(deadline) || m.retired() {
		return nil
	}
	m.startPolls(links, limit, deadline)
	return m.awaitAnswer(ctx, deadline)
}

// fetchNow fetches from one leader after another, without waiting, until the buffer has limit
// messages. After an error it goes on with the next leader, and returns the first error at the end.
func (m *Member) fetchNow(ctx context.Context, links []*link, limit int) (failed error) {
	for _, l := range links {
		if l.polling {
			continue
		}
		messages, err := m.fetch(ctx, l, limit-len(m.buffer), 0)
		if err == nil {
			m.answered = time.Now()
		} else if failed == nil {
			failed = err
		}
		if m.buffer = append(m.buffer, messages...); len(m.buffer) >= limit {
			return nil
		}
	}
	return failed
}

// startPolls starts a poll at every leader that has none. Each poll asks for an equal part of
// limit.
func (m *Member) startPolls(links []*link, limit int, deadline time.Time) {
	part, now := (limit+len(links)-1)/len(links), time.Now()
	wait := min(max(deadline.Sub(now), 0), pollTime)
	if m.answers == nil {
		m.answers = make(chan answer, maxPolls)
	}
	for _, l := range links {
		if l.polling || m.polls >= maxPolls {
			continue
		}
		l.polling, l.pollEnd = true, now.Add(wait)
		m.polls++
		m.running.Go(func() {
			stack.Grow()
			messages, err := m.fetch(m.ctx, l, part, wait)
			m.deliver(answer{l, messages, err})
		})
	}
}

// deliver hands the answer of a poll to the receiving goroutine. If that receives no more, the
// messages are released first.
func (m *Member) deliver(a answer) {
	m.mu.Lock()
	receiving := m.receiving
	if receiving {
		m.answers <- a // has room for every poll
	}
	m.mu.Unlock()
	if !receiving {
		m.releaseUnseen(a.messages)
		a.messages = nil
		m.answers <- a
	}
}

func (m *Member) setReceiving(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.receiving = on
}

// stopReceiving releases the messages that are left in the buffer. Later answers release theirs
// themselves.
func (m *Member) stopReceiving() {
	m.setReceiving(false)
	m.takeAnswers()
	m.releaseUnseen(m.buffer)
	m.buffer = nil
}

// releaseTime limits releaseUnseen. A message that it could not release is stranded.
const releaseTime = time.Second

// releaseUnseen makes messages available again that the caller of this package never got. The
// broker does not count this delivery.
func (m *Member) releaseUnseen(messages []Message) {
	if len(messages) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.ctx), releaseTime)
	defer cancel()
	since := m.stranded.now()
	failed := m.Settle(ctx, Return, 0, receiptsOf(messages)...)
	maps.DeleteFunc(failed, func(_ Receipt, err error) bool { return !Temporary(err) })
	m.strand(since, slices.Collect(maps.Keys(failed)))
}

// awaitAnswer returns when a poll brings messages or an error. Before the deadline it also returns
// when a poll ends without them, so that its leader is polled again. After the deadline it waits
// only for the polls that end by then: those of an earlier call may last longer.
func (m *Member) awaitAnswer(ctx context.Context, deadline time.Time) error {
	over := time.NewTimer(time.Until(deadline))
	defer over.Stop()
	for m.polls > 0 && (time.Now().Before(deadline) || m.hasPollUntil(deadline)) {
		select {
		case a := <-m.answers:
			if err := m.take(a); err != nil || len(m.buffer) > 0 || m.retired() || time.Now().Before(deadline) {
				m.takeAnswers()
				return err
			}
		case <-over.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// hasPollUntil says whether a poll is under way whose wait is over by the deadline.
func (m *Member) hasPollUntil(deadline time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links {
		if l.polling && !l.pollEnd.After(deadline) {
			return true
		}
	}
	return false
}

// take puts the messages of an answer into the buffer, and returns the answer's error.
func (m *Member) take(a answer) error {
	a.link.polling = false
	m.polls--
	m.buffer = append(m.buffer, a.messages...)
	if a.err == nil {
		m.answered = time.Now()
	}
	return a.err
}

// takeAnswers takes the answers that are there, without waiting. It drops their errors, because the
// next request to the same leader fails as well if the cause persists.
func (m *Member) takeAnswers() {
	for {
		select {
		case a := <-m.answers:
			_ = m.take(a)
		default:
			return
		}
	}
}

// takeBuffered removes up to limit messages from the buffer and returns them. It drops messages
// whose lock may have ended, because another member may have them by now.
func (m *Member) takeBuffered(limit int) []Message {
	messages := slices.Grow([]Message(nil), max(min(limit, len(m.buffer)), 0))
	now := time.Now()
	for len(m.buffer) > 0 && len(messages) < limit {
		if message := m.buffer[0]; message.LockedUntil.After(now) {
			messages = append(messages, message)
			m.stranded.handOut(message.Receipt)
		}
		m.buffer = m.buffer[1:]
	}
	return messages
}

// closingTime is how long Close waits for polls: several leaders may answer at the same moment, but
// Receive returns after the first answer.
const closingTime = 25 * time.Millisecond

// Close ends the polls. It returns up to limit messages that came since Receive returned, and
// releases the others. Then the caller closes the client: with the connections the brokers drop the
// fetches that still wait there.
func (m *Member) Close(limit int) []Message {
	m.setReceiving(true)
	for timer := time.After(closingTime); m.polls > 0; {
		select {
		case a := <-m.answers:
			_ = m.take(a)
			continue
		case <-timer:
		}
		break
	}
	m.cancel()
	m.running.Wait()
	m.takeAnswers()
	messages := m.takeBuffered(limit)
	m.stopReceiving()
	m.returnStranded(m.stranded.add(0, nil, true))
	return messages
}

// leave ends the polls and the sessions of a member whose client stays connected.
func (m *Member) leave() {
	m.Close(0)
	m.endSessions()
}

// endSessions ends the member's sessions at the brokers, which keeps its messages locked. A client
// that stays connected would leave them behind, with the fetches that still wait there.
func (m *Member) endSessions() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.ctx), releaseTime)
	defer cancel()
	m.mu.Lock()
	links := slices.Collect(maps.Values(m.links))
	m.mu.Unlock()
	var ending sync.WaitGroup
	for _, l := range links {
		ending.Go(func() {
			if l.lock(ctx) != nil {
				return
			}
			defer l.unlock()
			if !l.opened {
				return
			}
			req := kmsg.NewPtrShareAcknowledgeRequest()
			req.GroupID, req.MemberID, req.ShareSessionEpoch = &m.config.Group, &m.id, finalEpoch
			_, _ = m.queues.broker(l.node).Request(ctx, req) // the broker forgets unused sessions by itself
		})
	}
	ending.Wait()
}

// finalEpoch is the session epoch that ends a session.
const finalEpoch = -1
