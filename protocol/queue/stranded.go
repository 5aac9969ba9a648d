package queue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// A message is stranded if it may be locked for a member although no caller got it. That happens
// when its leader moves during a fetch or a Return. In an ordered queue it holds up its key until
// its lock ends.
//
// A member returns such messages after it is closed. Before that it might receive one of them again
// with the same receipt, and the Return would take the message from its worker. So a Pool replaces
// a member that has stranded messages.
//
// A Pool also replaces its member after a reset of the group's offsets, because new receipts would
// equal earlier ones. The member names the epoch that it knows, so the leader locks nothing for it.

// errRetired means that a member of a Pool must be replaced.
var errRetired = errors.New("the leader or the offsets of the queue have just changed")

// stranded has the stranded messages of a Member.
type stranded struct {
	reset atomic.Bool // a leader has refused one of epochs, or a fetch cannot name them all

	mu       sync.Mutex // guards the fields below
	messages []strandedMessage
	clock    int              // counts the messages that callers got
	handed   map[source]int   // the clock at the latest message of a partition
	epochs   map[source]int64 // tagged.StateEpoch of the first messages of a partition
	closed   bool             // callers get no more messages
}

type strandedMessage struct {
	receipt Receipt
	since   int // the clock before the request that stranded it
}

func (s *stranded) now() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clock
}

func (s *stranded) any() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.messages) > 0
}

// handOut notes that a caller gets a message.
func (s *stranded) handOut(r Receipt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handed == nil {
		s.handed = map[source]int{}
	}
	s.clock++
	s.handed[sourceOf(r)] = s.clock
}

// learnEpoch notes the state epoch of a partition, unless it is known.
func (s *stranded) learnEpoch(from source, tags *kmsg.Tags) {
	epoch, ok := protocol.CountTag(tags, tagged.StateEpoch)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epochs == nil {
		s.epochs = map[source]int64{}
	}
	if _, known := s.epochs[from]; ok && !known {
		s.epochs[from] = epoch
	}
	if len(s.epochs) > maxTagged {
		s.reset.Store(true)
	}
}

func (s *stranded) epoch(from source) (epoch int64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	epoch, known = s.epochs[from]
	return epoch, known
}

// add adds messages, and forgets each message whose partition has delivered to a caller since. If
// the member is closed, add removes and returns the rest.
func (s *stranded) add(since int, receipts []Receipt, closing bool) (due []Receipt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range receipts {
		s.messages = append(s.messages, strandedMessage{r, since})
	}
	s.messages = slices.DeleteFunc(s.messages, func(m strandedMessage) bool { return s.handed[sourceOf(m.receipt)] > m.since })
	if s.closed = s.closed || closing; !s.closed {
		return nil
	}
	for _, m := range s.messages {
		due = append(due, m.receipt)
	}
	s.messages = nil
	return due
}

// strand notes stranded messages.
func (m *Member) strand(since int, receipts []Receipt) {
	if len(receipts) > 0 {
		m.returnStranded(m.stranded.add(since, receipts, false))
	}
}

// retired reports whether the member must be replaced.
func (m *Member) retired() bool {
	return (m.config.pooled || m.config.Replaceable) && (m.stranded.any() || m.stranded.reset.Load())
}

// returnStranded returns messages of a closed member, and waits for that for releaseTime at most. Its
// goroutine goes on until the next leader answers, or the member's timeout ends.
func (m *Member) returnStranded(receipts []Receipt) {
	if len(receipts) == 0 {
		return
	}
	ctx, done := context.WithTimeout(context.WithoutCancel(m.ctx), m.queues.timeout())
	go func() {
		defer done()
		m.Settle(ctx, Return, 0, receipts...)
	}()
	select {
	case <-ctx.Done():
	case <-time.After(releaseTime):
	}
}

// unsent returns the receipts of the messages that a leader may have locked, but did not send.
func (m *Member) unsent(from source, tags *kmsg.Tags) (receipts []Receipt) {
	for _, a := range protocol.UnsentTag(tags) {
		for offset := a.FirstOffset; offset <= a.LastOffset && len(receipts) < chunkSize; offset++ {
			r := m.receipt(Place{from.partition, offset}, int(a.DeliveryCount))
			r.Topic = from.topic
			receipts = append(receipts, r)
		}
	}
	return receipts
}

func receiptsOf(messages []Message) []Receipt {
	receipts := make([]Receipt, len(messages))
	for i, message := range messages {
		receipts[i] = message.Receipt
	}
	return receipts
}
