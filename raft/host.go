package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/histogram"
	"balsa/internal/invariant"
	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/library"
	"balsa/raft/internal/link"
	"balsa/raft/internal/termstore"
)

// StableFile is the name of the file of terms and votes in HostConfig.Dir.
const StableFile = "stable.db"

// HostConfig configures a Host.
type HostConfig struct {
	Node     NodeID
	Dir      string       // for terms and votes; must exist
	Listener net.Listener // for connections from other nodes; nil if there are none
	// Used says that the node has been a member of a cluster with this directory. An empty term store
	// or metadata log is then damage, and no reason to found a cluster.
	Used bool
	// Held keeps the replicas from voting, leading and acknowledging until Release.
	Held bool
	// Logs and Metadata are the folders of the partitions' logs and of OpenMetadata. The node is refused
	// if one of them is older than Dir, see OlderFolders. Either may be zero.
	Logs, Metadata Folder
	// Dial connects to a node's peer listener. failed counts the failures in a row. A node may have
	// several addresses, and failed tells Dial when to try the next: a connection that another node
	// answers counts as a failure, too. An error that wraps syscall.ECONNREFUSED proves that the
	// node's process is gone.
	Dial func(ctx context.Context, node NodeID, failed int) (net.Conn, error)
	// Secure prepares an accepted connection before its first frame, for example with a TLS
	// handshake. It returns nil if it used the connection up itself. It must end with ctx. nil: the
	// connections stay as they are.
	Secure func(ctx context.Context, nc net.Conn) (net.Conn, error)
	// Identify returns an error if the other end of a connection from Secure may not speak for a
	// node. nil: everybody may.
	Identify func(nc net.Conn, node NodeID) error
	// Cluster returns the id of the cluster that the node's data belongs to, or "" while it is
	// unknown. Nodes of another cluster are refused. nil means that the id is never known.
	Cluster func() string
	// Space returns how much may still be written to the disk. It is called for each append and
	// must not block. nil means that space is always ample.
	Space func() Space
	// Budget learns of appends, and makes checkpoints yield to them. It may be nil.
	Budget *throttle.Disk
	Logger *slog.Logger
	Timing Timing
}

// Service answers Calls from other nodes.
type Service func(ctx context.Context, from NodeID, payload []byte) ([]byte, error)

// Host runs the Raft groups of one node. All methods are safe for concurrent use.
type Host struct {
	node        NodeID
	logger      *slog.Logger
	timing      Timing
	dial        func(ctx context.Context, node NodeID, failed int) (net.Conn, error)
	endpoint    link.Endpoint
	directory   *directory.Keeper
	large       *largePositions
	cluster     func() string
	space       func() Space
	lowPeers    atomic.Int32 // number of peers that reported less than SpaceAmple
	draining    atomic.Bool
	withdrawn   atomic.Bool  // by Withdraw, while held, or because of a Refusal
	withdrawing sync.Mutex   // held during changes of withdrawn
	sick        atomic.Bool  // see Withdraw
	held        atomic.Bool  // see HostConfig.Held
	cutTime     atomic.Int64 // see PlanCut, in ns since 1970; 0: none
	stable      *termstore.DB
	notices     notices
	pool        bytepool.Pool
	answers     sync.Pool // empty channels for answers of the library
	events      leadershipEvents
	learners    *timers.Pacer // see ThrottleLearners
	commits     histogram.Histogram
	elections   elections
	deferral    deferral
	quiet       quietWrites
	budget      *throttle.Disk // may be nil

	claims chan NodeID // see Claims
	used   bool        // HostConfig.Used, or the term store had terms at the start

	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	listener net.Listener

	mu       sync.Mutex // guards the fields below
	groups   map[GroupID]*Group
	listed   []*Group // see openGroups; nil after a change of groups
	awaited  map[GroupID]*awaitedGroup
	linked   chan struct{} // closed and replaced when a link to a peer comes up
	peers    map[NodeID]*peer
	services map[uint8]Service
	repairer Repairer // may be nil
	closed   bool
}

// NewHost opens the node's store of terms and votes, and starts to listen. Close releases both.
func NewHost(c HostConfig) (*Host, error) {
	if err := library.Check(); err != nil {
		return nil, err
	}
	stable, err := termstore.Open(filepath.Join(c.Dir, StableFile), c.Used, c.Logger)
	if err != nil {
		return nil, err
	}
	h := &Host{
		node: c.Node, logger: c.Logger, timing: c.Timing.withDefaults(), dial: c.Dial, stable: stable,
		cluster: c.Cluster, space: c.Space, listener: c.Listener, budget: c.Budget, large: newLargePositions(),
		groups: map[GroupID]*Group{}, awaited: map[GroupID]*awaitedGroup{}, linked: make(chan struct{}),
		peers: map[NodeID]*peer{}, services: map[uint8]Service{}, learners: timers.NewPacer(0),
	}
	h.used = c.Used || slices.ContainsFunc(h.Known(), func(id GroupID) bool { return id != MetadataGroup })
	h.held.Store(c.Held)
	if h.space == nil {
		h.space = func() Space { return SpaceAmple }
	}
	if h.cluster == nil {
		h.cluster = func() string { return "" }
	}
	if err := h.initEndpoint(c); err != nil {
		return nil, errors.Join(err, stable.Close())
	}
	if err := h.openDirectory(c); err != nil {
		return nil, errors.Join(err, stable.Close())
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.events.init(h)
	h.services[preVoteService] = h.servePreVote
	h.services[memberService] = h.serveMember
	h.running.Go(func() { h.events.run(h.ctx) })
	h.running.Go(func() { timers.Every(h.ctx, time.Second, h.takeOutFailed) })
	h.running.Go(func() { timers.Every(h.ctx, time.Second, h.saveCheckpoints) })
	h.running.Go(func() { h.seekLeaders(h.ctx) })
	h.running.Go(func() { keepScrubbing(h.ctx, stable.Scrub) })
	if h.listener != nil {
		h.running.Go(func() { h.endpoint.Listen(h.ctx, h.listener, h.newInbound) })
	}
	h.running.Go(func() { h.directory.Run(h.ctx) })
	return h, nil
}

func (h *Host) initEndpoint(c HostConfig) error {
	incarnation, err := newIncarnation()
	h.endpoint = link.Endpoint{
		Node: int32(h.node), Incarnation: incarnation, Cluster: h.cluster, Pool: &h.pool, Logger: h.logger,
		Secure: c.Secure, EncodeError: encodeError, DecodeError: decodeError,
	}
	h.claims = make(chan NodeID)
	h.endpoint.Claimed = func(by int32) {
		select {
		case h.claims <- NodeID(by):
		default: // it calls again
		}
	}
	if c.Identify != nil {
		h.endpoint.Identify = func(nc net.Conn, node int32) error { return c.Identify(nc, NodeID(node)) }
	}
	return err
}

// CommitTimes returns how long the proposals of this node took until they were committed and applied.
func (h *Host) CommitTimes() *histogram.Histogram { return &h.commits }

// Node returns this node's id.
func (h *Host) Node() NodeID { return h.node }

// Handle registers the function that answers Calls to a service on this node. Services have numbers
// from 1 up; each is registered once.
func (h *Host) Handle(service uint8, f Service) {
	h.mu.Lock()
	defer h.mu.Unlock()
	invariant.Check(h.services[service] == nil, "two services have the number %d", service)
	h.services[service] = f
}

// Call sends a request to a service on a node, which may be this one, and returns the answer. It
// returns ErrUnreachable if there is no connection, and a *RemoteError if the service failed.
func (h *Host) Call(ctx context.Context, to NodeID, service uint8, payload []byte) ([]byte, error) {
	if to == h.node {
		answer, err := h.answer(ctx, to, service, payload)
		if _, lacks := errors.AsType[NoServiceError](err); lacks {
			err = fmt.Errorf("call this node: %w", err) // see encodeError
		}
		return answer, err
	}
	p := h.peer(to)
	if p == nil {
		return nil, fmt.Errorf("%w: node %d", ErrUnreachable, to)
	}
	body := h.pool.Get(1 + len(payload))
	defer h.pool.Put(body) // the link copies it before the request waits
	body[0] = service
	copy(body[1:], payload)
	return p.request(ctx, link.ClassData+int(service)%(link.Classes-link.ClassData), link.FrameCall, body)
}

func (h *Host) answer(ctx context.Context, from NodeID, service uint8, payload []byte) ([]byte, error) {
	h.mu.Lock()
	f := h.services[service]
	h.mu.Unlock()
	if f == nil {
		return nil, NoServiceError{service, h.node}
	}
	return f(ctx, from, payload)
}

// Connect keeps a link to node from now on. It does nothing if there is a link already.
func (h *Host) Connect(node NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if node == h.node || h.peers[node] != nil || h.closed {
		return
	}
	p := newPeer(h, node)
	h.peers[node] = p
	h.running.Go(func() { p.run(h.ctx) })
}

// nextLink returns a channel that is closed when the next link to a peer comes up.
func (h *Host) nextLink() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.linked
}

func (h *Host) linkUp() {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.linked)
	h.linked = make(chan struct{})
}

func (h *Host) peer(n NodeID) *peer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.peers[n]
}

// Known returns the groups that have an entry in the store of terms and votes.
func (h *Host) Known() (ids []GroupID) {
	for _, key := range h.stable.Groups() {
		ids = append(ids, parseGroupID(key[:]))
	}
	return ids
}

// Leave replaces the terms and votes of a group that this node is no longer a member of by a mark.
// If the group ever comes back to the node, the replica joins without a vote, because it no longer
// knows what it acknowledged. The replica must be closed and its log deleted.
func (h *Host) Leave(id GroupID) error {
	if err := resetToJoiners(h.stable, []GroupID{id}); err != nil {
		return fmt.Errorf("leave raft group %s: %w", id, err)
	}
	return nil
}

// Remove deletes the terms and votes of a group that will never exist again, and leaves no mark.
func (h *Host) Remove(id GroupID) error {
	if err := h.stable.Change(func(tx *termstore.Tx) { tx.DeleteGroup(id.key()) }); err != nil {
		return fmt.Errorf("remove raft group %s: %w", id, err)
	}
	return nil
}

// Drain tells the other nodes to hand no more leaderships to this one. Call it before this node
// hands over its own.
func (h *Host) Drain() { h.draining.Store(true) }

// Accepts reports whether node is alive and takes leaderships.
func (h *Host) Accepts(node NodeID) bool {
	if node == h.node {
		return !h.draining.Load()
	}
	p := h.peer(node)
	return h.Alive(node) && !p.beats.draining.Load()
}

// takeOutFailed takes out replicas whose log failed. Without new entries nothing else would notice.
func (h *Host) takeOutFailed() {
	for _, g := range h.openGroups() {
		if g.plog == nil {
			continue
		}
		if err := g.plog.Failed(); err != nil {
			g.takeOut(err)
		}
	}
}

// saveCheckpoints saves the positions of groups that made progress.
func (h *Host) saveCheckpoints() {
	now := time.Now()
	for _, g := range h.openGroups() {
		if g.plog == nil || g.plog.Failed() != nil || g.trans.ctx.Err() != nil || !g.checkpointDue(now) {
			continue
		}
		began := time.Now()
		if err := g.Checkpoint(); err != nil && g.trans.ctx.Err() == nil {
			h.logger.Error("checkpoint failed", "group", g.id, "err", err)
		}
		if began.Sub(now) < checkpointAge { // after that, other groups are overdue
			h.budget.Yield(h.ctx, began)
		}
	}
}

// Close stops all groups and connections.
func (h *Host) Close() error {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var errs error
	for _, g := range h.openGroups() {
		wg.Go(func() {
			err := g.Close()
			mu.Lock()
			defer mu.Unlock()
			errs = errors.Join(errs, err)
		})
	}
	wg.Wait()
	h.cancel()
	if h.listener != nil {
		errs = errors.Join(errs, h.listener.Close())
	}
	h.running.Wait()
	return errors.Join(errs, h.stable.Close())
}
