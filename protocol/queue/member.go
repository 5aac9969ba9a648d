package queue

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/queueing"
)

// MemberConfig describes a Member.
type MemberConfig struct {
	Queue string
	Group string        // empty: the one with the queue's name
	ID    string        // member id, to continue as the member of a receipt; empty: a new one
	Lock  time.Duration // the visibility timeout of received messages; 0: as the queue was created
	// Subscriptions makes the group with the queue's name also receive the messages of the queue's
	// subscriptions. They must be acknowledged with Settle, because they are in other topics.
	Subscriptions bool
	// KeyLimit is how many messages of one key an ordered queue delivers together, in order; 0: one. No
	// other member gets messages of the key while this one holds any of them.
	KeyLimit int
	// MaxBytes limits one fetch, unless a single batch is larger; 0: 32 MiB.
	MaxBytes int32
	// Replaceable makes Receive fail with a Temporary error if a leader may have locked messages that it
	// could not send. Leave then releases them, and the caller goes on with a new member. Otherwise
	// such messages wait until their locks end.
	Replaceable bool

	pooled    bool // the member belongs to a Pool, so the group has read the queue already
	overLimit bool // fetches have tagged.WantOverLimit
}

// Member receives and acknowledges messages of one queue for one group.
//
// Receive and Close are for one goroutine. Acknowledge may be called concurrently.
type Member struct {
	queues *Queues
	config MemberConfig
	id     string
	// needsSession says that the brokers take acknowledgements only in a session, as Kafka's do.
	needsSession atomic.Bool
	stranded     stranded
	// unanswered says that an acknowledgement ran out of time. Its leader may hang, and have a successor.
	unanswered atomic.Bool

	// Polls end with this context. running counts their goroutines.
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex          // guards the fields below
	refreshed  time.Time           // when topics, links and leader were last read from the metadata
	topics     map[string][16]byte // ids of the topics that it reads
	links      map[int32]*link     // by node
	leader     map[source]*link
	leaderless error               // names a partition that had no leader then; may be nil
	unread     map[string]struct{} // topics with partitions that the group does not read
	receiving  bool                // Receive or Close is running: polls hand over their messages

	// Only the receiving goroutine uses the fields below.
	answers  chan answer // of polls; has room for maxPolls; nil before the first
	polls    int         // polls whose answer was not taken yet
	buffer   []Message   // received, but not yet returned to the caller
	answered time.Time   // when a broker last answered
	extended time.Time   // when readNewPartitions last asked
}

// maxPolls limits the concurrent polls. In a cluster with more leaders, some are polled later.
const maxPolls = 256

// Join returns a new member. It does not create the queue, nor the group: see Reads.
func (q *Queues) Join(ctx context.Context, config MemberConfig) (*Member, error) {
	config.Group = cmp.Or(config.Group, config.Queue)
	m := &Member{
		queues: q, config: config, id: cmp.Or(config.ID, newID()),
		links: map[int32]*link{}, leader: map[source]*link{}, unread: map[string]struct{}{},
	}
	m.ctx, m.cancel = context.WithCancel(context.WithoutCancel(ctx))
	if err := m.refresh(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

// newID makes an id of 25 characters; brokers take up to 36.
func newID() string {
	var random [12]byte
	_, _ = rand.Read(random[:]) // never fails
	return queueing.DetachedPrefix + base64.RawURLEncoding.EncodeToString(random[:])
}

// Receipt names a message that this member received.
func (m *Member) Receipt(message Message) Receipt {
	if message.Receipt != (Receipt{}) {
		return message.Receipt
	}
	r := m.receipt(Place{message.Partition, message.Offset}, message.Deliveries)
	r.Topic = cmp.Or(message.Topic, r.Topic)
	return r
}

// receipt returns the receipt of a delivery; 0 stands for any.
func (m *Member) receipt(at Place, delivery int) Receipt {
	return Receipt{
		Topic: m.config.Queue, Partition: at.Partition, Offset: at.Offset, Group: m.config.Group, Member: m.id,
		Delivery: int16(min(delivery, math.MaxInt16)),
	}
}

// refresh reads the leaders from the metadata. The session with a broker that still leads a
// partition continues. The error is a *NotFoundError if the topic was deleted, even if there is a new
// one with its name: a group may not read that.
func (m *Member) refresh(ctx context.Context) error {
	topics, err := m.findTopics(ctx)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if id, known := m.topics[m.config.Queue]; known && id != topics[0].id {
		return &NotFoundError{Queue: m.config.Queue}
	}
	m.refreshed, m.topics, m.leaderless = time.Now(), map[string][16]byte{}, nil
	clear(m.leader)
	for _, l := range m.links {
		l.partitions = nil
	}
	for _, t := range topics {
		m.topics[t.name] = t.id
		m.follow(t)
	}
	return nil
}

// follow finds the leaders of a topic's partitions. The caller holds mu.
func (m *Member) follow(t topic) {
	for i := range t.partitions {
		p := &t.partitions[i]
		if p.Leader < 0 {
			m.leaderless = &LeaderError{Topic: t.name, Partition: p.Partition}
			continue
		}
		l := m.links[p.Leader]
		if l == nil {
			l = newLink(p.Leader)
			m.links[p.Leader] = l
		}
		from := source{t.name, p.Partition}
		l.partitions = append(l.partitions, from)
		m.leader[from] = l
	}
}

// CheckLeaders returns a *LeaderError if a partition that the member reads has no leader. Receive
// goes on with the other partitions, so it may return nothing although messages wait.
func (m *Member) CheckLeaders(ctx context.Context) error {
	leaderless := func() error {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.leaderless
	}
	if leaderless() != nil {
		_ = m.refresh(ctx) // the election may be over; after an error the old result stands
	}
	return leaderless()
}

// refreshInterval is how often a member that keeps receiving looks for partitions that were added
// to the topic.
const refreshInterval = 5 * time.Second

// refreshOld calls refresh if the last call was refreshInterval ago. It fails only if the topic
// does not exist. If no broker answers, the next request to a leader reports it.
func (m *Member) refreshOld(ctx context.Context) error {
	m.mu.Lock()
	old := time.Since(m.refreshed) >= refreshInterval
	m.mu.Unlock()
	m.readNewPartitions(ctx)
	if !old {
		return nil
	}
	return m.checkTopic(ctx)
}

// checkTopic calls refresh, and fails only if the topic does not exist.
func (m *Member) checkTopic(ctx context.Context) error {
	err := m.refresh(ctx)
	if _, isGone := errors.AsType[*NotFoundError](err); isGone {
		return err
	}
	return nil
}

// leaders returns the links whose broker leads a partition, in the order in which they are asked.
func (m *Member) leaders() []*link {
	m.mu.Lock()
	defer m.mu.Unlock()
	var links []*link
	for _, l := range m.links {
		if len(l.partitions) > 0 {
			links = append(links, l)
		}
	}
	if len(links) == 0 {
		return nil
	}
	slices.SortFunc(links, func(a, b *link) int { return int(a.node - b.node) })
	near := slices.IndexFunc(links, func(l *link) bool { return l.node == m.queues.near })
	first := m.queues.rotations.first(rotationKey{m.config.Queue, m.config.Group}, len(links), near, time.Now())
	return slices.Concat(links[first:], links[:first])
}

// retryPause is how long a member waits before it asks again after an error.
const retryPause = 100 * time.Millisecond

// recover waits and reads the leaders anew, so that the caller can try again after err. It returns
// an error if another attempt is useless, or if the attempts have failed for the member's timeout.
// since is when they began to fail.
func (m *Member) recover(ctx context.Context, err error, since time.Time) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !Temporary(err) || time.Since(since) > m.queues.timeout():
		return err
	}
	if !timers.Sleep(ctx, retryPause) {
		return ctx.Err()
	}
	if err := m.refresh(ctx); err != nil {
		if _, isGone := errors.AsType[*NotFoundError](err); isGone || !Temporary(err) {
			return err
		}
	}
	return nil
}
