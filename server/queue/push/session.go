package push

import (
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/flow"
)

// Consumer gets the records of a Session. Its methods are called with SessionConfig.Mutex held, and must
// not block.
type Consumer interface {
	// Demand says how many messages the consumer takes now.
	Demand(*Session) Demand
	// Deliver returns how many of the first messages the consumer has taken. It holds these until it
	// calls Settled or Abandon, or their Ack is committed. After a refusal its Demand must be 0 until it can
	// take more. The answer to a Demand with Once may have no message. The bytes of the messages are valid
	// only during the call.
	Deliver(*Session, []Message) (taken int)
	// Acknowledged reports the progress of acknowledgements that Accept has taken. The list may be empty.
	Acknowledged(*Session, []Ack, Stage)
	// Lost names held messages that may be delivered again.
	Lost(*Session, []Lock)
	// Failed reports an error of the leader. The session keeps trying until it is closed.
	Failed(*Session, error)
}

// Demand is the credit of a consumer.
type Demand struct {
	Messages int
	// Once asks only for the messages that are available now, even if other consumers wait. Otherwise the
	// credit stands.
	Once bool
}

// Lock names one delivery of a record.
type Lock = delivery.Lock

// Message is a record that was acquired for a session.
type Message struct {
	*kgo.Record
	Lock Lock
}

// SessionConfig describes a Session.
type SessionConfig struct {
	Topic     *metadata.Topic
	Partition int32
	Group     string
	Profile
	Kind     flow.Kind // as which its deliveries count
	Consumer Consumer
	// Mutex guards the session. The caller of each of its methods holds it, unless their comment says
	// otherwise.
	Mutex sync.Locker
	// Queues reaches the cluster as Profile.Caller.
	Queues *queue.Queues
}

// Session connects a consumer to the leader of one partition, and follows it through failovers.
type Session struct {
	SessionConfig
	service *Service
	member  string
	place   atomic.Pointer[place] // nil: it is not attached

	// Guarded by Mutex:
	epoch     uint64
	epochAt   raft.NodeID   // the leader that the epoch has begun at
	epochFrom time.Time     // when its attachment left, which renews the lease
	detached  bool          // it must attach again
	attached  chan struct{} // closed when it has; nil: nobody waits for that
	running   bool          // a goroutine calls the leader
	taken     int64         // messages in this epoch
	granted   grant
	asking    bool // a Demand with Once has no answer yet
	held      map[Lock]struct{}
	seen      []Lock
	closing   bool
	closeBy   time.Time // when it ends without the leader's consent; zero: it holds messages
	ended     bool
	acks      acks
	calls     context.Context    // of the present attachment
	interrupt context.CancelFunc // ends calls; nil: there are none
}

// place is where a session is attached.
type place struct {
	node         raft.NodeID
	lease, epoch uint64
}

// Open returns a session, which attaches in the background. The caller holds c.Mutex.
func (s *Service) Open(c SessionConfig) *Session {
	session := &Session{SessionConfig: c, service: s, member: flow.Mark(s.process.member(s.numbers.Add(1)), c.Kind)}
	s.mu.Lock()
	s.needLease()
	s.sessions[session.member] = session
	s.mu.Unlock()
	session.detach()
	return session
}

// Refresh tells the leader that the consumer's Demand may have grown. While the leader has more than half of
// it, the credit waits for the next receipt or acknowledgement.
func (s *Session) Refresh() {
	if s.lacksCredit() {
		s.start()
	}
}

func (s *Session) lacksCredit() bool {
	d, unused := s.demand(), int(s.granted.limit-s.taken)
	return d.Messages > 0 && (d.Once && !s.asking || !d.Once && 2*unused <= d.Messages)
}

func (s *Session) demand() Demand {
	if s.closing {
		return Demand{}
	}
	return s.Consumer.Demand(s)
}

// Close ends the deliveries. The session lasts until its consumer holds no more messages.
func (s *Session) Close() {
	if s.closing {
		return
	}
	s.closing = true
	s.detach()
}

// Attached returns a channel that is closed when the leader knows the session's present state, or the
// session has ended. After Close, the messages that were on their way are then back in the queue.
func (s *Session) Attached() <-chan struct{} {
	if s.attached == nil {
		s.attached = make(chan struct{})
	}
	attached := s.attached
	if s.ended || !s.detached && s.place.Load() != nil {
		s.signalAttached()
	}
	return attached
}

func (s *Session) signalAttached() {
	if s.attached != nil {
		close(s.attached)
		s.attached = nil
	}
}

// Receipt returns the receipt of a held message. It needs no lock.
func (s *Session) Receipt(l Lock) queue.Receipt {
	return queue.Receipt{
		Topic: s.Topic.Name, TopicID: binary.BigEndian.Uint32(s.Topic.ID[:]), Partition: s.Partition,
		Offset: int64(l.Offset), Delivery: l.DeliveryCount, Group: s.Group, Member: s.member,
	}
}

// Settled notes that the acknowledgement of a message is committed.
func (s *Session) Settled(l Lock) {
	if delete(s.held, l); s.closing && len(s.held) == 0 {
		s.detach()
	}
}

// Abandon has the leader release a message whose acknowledgement has failed.
func (s *Session) Abandon(l Lock) {
	delete(s.held, l)
	s.seen = append(s.seen, l)
	s.detach()
}

// Deleted says whether the session's topic was deleted. It needs no lock.
func (s *Session) Deleted() bool { return s.service.Image().TopicByID(s.Topic.ID) == nil }

// detach makes the session attach again.
func (s *Session) detach() {
	if s.detached = true; s.interrupt != nil {
		s.interrupt() // the leader may hang
	}
	s.Recall()
	s.start()
}

func (s *Session) start() {
	if !s.ended && !s.running {
		s.running = true
		go s.run()
	}
}
