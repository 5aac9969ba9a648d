package delivery

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata/owner"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// Config configures an Engine. All fields are required, unless their comment allows nil.
type Config struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	Log       Log
	// IsQueue says whether the topic is a queue. Only there producers can ask for delays
	// (DeliverAtHeader).
	IsQueue func() bool
	// Delay returns the delay of the records of a queue that do not ask for one (queue.delay.ms).
	Delay func() time.Duration
	// GroupConfig returns the settings of a share group. ConfigVersion returns another number
	// whenever these settings may have changed.
	GroupConfig   func(group string) GroupConfig
	ConfigVersion func() uint64
	// WriteDeadLetters writes records to a dead-letter topic and returns when they are committed. If
	// it fails, the first written records are committed. A broker uses remote.DeadLetters.
	WriteDeadLetters func(ctx context.Context, topic string, records []batch.Record) (written int, err error)
	Now              func() time.Time
	Logger           *slog.Logger
	// Turns runs costly filters. The Engines of a node share it. If it is nil, the Engine has its own.
	Turns *Turns
	// ReceivedBefore returns the offset of the first record that was received at a time in ms since
	// 1970, or later. If it is nil, a new leader reads all records with long delays.
	ReceivedBefore func(ms int64) log.Offset
	// FreedBelow returns the offset below which the log may lack finished records. nil: it has all.
	FreedBelow func() log.Offset
	// CaughtUp says whether the node has caught up with the metadata since its start. Until then,
	// GroupConfig may return old settings. nil: it has.
	CaughtUp func() bool
	// ClockAgreed allows records to expire. Until then they are delivered. It may be nil.
	ClockAgreed timers.Agreement
	// Bounds has the limit on share groups, and learns of refusals. It may be nil.
	Bounds *bounds.Guard
	// Indexes counts the memory of the indexes of all Engines of a node. nil: it has no limit.
	Indexes *bounds.Ledger
	// WorkerErrors does the same for the errors of workers. If it is nil, the Engine has its own.
	WorkerErrors *bounds.Ledger
}

// GroupConfig has the settings of a share group for one topic.
type GroupConfig struct {
	// Policy has the settings that package share needs. The Engine sets DeadLetters.
	Policy           share.Policy
	ReadCommitted    bool   // share.isolation.level is read_committed
	DeadLetterTopic  string // errors.deadletterqueue.topic.name; empty: none
	DeadLetterCopies bool   // errors.deadletterqueue.copy.record.enable
	Filter           string // share.filter.TOPIC: a policy of package filter; empty: the group wants all records
	Fair             bool   // share.fair
	Paused           bool   // share.paused: the group gets no records
	// Reserved says that one consumer has the group to itself. Only leased members get records.
	Reserved bool
	Limits   *keylimit.Limits // nil: keys have none
	Queue    queueing.Rules   // of the topic
	// Verdict has the rights of the group's owners, for whom the broker acts.
	Verdict owner.Verdict
}

// Engine delivers the records of one partition to share groups. Unless this replica leads, the
// methods for clients fail with NOT_LEADER_OR_FOLLOWER. All methods but Expire are safe for
// concurrent use.
type Engine struct {
	Config
	replicated   replicatedState
	waiting      waitingFetches
	expiry       expiry // used by Expire only
	rights       rightsCache
	jumps        clockJumps
	open         openBatches
	ttls         ttlMark
	activity     Activity
	urgentSeen   atomic.Int64                // when a record with high priority last waited, in ms since 1970
	warnings     throttle.LogLines[struct{}] // see checkHeaders
	bounds       func(lanes.Rules) lanes.Bounds
	maxStateRuns int

	// life ends when the replica closes. background counts the goroutines that then stop.
	life       context.Context
	background sync.WaitGroup

	mu          sync.Mutex                 // held from a decision to its proposal, to keep them in order; guards the fields below
	term        raft.Leadership            // the term to which the fields below belong
	closed      bool                       // a late request may still find this replica leading
	partitions  map[string]*sharePartition // by group
	requests    map[string]stateRequest    // by group: those in flight, and some that have ended
	admitted    []admittedRecord           // proposed, and perhaps not committed; ascending
	admittedEnd log.Offset                 // the offset after the last batch that Admit has admitted
}

// New returns an Engine without share groups. Its work in the background ends with life.
func New(life context.Context, c Config) *Engine {
	if c.Turns == nil {
		c.Turns = &Turns{}
	}
	if c.WorkerErrors == nil {
		c.WorkerErrors = c.Bounds.Ledger(bounds.WorkerErrors)
	}
	e := &Engine{
		Config: c, life: life, bounds: indexBounds, maxStateRuns: maxStateRuns,
		partitions: map[string]*sharePartition{}, requests: map[string]stateRequest{},
	}
	e.replicated.updates, e.open.node = map[string]int64{}, &c.Turns.openBytes
	e.activity.engine = e
	e.Restore(Snapshot{})
	return e
}

// Close waits for the work in the background, whose context has ended, and wakes all fetches.
func (e *Engine) Close() {
	e.mu.Lock()
	e.closed = true
	e.dropAll()
	e.mu.Unlock()
	e.background.Wait()
	e.open.closeIdle(time.Time{}, 0)
	e.WakeAll()
}

// Tick brings all share partitions up to date. Without it, some things would wait for the next
// request after a change of leadership or a failed proposal: the ends of locks, dead letters, and
// fetches that missed their records. Call Tick every few seconds, on followers too.
func (e *Engine) Tick() {
	e.jumps.until(e.Now())
	e.open.closeIdle(e.Now(), openIdle)
	groups, runs := e.replicated.ids(), e.replicated.runsForEach(e.maxStateRuns)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkTerm(); err != nil {
		e.dropAll()
		return
	}
	groups = slices.AppendSeq(groups, maps.Keys(e.partitions)) // update drops the deleted ones
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) {
		if s, err := e.update(group); err == nil {
			s.index.SetMaxRuns(min(runs, e.bounds(s.index.Rules()).Runs))
			e.countIndex(s, 0)
			e.pruneIndex(s)
			s.census.prune()
			e.unflagTTLs(s)
			e.wakeNextFetch(s)
		}
	}
}

// checkTerm fails unless this replica leads. In a new term it first drops the share partitions of
// the earlier one. That is safe because a leader has applied everything that earlier terms
// committed before it becomes ready. The caller holds e.mu.
func (e *Engine) checkTerm() error {
	term, err := e.Log.Leadership()
	if err != nil {
		return err
	}
	if term != e.term {
		e.dropAll()
		e.term, e.admitted, e.admittedEnd = term, nil, 0
		e.activity.use.Note() // an earlier leader may have had clients until now
	}
	return nil
}

// update returns a group's share partition, brought up to date with the term, the log start offset,
// the group's settings and the time: if locks or delays have ended, it proposes their end. The
// caller holds e.mu.
//
// Errors: NOT_LEADER_OR_FOLLOWER; GROUP_ID_NOT_FOUND if the group has no state on this partition;
// KAFKA_STORAGE_ERROR while the state is restored after a failed proposal.
func (e *Engine) update(group string) (*sharePartition, error) {
	if err := e.checkTerm(); err != nil {
		return nil, err
	}
	s := e.partitions[group]
	if s == nil {
		s = &sharePartition{group: group}
	}
	s.forgetSettled()
	restored := s.leader == nil
	if restored {
		if err := e.restore(s); err != nil {
			return nil, err
		}
	}
	e.partitions[group] = s
	e.replicated.shareMemoryWith(s)
	caughtUp := e.CaughtUp == nil || e.CaughtUp() // before the settings are read
	changed, err := e.followConfig(s)
	if err != nil {
		return nil, err
	}
	e.activity.noteUse(s)
	now := e.Now()
	if start := e.Log.LogStart(); s.leader.Start() < start {
		if c := s.leader.AdvanceStart(start); s.index != nil {
			e.follow(s, c)
		}
	}
	if !s.knowsTTLs && s.hasTTLFlag() {
		s.knowsTTLs = true
		e.ttls.raise(e.Log.ReadableEnd(false))
	}
	limited := e.updateIndex(s, changed, now)
	if e.followClock(s, now); restored {
		e.boundDeadlines(s, now)
		e.setTimer(s) // for the locks and delays in the replicated state
	}
	if limited {
		e.moveCharges(s, func(c share.Charge) int64 { return s.index.ChargeShift(c, now.UnixMilli()) })
	}
	if caughtUp { // an old limit may be too low
		e.followDeliveryLimit(s)
	}
	if e.endWaits(s, now.UnixMilli()); changed && !restored {
		e.wakeNextFetch(s) // a limit may have been raised
	}
	if caughtUp {
		e.followAgreement(s, now)
		e.updateCensus(s)
		e.enforce(s)
	}
	return s, nil
}

// followConfig gives s the group's present settings. The caller holds e.mu.
func (e *Engine) followConfig(s *sharePartition) (changed bool, err error) {
	version := e.ConfigVersion()
	if s.configured && version == s.configVersion {
		return false, nil
	}
	c := e.GroupConfig(s.group)
	if c.Verdict.Dormant && !s.config.Verdict.Dormant && e.IsQueue() {
		e.Logger.Warn("the queue keeps no messages for a group whose owner lacks a right: see `balsa doctor`",
			"group", s.group, "topic", e.Topic, "partition", e.Partition)
	}
	return true, s.configure(version, c)
}

// followDeliveryLimit gives up the waiting records that have reached a lowered delivery limit. It may
// have been lowered before this term. The caller holds e.mu.
func (e *Engine) followDeliveryLimit(s *sharePartition) {
	before := s.deliveryLimit
	if s.deliveryLimit = s.policy.DeliveryLimit; s.deliveryLimit == 0 || before != 0 && before <= s.deliveryLimit {
		return
	}
	for _, c := range s.leader.GiveUpExhausted(s.policy) {
		e.propose(s, c)
	}
}

// endWaits ends the locks and delays whose time has come, and opens the keys whose rate allows a
// record again. The caller holds e.mu.
func (e *Engine) endWaits(s *sharePartition, now int64) {
	ended := false
	if next := s.leader.NextDeadline(); next != 0 && next <= now && !s.overdue {
		change := s.leader.Tick(now, s.policy)
		next = s.leader.NextDeadline()
		s.overdue, ended = next != 0 && next <= now, true
		e.propose(s, change)
	}
	if next := s.index.NextAlarm(); next != 0 && next <= now {
		e.propose(s, s.leader.ForgetCharges(now))
		s.index.Wake(now)
		e.setTimer(s)
		ended = true
	}
	if ended && !s.refused() {
		e.waiting.forgetHandOffs(s.group)
		e.waiting.onAvailable(s.group)
	}
}

// setTimer sets the timer to the next end of a lock, a delay, a time to live or a wait for a rate.
// The caller holds e.mu.
func (e *Engine) setTimer(s *sharePartition) {
	next := earliest(s.leader.NextDeadline(), s.index.NextAlarm())
	if s.census != nil && !s.refused() {
		next = earliest(next, s.census.nextAlarm())
	}
	if next == s.timerAt {
		return
	}
	if s.timer != nil {
		s.timer.Stop()
	}
	s.timerAt = next
	if next == 0 || e.closed { // a timer for next year would keep a closed engine in memory
		return
	}
	// At least 1 ms: the deadline is in whole milliseconds, and the clock may be a fraction before
	// it. The timer does not notice if the clock is set, but Tick does.
	wait := max(time.UnixMilli(next).Sub(e.Now()), time.Millisecond)
	s.timer = time.AfterFunc(wait, func() { e.timerFired(s) })
}

// earliest returns the earlier of two times, of which 0 means never.
func earliest(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// timerFired ends the locks and delays of s that are due.
func (e *Engine) timerFired(s *sharePartition) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.partitions[s.group] != s {
		return // s was dropped
	}
	s.timerAt, s.overdue = 0, false
	s, err := e.update(s.group) // may begin a new term, and then returns another share partition
	if err != nil {
		return // Tick tries again
	}
	e.setTimer(s) // perhaps nothing was due yet
}

// dropAll drops all share partitions. The caller holds e.mu.
func (e *Engine) dropAll() {
	for _, s := range e.partitions {
		e.drop(s)
	}
}

// drop removes a share partition. update makes it again from the replicated state. The caller holds
// e.mu.
func (e *Engine) drop(s *sharePartition) {
	e.proposeDeferred(s)
	s.stop()
	delete(e.partitions, s.group)
}
