package push

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/stack"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// Config connects a Service to its node. All fields are required.
type Config struct {
	Incarnation [16]byte // of this process
	Peers       *peer.Peers
	// Trusted says that other brokers may name the caller of a session; see gateway.Config.
	Trusted bool
	Image   func() *metadata.Image
	Leader  func(topic metadata.TopicID, partition int32) raft.Leadership
	// Refuses says whether the host of a node refuses connections.
	Refuses func(raft.NodeID) bool
	// Engine returns that of a local replica, and Engines those of all.
	Engine  func(metadata.TopicPartition) (*delivery.Engine, error)
	Engines func() []*delivery.Engine
	Memory  *delivery.Memory
	Guard   Guard
}

// Guard applies the rights and quotas of a caller. It is a *handler.Dispatcher.
type Guard interface {
	AdmitPush(c access.Caller, group, member string, topic metadata.TopicID) (bytes int, wait time.Duration, _ error)
	ChargePush(c access.Caller, group string, from metadata.TopicPartition, acquired []share.Acquisition, bytes int)
}

// Service has the sessions of a node's consumers, and pushes the records of the partitions that the
// node leads. Safe for concurrent use.
type Service struct {
	Config
	process  process
	life     context.Context // ends with Run
	end      context.CancelFunc
	numbers  atomic.Uint64 // of sessions
	decoding chan struct{} // bounds the parcels that are decompressed at once
	needed   chan struct{} // capacity 1: there is a session or a lease
	running  stack.Reuser  // for the work of pushers

	mu       sync.Mutex // guards the fields below
	sessions map[string]*Session
	leaders  map[raft.NodeID]*leaderLink
	pushers  map[target]*pusher
	leases   map[process]*lease

	keepers     int        // see Keep
	unconfirmed []*Session // see confirmAcks
}

// New returns a Service, and lets the other brokers call it.
func New(c Config) *Service {
	s := &Service{
		Config: c, process: processOf(c.Peers.Node(), c.Incarnation),
		decoding: make(chan struct{}, runtime.GOMAXPROCS(0)), needed: make(chan struct{}, 1),
		sessions: map[string]*Session{}, leaders: map[raft.NodeID]*leaderLink{},
		pushers: map[target]*pusher{}, leases: map[process]*lease{},
	}
	s.life, s.end = context.WithCancel(context.Background())
	peer.Handle(c.Peers, creditService, s.serveUpdate)
	peer.Handle(c.Peers, acceptService, s.serveAcceptance)
	peer.Handle(c.Peers, pushService, s.serveParcel)
	peer.Handle(c.Peers, leaseService, s.serveRenewal)
	return s
}

const (
	// tickInterval is how often leases are renewed and checked.
	tickInterval = 250 * time.Millisecond
	// sweepInterval is how often the node visits its partitions.
	sweepInterval = 5 * time.Second
)

// Run keeps the leases until ctx ends. Then all sessions and pushes end.
func (s *Service) Run(ctx context.Context) {
	// Sweeps may wait for a slow disk, which must not delay the renewals.
	var sweeps sync.WaitGroup
	defer sweeps.Wait()
	defer s.end()
	sweeps.Go(func() { timers.Every(ctx, sweepInterval, s.sweep) })
	for {
		if !s.inUse() {
			select {
			case <-s.needed:
			case <-ctx.Done():
			}
		}
		if !timers.Sleep(ctx, tickInterval) {
			return
		}
		s.renewAll()
		if sessions := s.takeUnconfirmed(); len(sessions) > 0 {
			sweeps.Go(func() { confirmAcks(sessions) })
		}
		if ended := s.expireLeases(); len(ended) > 0 {
			sweeps.Go(func() { s.endLeases(ended) })
		}
	}
}

func (s *Service) inUse() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)+len(s.leases)+s.keepers > 0
}

// notify sends a value to a channel of capacity 1, unless it holds one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sweep extends the locks of attached sessions, and releases those of ended leases. It finds the
// locks that this node has inherited from another leader.
func (s *Service) sweep() {
	// A leader that was replaced may still answer, if it hears nothing of that.
	s.detachIf(func(session *Session, at *place) bool {
		return at.node != s.process.node && session.leader().Leader != at.node
	})
	for _, p := range s.allPushers() {
		p.extendLocks()
	}
	s.releaseEnded()
}

func (s *Service) allPushers() []*pusher {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.pushers))
}

// Holder describes a member of a group, if it is attached to a partition of this node.
func (s *Service) Holder(group, member string) (_ Profile, ok bool) {
	if _, leased := processIn(member); !leased {
		return Profile{}, false
	}
	for _, p := range s.allPushers() {
		if p.group != group {
			continue
		}
		p.mu.Lock()
		r := p.find(member)
		p.mu.Unlock()
		if r != nil {
			return r.Profile, true
		}
	}
	return Profile{}, false
}
