package leadership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
)

const (
	// controllerTimeout is how long Confirm waits. An election after a silent death takes up to 3 s.
	controllerTimeout = 5 * time.Second
	// contactInterval is how often a node checks whether its metadata is stale.
	contactInterval = time.Second
)

// metadataGroup is this node's replica of the metadata group, a *raft.Metadata.
type metadataGroup interface {
	Leadership() raft.Leadership
	ConfirmLeadership(ctx context.Context, epoch log.Epoch) error
	FollowedEpoch() (log.Epoch, bool)
	ConfirmLeadershipFor(ctx context.Context, epoch log.Epoch, follower raft.NodeID) error
}

// Contact proves that this node's metadata is current. It implements kafkaerr.Isolation.
type Contact struct {
	peers   *peer.Peers
	group   metadataGroup
	machine *metadata.Machine
	nodes   *nodes.Table
	logger  *slog.Logger

	rounds    atomic.Uint64 // of Confirm that have begun
	inRound   chan struct{} // holds a token during a round; guards confirmed
	confirmed uint64        // the last round that succeeded

	confirmedAt atomic.Pointer[time.Time] // when that round began
	currentAt   atomic.Pointer[time.Time] // when the metadata last counted as current, see Stale
}

var _ kafkaerr.Isolation = (*Contact)(nil)

// NewContact returns a Contact that answers the other brokers. Start Run as well.
func NewContact(
	peers *peer.Peers, group metadataGroup, machine *metadata.Machine, table *nodes.Table, logger *slog.Logger,
) *Contact {
	c := &Contact{
		peers: peers, group: group, machine: machine, nodes: table, logger: logger, inRound: make(chan struct{}, 1),
	}
	peer.Handle(peers, readIndexService, c.serve)
	peer.Handle(peers, followerReadService, c.serveFollower)
	return c
}

// Isolated implements kafkaerr.Isolation.
func (c *Contact) Isolated() bool { return c.nodes.Isolated() }

// Useless implements kafkaerr.Isolation.
func (c *Contact) Useless() bool { return c.nodes.Useless() }

// Confirm implements kafkaerr.Isolation, as Raft's ReadIndex does. Concurrent calls share a round.
func (c *Contact) Confirm(ctx context.Context) error {
	before := c.rounds.Load()
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	select {
	case c.inRound <- struct{}{}:
		defer func() { <-c.inRound }()
	case <-ctx.Done():
		return kafkaerr.ErrIsolated
	}
	ok := c.confirmed > before // a round that began after this call
	timers.FollowLeader(ctx, controllerTimeout, func() bool {
		if ok || c.nodes.StaysIsolated() {
			return false
		}
		round, began := c.rounds.Add(1), time.Now()
		if ok = c.catchUp(ctx); ok {
			c.confirmed = round
			c.confirmedAt.Store(&began)
		}
		return !ok
	})
	if !ok {
		return kafkaerr.ErrIsolated
	}
	return nil
}

// recentTime is shorter than electionWait, for which a change waits for a broker that does not
// answer.
const recentTime = time.Second

// Recent is Confirm, unless a round has begun within recentTime. It is cheap enough for each
// message. A broker that was paused or cut off does not go on with old bindings.
func (c *Contact) Recent(ctx context.Context) error {
	if isWithin(c.confirmedAt.Load(), recentTime) {
		return nil
	}
	return c.Confirm(ctx)
}

// catchUp asks the controller for its version of the metadata, and waits until this node has it.
func (c *Contact) catchUp(ctx context.Context) bool {
	leader := c.group.Leadership().Leader
	if leader == raft.NoNode {
		return false
	}
	version, err := c.readIndex(ctx, leader)
	if err != nil {
		return false
	}
	_, err = c.machine.WaitVersion(ctx, uint64(version))
	return err == nil
}

// readIndex returns the controller's version of the metadata. A follower names its epoch, which spares
// a controller among three voters the round of heartbeats.
func (c *Contact) readIndex(ctx context.Context, leader raft.NodeID) (metadataVersion, error) {
	if epoch, ok := c.group.FollowedEpoch(); ok {
		return peer.Call(ctx, c.peers, leader, followerReadService, followedEpoch(epoch))
	}
	return peer.Call(ctx, c.peers, leader, readIndexService, peer.Empty{})
}

const (
	readIndexService    peer.Service[peer.Empty, metadataVersion]    = peer.ReadIndex
	followerReadService peer.Service[followedEpoch, metadataVersion] = peer.FollowerRead
)

// followedEpoch is the caller's raft.Group.FollowedEpoch in the metadata group.
type followedEpoch log.Epoch

// Fields implements wire.Message.
func (e *followedEpoch) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, e)
}

// serveFollower is serve for a caller that counts for the majority, if it follows this node's epoch.
func (c *Contact) serveFollower(ctx context.Context, from raft.NodeID, e followedEpoch) (metadataVersion, error) {
	l := c.group.Leadership()
	if l != (raft.Leadership{Leader: c.peers.Node(), Epoch: log.Epoch(e), Ready: true}) {
		return c.serve(ctx, from, peer.Empty{})
	}
	version := c.machine.Image().Version
	return metadataVersion(version), c.group.ConfirmLeadershipFor(ctx, l.Epoch, from)
}

// serve returns the version of the metadata if a majority confirms that this node leads it.
func (c *Contact) serve(ctx context.Context, _ raft.NodeID, _ peer.Empty) (metadataVersion, error) {
	l := c.group.Leadership()
	if l.Leader != c.peers.Node() || !l.Ready {
		return 0, raft.ErrNotLeader
	}
	version := c.machine.Image().Version
	return metadataVersion(version), c.group.ConfirmLeadership(ctx, l.Epoch)
}
