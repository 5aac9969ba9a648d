package leadership

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"balsa/internal/rules/kafkaerr"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
)

const (
	// controllerTimeout is how long Confirm waits. An election after a silent death takes up to 3
	// s.
	controllerTimeout = 5 * time.Second
	// missedChecks is the number of checks without a controller after which a node is isolated. They
	// begin when it has noticed the loss, and then an election takes under a second.
	missedChecks = 3
	// lastingChecks is the number of checks in a row after which an isolation counts as lasting. A busy
	// node loses its links for a moment, and Confirm waits through that.
	lastingChecks = 3
	// contactInterval is how often a node notes whether it hears a controller.
	contactInterval = time.Second
)

// metadataGroup is this node's replica of the metadata group, a *raft.Metadata.
type metadataGroup interface {
	Leadership() raft.Leadership
	Voters() []raft.NodeID
	ConfirmLeadership(ctx context.Context, epoch log.Epoch) error
	FollowedEpoch() (log.Epoch, bool)
	ConfirmLeadershipFor(ctx context.Context, epoch log.Epoch, follower raft.NodeID) error
}

// Contact knows whether this node is in contact with its cluster. It implements kafkaerr.Isolation.
type Contact struct {
	peers     *peer.Peers
	group     metadataGroup
	machine   *cluster.Machine
	alive     func(raft.NodeID) bool
	leadsAny  func() bool
	withdrawn func() bool // its disk is broken, or its data directory is refused
	logger    *slog.Logger

	abandoned atomic.Bool // the node has heard no controller at the last missedChecks checks
	lasting   atomic.Bool // it was isolated at the last lastingChecks checks
	useless   atomic.Bool // at the last check

	rounds    atomic.Uint64 // of Confirm that have begun
	inRound   chan struct{} // holds a token during a round; guards confirmed
	confirmed uint64        // the last round that succeeded

	confirmedAt atomic.Pointer[time.Time] // when that round began
	currentAt   atomic.Pointer[time.Time] // when the metadata last counted as current, see Stale
}

var _ kafkaerr.Isolation = (*Contact)(nil)

// Isolated implements kafkaerr.Isolation. A withdrawn node is isolated, because it stores no metadata.
func (c *Contact) Isolated() bool {
	return c.withdrawn() || !c.hearsMajority() || c.abandoned.Load() && !c.hearsController()
}

// Useless implements kafkaerr.Isolation. It costs two reads from memory while the node is well.
func (c *Contact) Useless() bool { return c.withdrawn() || c.useless.Load() && !c.hearsMajority() }

func (c *Contact) hearsMajority() bool {
	voters, alive := c.group.Voters(), 0
	for _, v := range voters {
		if c.alive(v) {
			alive++
		}
	}
	return 2*alive > len(voters)
}

func (c *Contact) hearsController() bool {
	leader := c.group.Leadership().Leader
	return leader != raft.NoNode && c.alive(leader)
}

// run follows the contact from the time when ready is closed until ctx ends.
func (c *Contact) run(ctx context.Context, ready <-chan struct{}) {
	select {
	case <-ready:
	case <-ctx.Done():
		return
	}
	missed, isolated := 0, 0 // checks count, not the time: a paused node has not waited
	timers.Every(ctx, contactInterval, func() {
		if missed++; c.hearsController() {
			missed = 0
		}
		c.abandoned.Store(missed >= missedChecks)
		c.useless.Store(!c.hearsMajority() && !c.leadsAny())
		if isolated++; !c.Isolated() || c.withdrawn() { // the monitor logs a withdrawal
			isolated = 0
		}
		is := isolated >= lastingChecks
		switch was := c.lasting.Swap(is); {
		case is && !was:
			c.logger.Warn("this node is isolated: it hears no majority or no controller. " +
				"It sends clients to the others")
		case was && !is:
			c.logger.Info("this node is no longer isolated")
		}
	})
}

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
		if ok || c.withdrawn() || c.lasting.Load() && c.Isolated() {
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
		return errors.Is(err, peer.ErrNoService) // of an earlier release: only its life can be proved
	}
	_, err = c.machine.WaitVersion(ctx, uint64(version))
	return err == nil
}

// readIndex returns the controller's version of the metadata. A follower names its epoch, which spares
// a controller among three voters the round of heartbeats.
func (c *Contact) readIndex(ctx context.Context, leader raft.NodeID) (metadataVersion, error) {
	if epoch, ok := c.group.FollowedEpoch(); ok {
		version, err := peer.Call(ctx, c.peers, leader, followerReadService, followedEpoch(epoch))
		if !errors.Is(err, peer.ErrNoService) {
			return version, err
		}
	}
	return peer.Call(ctx, c.peers, leader, readIndexService, peer.Empty{})
}

const (
	readIndexService    peer.Service[peer.Empty, metadataVersion]    = peer.ReadIndex
	followerReadService peer.Service[followedEpoch, metadataVersion] = peer.FollowerRead
)

// followedEpoch is the caller's raft.Group.FollowedEpoch in the metadata group.
type followedEpoch log.Epoch

// Fields implements peer.Message.
func (e *followedEpoch) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, e)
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
