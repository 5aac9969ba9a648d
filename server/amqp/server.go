package amqp

import (
	"context"
	"crypto/x509"
	"log/slog"
	"maps"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/distinct"
	"balsa/internal/netio"
	"balsa/internal/throttle"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/access/ownership"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/push"
	"balsa/server/stats/queuestate"
)

// Config connects a Server to its node. All fields are required, unless their comment allows nil.
type Config struct {
	Process   routing.Process
	Version   func() string
	Machine   *metadata.Machine
	Resolver  *metadata.Resolver
	Contact   Contact
	Alive     func(raft.NodeID) bool
	HasLeader func(raft.GroupID) bool
	Peers     *peer.Peers
	Shares    coordinator.ShareStates
	States    *queuestate.Service
	Push      *push.Service
	// Control sends the broker's own requests to the controller.
	Control routing.Send
	// Client returns the client that acts for a caller. Connections share batches if they get the
	// same pointer.
	Client func(access.Caller) *Client
	// Open says whether a client that has connected to the address local gets in under any name, although
	// there is a Password. May be nil.
	Open func(local net.Addr) bool
	// Password checks a password. nil: everybody gets in, under any name.
	Password func(ctx context.Context, from access.Caller, user, password string) (Login, error)
	// Certificate returns the user of a verified certificate. nil: certificates name nobody.
	Certificate func(*x509.Certificate) (acl.Principal, error)
	// Rights returns nil, and Owners and Audit are nil, unless ACLs are enforced.
	Rights func(access.Caller) *access.Rights
	Owners *ownership.Registry
	Audit  *access.Audit
	Bounds *bounds.Guard
	Logger *slog.Logger
}

// Contact tells whether the node is in contact with its cluster. It is a *leadership.Contact.
type Contact interface {
	Isolated() bool
	Confirm(context.Context) error
	Recent(context.Context) error
}

// Client reaches the cluster with the rights and quotas of one caller.
type Client struct {
	Send   routing.Send
	Queues *queue.Queues
	Routed *queue.Queues // with access.Caller.Routed
}

// Login is a user whose password is right.
type Login struct {
	User  acl.Principal
	Lasts context.Context // ends when the user is deleted
}

// Server serves the connections of one node. Safe for concurrent use.
type Server struct {
	Config

	life     context.Context // ends all requests to the cluster
	end      context.CancelFunc
	stopping context.Context // ends when Shutdown begins
	stop     context.CancelFunc
	serving  sync.WaitGroup
	numbers  atomic.Uint64 // of connections and consumers
	counts   counters
	traffic  traffic
	expiry   expiry
	notices  throttle.LogLines[string]

	// Messages of publishers and for consumers have a limit each. Otherwise publishers who wait for
	// a full disk could keep the consumers from draining it.
	inbound, outbound, channels *bounds.Ledger
	inflating                   chan struct{} // a semaphore: see streamReader.pass

	outboxes    batcher[outboxKey, outgoing]
	listings    batcher[outboxKey, listing]
	settlements batcher[*channel, settlement]
	operations  batcher[*Client, operation]  // nil: those of the broker
	replies     batcher[string, *publishing] // by address

	mu         sync.Mutex // guards the fields below
	starved    []*consumer
	evicted    time.Time // when evictStalled last looked
	conns      map[uint64]*conn
	consumers  map[uint64]*conn
	left       distinct.Set[string] // see takeLeft
	requesters map[string]*channel  // by their address for direct replies
}

// New returns a Server. Every node runs one, even without a listener, because the controller
// cleans up after dead nodes.
func New(c Config) *Server {
	s := &Server{
		Config:   c,
		inbound:  c.Bounds.Ledger(bounds.AMQPMessages),
		outbound: c.Bounds.Ledger(bounds.AMQPMessages),
		channels: c.Bounds.Ledger(bounds.AMQPChannels),
		conns:    map[uint64]*conn{}, consumers: map[uint64]*conn{},
		left: distinct.Set[string]{}, requesters: map[string]*channel{},
	}
	s.inflating = make(chan struct{}, runtime.GOMAXPROCS(0))
	s.life, s.end = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.outboxes.flush, s.settlements.flush = s.store, (*channel).settle
	s.operations.flush, s.replies.flush, s.listings.flush = s.decide, s.sendReplies, s.list
	peer.Handle(c.Peers, repliesService, s.serveReplies)
	peer.Handle(c.Peers, holdersService, s.serveHolders)
	peer.Handle(c.Peers, renewalService, s.serveRenewal)
	s.traffic.follow(c.Machine.Image)
	peer.Handle(c.Peers, trafficService, s.serveTraffic)
	return s
}

// Serve serves a connection until it has ended, and its consumers and exclusive queues are gone.
func (s *Server) Serve(socket *netio.Accepted) {
	c := newConn(s, socket)
	s.mu.Lock()
	if s.stopping.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.conns[c.id.Number] = c
	s.serving.Add(1)
	s.mu.Unlock()

	c.serve()

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.id.Number)
	s.serving.Done()
}

var errShutdown = amqp.Errorf(amqp.ConnectionForced, "broker forced connection closure with reason 'shutdown'")

// Shutdown closes all connections. It returns when their messages are stored or released. If ctx
// ends first, it abandons that work.
func (s *Server) Shutdown(ctx context.Context) {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.closeAll(errShutdown)
	defer s.end()
	defer context.AfterFunc(ctx, s.end)()
	s.serving.Wait()
}

func (s *Server) closeAll(reason *amqp.Error) {
	for _, c := range s.allConns() {
		c.fail(reason, 0)
	}
}

func (s *Server) allConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.conns))
}

func (s *Server) newHolder() routing.Holder {
	return routing.Holder{Process: s.Process, Number: s.numbers.Add(1)}
}

func (s *Server) state() routing.State { return s.Resolver.Routing(s.Machine.Image()) }

// recentState is state for decisions that must not rest on the metadata of a node that is cut off.
func (s *Server) recentState() (routing.State, *amqp.Error) {
	if s.Contact.Recent(s.life) != nil {
		return routing.State{}, errIsolated
	}
	return s.state(), nil
}
