package coordinator

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/internal/throttle"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
)

// shard is this node's replica of a coordinator shard, and the raft.StateMachine of the shard's
// Raft group. While this node leads the group, it has a group.Leader and a txn.Leader, which answer
// requests. That time is a term.
type shard struct {
	id     int32
	config Config
	env    environments
	logger *slog.Logger

	wake chan struct{} // wakes the run loop; capacity 1
	stop chan struct{} // closed by close
	done chan struct{} // closed when the run loop has ended

	users throttle.Gates[string] // see handleFor

	mu         sync.Mutex // guards the fields below; never held during I/O
	group      Group      // nil before start
	leadership raft.Leadership
	state      *state
	closed     bool

	// The fields of a term. leader, txn and cancelTerm are nil unless this node coordinates.
	leader     *group.Leader
	txn        *txn.Leader
	term       context.Context
	cancelTerm func() // cancels term
	epoch      int64  // of the current term, or else of the last one
	// abandonedEpoch is an epoch in which the outcome of an entry is unknown. This node does not
	// coordinate in it again.
	abandonedEpoch int64
	retryAt        time.Time // before it, no term follows one that could not write

	queue          []queuedWrite // not proposed yet
	pendingEntries int           // proposed, but not committed or refused yet
	wakeAt         time.Time     // when the run loop's timer fires

	shareTasks        []*group.ShareTask // not started yet
	runningShareTasks int
	// shareRequests numbers the requests to share partitions, see share.Epoch. It need not be
	// stored: in each Raft term one process sends them, and a later term outranks every number of
	// an earlier one.
	shareRequests      int64
	topicsTasks        []*group.TopicsTask // not started yet
	runningTopicsTasks int
	tasks              sync.WaitGroup // the goroutines of running tasks

	unconfirmed []func(*kerr.Error) // wait for the next round, see confirm
	confirming  bool                // runConfirmations runs

	topic offsetsTopic
}

var _ raft.StateMachine = (*shard)(nil)

// environments are the settings and callbacks for the group.Leader and the txn.Leader.
type environments struct {
	group group.Environment
	txn   txn.Environment
}

// queuedWrite is a write that was not proposed yet.
type queuedWrite struct {
	group.Write
	leader *group.Leader // asked for the write
}

func newShard(id int32, c Config, env environments) *shard {
	return &shard{
		id:             id,
		config:         c,
		env:            env,
		logger:         c.Logger.With("shard", id),
		wake:           make(chan struct{}, 1),
		stop:           make(chan struct{}),
		done:           make(chan struct{}),
		leadership:     raft.Leadership{Leader: raft.NoNode},
		state:          newState(),
		epoch:          -1,
		abandonedEpoch: -1,
	}
}

// Apply implements raft.StateMachine. A record that this release cannot read ends the process:
// skipping it would let the state differ from that of the other replicas.
func (s *shard) Apply(entries []raft.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if e.Kind != batch.KindData {
			continue
		}
		if s.topic.view != nil {
			s.applyToTopic(e.Payload)
		}
		err := s.state.apply(batch.Batch(e.Payload), e.Epoch)
		invariant.Check(err == nil, "coordinator shard %d: entry %d: %v", s.id, e.Index, err)
	}
	s.logIgnoredIDs()
}

// logIgnoredIDs warns about stored ids that are longer than a request may contain. Package group
// and package txn ignore their records.
func (s *shard) logIgnoredIDs() {
	if l := s.state.group.TakeLeftOut(); l.Records > 0 {
		s.logger.Warn("stored groups are ignored: their ids are too long", "limit", protocol.MaxString, "records", l.Records,
			"first", l.Example)
	}
	if l := s.state.txn.TakeLeftOut(); l.Records > 0 {
		s.logger.Warn("stored transactional ids are ignored: they are too long", "limit", protocol.MaxString, "records", l.Records,
			"first", l.Example)
	}
}

// Reindex implements raft.StateMachine. A shard keeps no index of its log.
func (*shard) Reindex([]raft.Entry) {}

// Compacted implements raft.StateMachine. A shard's log loses only its beginning.
func (*shard) Compacted() bool { return false }

// StreamSnapshot implements raft.StateMachine.
func (s *shard) StreamSnapshot() iter.Seq[[]byte] {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Values([][]byte{s.state.snapshot()})
}

// Restore implements raft.StateMachine. Only followers are restored; a leader's state changes by
// Apply alone.
func (s *shard) Restore(snapshot []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.topic.drop()
	err := s.state.restore(snapshot)
	s.logIgnoredIDs()
	return err
}

// LeadershipChanged implements raft.StateMachine.
func (s *shard) LeadershipChanged(l raft.Leadership) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l != s.leadership {
		s.topic.drop()
	}
	s.leadership = l
	s.followLeadership(time.Now())
	s.wakeRun()
}

// followLeadership begins or ends a term as Raft's leadership changes. The caller holds s.mu.
func (s *shard) followLeadership(now time.Time) {
	epoch := int64(s.leadership.Epoch)
	if s.leader != nil && (!s.leads() || s.epoch != epoch) {
		s.stepDown()
	}
	// A new group.Leader must start from a state with all earlier entries. Ready guarantees that
	// entries of earlier epochs are applied, but this epoch may have entries in flight.
	applied := epoch != s.epoch || s.pendingEntries == 0
	if s.leader == nil && s.leads() && epoch != s.abandonedEpoch && applied {
		s.beginTerm(epoch, now)
	}
}

// leads reports whether this node leads the Raft group and has applied all entries of earlier
// epochs.
func (s *shard) leads() bool {
	return s.group != nil && !s.closed && s.leadership.Leader == s.config.Node && s.leadership.Ready
}

func (s *shard) beginTerm(epoch int64, now time.Time) {
	s.logger.Debug("this node coordinates the shard", "epoch", epoch)
	s.term, s.cancelTerm = context.WithCancel(context.Background())
	s.epoch = epoch
	s.leader = group.NewLeader(s.env.group, s.state.group, now)
	s.txn = txn.NewLeader(s.env.txn, s.state.txn, int32(epoch), now)
	s.collectWork()
}

// stepDown ends the term and answers all waiting requests with NOT_COORDINATOR. Writes that were
// already proposed are answered when their outcome is known.
func (s *shard) stepDown() {
	s.logger.Debug("this node no longer coordinates the shard", "epoch", s.epoch)
	s.cancelTerm()
	l, t := s.leader, s.txn
	s.leader, s.txn, s.cancelTerm = nil, nil, nil
	queue := s.queue
	s.queue, s.shareTasks, s.topicsTasks = nil, nil, nil
	t.Close(kerr.NotCoordinator)
	for _, q := range queue {
		q.Done(time.Now(), kerr.NotCoordinator)
	}
	l.Close(kerr.NotCoordinator)
	for _, then := range s.unconfirmed {
		then(kerr.NotCoordinator)
	}
	s.unconfirmed = nil
}

// handleFor is handle for a request about one group. Only one request of each user waits for s.mu,
// so many costly assignments of one user delay another by only one of them.
func (s *shard) handleFor(id string, client group.Client, c *call) {
	if user := s.config.Bounds.UserOf(bounds.Group, id); user != "" {
		leave, _ := s.users.Enter(context.Background(), user, 1) // like s.mu, it does not fail
		defer leave()
	}
	s.handle(client, c)
}

// handle answers a request about a group, or fails it if this node does not coordinate.
func (s *shard) handle(client group.Client, c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		c.fail(s.notLeadingError())
		return
	}
	answer := func(err *kerr.Error) {
		if err != nil {
			c.fail(err)
			return
		}
		if c.confirmed != nil {
			c.confirmed.Store(true)
		}
		s.leader.Handle(time.Now(), client, c.req, c.reply)
		s.collectAndWake()
	}
	// Committed offsets are linearizable.
	if c.req.Key() == kmsg.OffsetFetch.Int16() || c.confirmed != nil && !c.confirmed.Load() {
		s.confirm(answer)
		return
	}
	answer(nil)
}

func (s *shard) notLeadingError() *kerr.Error {
	if s.leadership.Leader == s.config.Node && !s.closed {
		return kerr.CoordinatorLoadInProgress
	}
	return kerr.NotCoordinator
}

// withLeader calls f if this node coordinates.
func (s *shard) withLeader(f func(l *group.Leader, now time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader != nil {
		f(s.leader, time.Now())
		s.collectAndWake()
	}
}

// collectWork takes new writes, tasks and completions from the leaders. The caller holds s.mu and
// has checked that there are leaders.
func (s *shard) collectWork() {
	for _, w := range s.leader.TakeWrites() {
		s.queue = append(s.queue, queuedWrite{w, s.leader})
	}
	for _, w := range s.txn.TakeWrites() {
		// txn.Leader changes its memory only when a record is replayed. So a failed write costs
		// that write alone, not the whole term.
		s.queue = append(s.queue, queuedWrite{group.Write{Records: w.Records, OffsetsOnly: true, Done: w.Done}, s.leader})
	}
	s.shareTasks = append(s.shareTasks, s.leader.TakeShareTasks()...)
	s.startShareTasks()
	s.topicsTasks = append(s.topicsTasks, s.leader.TakeTopicsTasks()...)
	s.startTopicsTasks()
	for _, c := range s.txn.TakeCompletions() {
		t := s.txn
		s.config.Complete(s.term, c, func() { s.completed(t, c.TransactionalID) })
	}
}

// collectAndWake calls collectWork, and wakes the run loop for a new write or an earlier deadline.
func (s *shard) collectAndWake() {
	before := len(s.queue)
	s.collectWork()
	if len(s.queue) > before || s.nextDeadline().Before(s.wakeAt) {
		s.wakeRun()
	}
}

func (s *shard) nextDeadline() time.Time {
	g, t := s.leader.NextDeadline(), s.txn.NextDeadline()
	if t.Before(g) {
		return t
	}
	return g
}

func (s *shard) wakeRun() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// start gives the shard its Raft group and starts the run loop.
func (s *shard) start(g Group) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.group != nil {
		return
	}
	s.group = g
	if l := g.Leadership(); l.Epoch >= s.leadership.Epoch {
		s.leadership = l
	}
	s.followLeadership(time.Now())
	go s.run()
}

// close ends the term, if there is one, and waits for all goroutines of the shard. Writes whose
// outcome is not known yet are answered with NOT_COORDINATOR.
func (s *shard) close() {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return
	}
	s.closed = true
	s.topic.drop()
	running := s.group != nil
	s.followLeadership(time.Now())
	close(s.stop)
	s.mu.Unlock()
	if running {
		<-s.done
	}
	s.tasks.Wait()
}
