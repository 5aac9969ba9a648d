package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
)

// inflightBytes bounds the bytes of a group's proposals whose outcome is not known yet.
const inflightBytes = 16 << 20

// Group is one replica of a Raft group. All methods are safe for concurrent use.
type Group struct {
	id     GroupID
	host   *Host
	logger *slog.Logger
	raft   *hraft.Raft // nil in an ephemeral group
	trans  *groupTransport
	fsm    hraft.FSM
	reads  readGate
	// plog, state and snaps are nil in the metadata group.
	plog  *log.Log
	state *replicaState
	snaps *snapshotStore

	ephemeral  *ephemeral // nil in a group with the library
	machine    machine
	disposable bool
	joiner     joiner
	unreadable atomic.Bool       // see SetUnreadable
	votes      hraft.StableStore // terms and votes, without votingGuard

	inflight  *semaphore.Weighted
	proposals completer

	gate         sync.RWMutex // read-held while a proposal is handed to the library
	transferring bool         // guarded by gate: leadership is being handed over
	closing      bool         // guarded by gate

	leadership atomic.Pointer[Leadership]
	disk       diskState
	ballot     ballot
	leaderLost moment                   // when the leader's node was last considered dead
	heard      moment                   // when the leader's last heartbeat came that the library did not see
	campaign   atomic.Pointer[campaign] // nil: this replica does not try to be elected
	opened     time.Time                // when the host began to pass requests to the group
	// changingIn is the term of this leader's last change of members, until that is known to be
	// committed. Then it is 0.
	changingIn atomic.Uint64

	checkpoint checkpointer
	outOnce    sync.Once
	outReason  error       // why the replica was taken out; set before out
	out        atomic.Bool // the replica was taken out and has stopped
	closeOnce  sync.Once
	closeErr   error
	stopped    chan struct{} // closed when the goroutines of the library have ended
}

// ID returns the group's id.
func (g *Group) ID() GroupID { return g.id }

// Host returns the id of the node that this replica is on.
func (g *Group) Host() NodeID { return g.host.node }

// Leadership returns the leader and epoch that this replica knows.
func (g *Group) Leadership() Leadership { return *g.leadership.Load() }

// Propose enqueues an entry and returns before it is written. It blocks while too many bytes are in
// flight. The proposals of one caller keep their order.
//
// For batch.KindData the payload is a whole batch.Batch, or any bytes in the metadata group. It is
// stamped in place, so the caller must not touch it until Proposal.Done. For other kinds the
// payload is what Entry.Payload will be.
func (g *Group) Propose(kind batch.Kind, payload []byte) *Proposal {
	if kind == batch.KindData {
		return g.propose(payload, nil)
	}
	return g.propose(payload, []byte{byte(kind)})
}

// ProposeIn is Propose for a decision that was made as the leader of an epoch. A node may lose its
// leadership and win it again before the caller has noticed. Then the decision ignores entries that
// were written in between, so the proposal fails with ErrNotLeader. The metadata group does not
// support it.
func (g *Group) ProposeIn(epoch log.Epoch, kind batch.Kind, payload []byte) *Proposal {
	return g.propose(payload, decidedIn(epoch, kind))
}

// ProposeBehind is ProposeIn for a decision about records that were just proposed. The entry is
// written only if the log's next offset is end at that moment. Otherwise the log has other entries
// than the caller assumed, and the proposal fails with ErrNotLeader.
//
// With batch.KindGap it skips offsets. The payload is then a batch.Gap of one entry, stamped with end.
func (g *Group) ProposeBehind(epoch log.Epoch, end log.Offset, kind batch.Kind, payload []byte) *Proposal {
	return g.propose(payload, decidedBehind(epoch, end, kind))
}

// propose passes an entry to the library, which does the rest on its own goroutines. In the group
// of a partition it calls these, in this order:
//
//   - entryStore.StoreLogs writes the entry to this replica's log.
//   - groupTransport.AppendEntries sends it to a follower. It returns when both replicas have
//     fsynced the entry, if the topic's configuration asks for that.
//   - replicaState.ApplyBatch gives it to the state machine, once a majority has it.
//
// Then the Proposal is done, see completer.
func (g *Group) propose(payload, extensions []byte) *Proposal {
	if g.host.withdrawn.Load() {
		return failedProposal(ErrNotLeader)
	}
	if g.ephemeral != nil {
		return g.commit(payload, extensions)
	}
	if g.plog != nil && g.disk.refusedWithin(appendRetry) {
		return failedProposal(fmt.Errorf("last append failed: %w", log.ErrFailed))
	}
	size := min(int64(len(payload))+1, inflightBytes)
	if err := g.inflight.Acquire(g.trans.ctx, size); err != nil {
		return failedProposal(ErrClosed)
	}
	g.gate.RLock()
	defer g.gate.RUnlock()
	if g.transferring || g.closing {
		g.inflight.Release(size)
		return failedProposal(ErrNotLeader)
	}
	l := hraft.Log{Data: payload, Extensions: extensions}
	p := &Proposal{done: make(chan struct{}), size: size, began: time.Now(), extensions: extensions}
	p.future = g.endWithLibrary(g.raft.ApplyLog(l, 0))
	g.proposals.add(p)
	return p
}

// appendRetry is how long a leader refuses proposals after an append failed. The library gives up
// the leadership then. The pause is long enough for another replica to take over, and short enough
// to notice that the disk has space again.
const appendRetry = time.Second

// TransferLeadership hands the leadership to another voter. It returns ErrNotLeader if this replica
// does not lead.
//
// It refuses new proposals with ErrNotLeader and waits for those in flight before the transfer
// starts. Otherwise the library could refuse one proposal and, if the transfer fails, accept the
// next. An idempotent producer's batches would then have a gap.
func (g *Group) TransferLeadership(ctx context.Context, to NodeID) error {
	if _, voter := g.isMember(to); !voter {
		return fmt.Errorf("hand group %s to node %d: it has no vote", g.id, to)
	}
	if g.trans.hearsJoiner(to) { // the library would wait for it to catch up, see awaitRemoval
		return fmt.Errorf("hand group %s to node %d: %w", g.id, to, errJoining)
	}
	g.gate.Lock()
	if g.transferring || g.raft.State() != hraft.Leader {
		g.gate.Unlock()
		return ErrNotLeader
	}
	g.transferring = true
	g.gate.Unlock()
	defer func() {
		g.gate.Lock()
		g.transferring = false
		g.gate.Unlock()
	}()
	defer g.trans.idle.keepAwake()()
	if err := g.inflight.Acquire(ctx, inflightBytes); err != nil {
		return err
	}
	g.inflight.Release(inflightBytes)
	// This wait ignores ctx: no proposal may be accepted here while the library refuses them.
	within, cancel := context.WithTimeout(g.trans.ctx, transferTimeout)
	defer cancel()
	err := g.await(within, g.raft.LeadershipTransferToServer(hraft.ServerID(to.server()), hraft.ServerAddress(to.server())))
	if errors.Is(err, context.DeadlineExceeded) && g.raft.State() != hraft.Leader {
		return nil // the election has begun, but this node's disk is slow to store its term
	}
	if errors.Is(err, context.DeadlineExceeded) {
		// The library would wait for the target forever. So this replica ends its leadership and
		// campaigns for it again.
		epoch := g.Leadership().Epoch
		g.followNobody()
		g.trans.campaign(g.raft, 0)
		g.awaitLeaderAfter(epoch, transferTimeout)
		return fmt.Errorf("hand group %s to node %d: %w", g.id, to, err)
	}
	// After a failed transfer the library refuses proposals until the target has answered, or
	// voteTimeout is over.
	for err != nil && g.raft.State() == hraft.Leader && errors.Is(g.Barrier(g.trans.ctx), ErrNotLeader) {
		time.Sleep(transferPoll)
	}
	return err
}

// awaitLeaderAfter waits until this replica knows the leader of a later epoch. If that is itself, it
// waits until it is ready.
func (g *Group) awaitLeaderAfter(epoch log.Epoch, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(g.trans.ctx, timeout)
	defer cancel()
	for l := g.Leadership(); l.Epoch <= epoch || l.Leader == NoNode || l.Leader == g.host.node && !l.Ready; l = g.Leadership() {
		if !timers.Sleep(ctx, transferPoll) {
			return
		}
	}
}

// transferTimeout is how long the target of a transfer may take to win its election.
const transferTimeout = 3 * time.Second

// transferPoll is the time between two checks whether the library accepts proposals again after a
// failed transfer.
const transferPoll = 10 * time.Millisecond

// CaughtUp reports whether node keeps up, and lacks so few entries that it could take over the
// leadership at once.
func (g *Group) CaughtUp(node NodeID) bool { return g.trans.caughtUp(node) }

// LagTime returns how long ago this leader had no entry that node lacks now.
func (g *Group) LagTime(node NodeID) time.Duration { return g.trans.lagTime(node) }

// IsNewTo reports whether node has not answered this leader yet, but still may: the leader was
// elected less than firstAnswer ago. Until then CaughtUp says nothing about node.
func (g *Group) IsNewTo(node NodeID) bool {
	return g.trans.isNewTo(node, uint64(g.Leadership().Epoch))
}

// closeTimeout bounds the wait for proposals in flight when a replica stops. A leader without a
// majority steps down within its lease, and that ends them.
const closeTimeout = 3 * time.Second

// Close stops the replica. The log stays open: the caller of Open closes it.
func (g *Group) Close() error {
	if g.ephemeral != nil {
		g.ephemeral.close()
		g.trans.cancel()
		return nil
	}
	g.closeOnce.Do(func() {
		g.awaitProposals()
		voters := len(g.Voters())
		g.host.forget(g)
		g.trans.cancel()
		if err := g.stopLibrary(); err != nil {
			g.closeErr = fmt.Errorf("stop raft group %s: %w", g.id, err)
		}
		if g.plog != nil && g.plog.Failed() == nil {
			g.closeErr = errors.Join(g.closeErr, g.Checkpoint())
		}
		if g.closeErr == nil && (g.plog == nil || g.plog.Failed() == nil) {
			if err := g.noteStop(voters); err != nil { // the replica is intact without the note
				g.logger.Warn("cannot note the last entry of a replica that stops", "err", err)
			}
		}
	})
	return g.closeErr
}

// awaitProposals refuses new proposals and waits for those in flight. After a shutdown their
// outcome would stay unknown.
func (g *Group) awaitProposals() {
	g.gate.Lock()
	g.closing = true
	g.gate.Unlock()
	ctx, cancel := context.WithTimeout(g.trans.ctx, closeTimeout)
	defer cancel()
	if g.inflight.Acquire(ctx, inflightBytes) == nil {
		g.inflight.Release(inflightBytes)
	}
}
