package delivery

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/filter"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

const (
	// maxWindowRuns bounds the memory of a share partition. Neighbouring records in the same state
	// are one run. So records that are done out of order cost memory, and so do delays that end at
	// different times: 5 to 9 bytes for a run.
	maxWindowRuns = 16_000_000
	// maxStateRuns bounds the runs of all groups together. Beyond it, only a group with less than its
	// share takes more. So the state always fits into a checkpoint and into the backup.
	maxStateRuns = 100_000_000
)

// sharePartition is the leader's state of one share group. It ends with the term. Engine.mu guards
// its fields, except acquiring.
type sharePartition struct {
	group string
	// acquiring is held while records are read and acquired. Two acquisitions at a time would read
	// the same records, and one of them in vain.
	acquiring sync.Mutex

	// leader makes the decisions, in a copy of the replicated state that is ahead of it. It is nil
	// if a proposal has failed or the state was replaced: then the copy is wrong, and restore makes
	// a new one.
	leader   *share.Leader
	index    *lanes.Index       // of the records that wait in leader; update makes it
	epoch    int64              // Records.StateEpoch of leader
	deferred *deferredDecisions // decided, but not proposed yet; nil: none
	inFlight []Proposal         // in order; the first ones may have settled
	snapshot Proposal           // the last opSnapshot; nil: none
	errors   workerErrors
	// inherited has the members with locks of an earlier leader, until they acknowledge or fetch.
	inherited map[string]bool

	ageless bool    // the other nodes do not agree with the clock, so no record expires
	census  *census // nil while no record can expire and the queue has no limit of length
	// awaitsCensus says that a fetch has got nothing because the census was behind. Only then does its
	// progress wake a fetch: one that woke itself would spin while proposals are refused.
	awaitsCensus bool
	idleUntil    int64      // until then a member counts as idle, in ms since 1970: see queueing.Grace
	credit       int64      // of the standing fetch
	creditFrom   log.Offset // the records from here on have arrived while it had credit
	knowsTTLs    bool       // Engine.ttls covers the records for which ttlsAhead was set
	searched     bool       // a count has looked for records with a time to live

	memory  *bounds.Account // of index; nil before the first countIndex
	counted int             // the amount of memory
	crowded bool            // the group's user is at the limit for indexes

	// overdue says that more locks and delays have ended than one decision holds. The timer ends the
	// others, so that no request waits for millions of them.
	overdue bool
	// deliveryLimit is a limit that no waiting record has reached; 0: none is known.
	deliveryLimit int16

	steps              timers.Steps
	now                int64 // at the last followClock, in ms since 1970
	timer              *time.Timer
	timerAt            int64        // when it fires, in ms since 1970; 0: it is not set
	writingDeadLetters bool         // a goroutine writes them
	blocked            string       // the last logged reason why they may not be written
	lastEnd            share.Offset // of the window, at the last call of PassStalled
	limitWarning       throttle.LogLine
	indexing           bool // a goroutine of indexLater runs
	behind             bool // it has more than maxUrgentBytes to read

	configured    bool
	configVersion uint64
	config        GroupConfig
	policy        share.Policy // of config, with DeadLetters
	filterText    string
	filter        *filter.Policy // compiled filterText; nil: the group wants all records
}

// restore makes s.leader from the replicated state. It fails while proposals are in flight, because
// the replicated state lacks them. The caller holds e.mu.
func (e *Engine) restore(s *sharePartition) error {
	e.proposeDeferred(s)
	if len(s.inFlight) > 0 {
		return fmt.Errorf("%w: the state of share group %q is being restored", kerr.KafkaStorageError, s.group)
	}
	state := e.replicated.stateOf(s.group)
	if state == nil {
		e.drop(s)
		return fmt.Errorf("%w: share group %q has no state in %s-%d", kerr.GroupIDNotFound, s.group, e.Topic, e.Partition)
	}
	s.leader, s.epoch = share.NewLeader(state), state.Epoch().Term<<32+state.Epoch().Number
	s.index, s.overdue, s.deliveryLimit = nil, false, 0
	if s.inherited == nil {
		s.inherited = inheritedMembers(s.leader)
	}
	return nil
}

func (s *sharePartition) configure(version uint64, c GroupConfig) error {
	if err := s.setFilter(c.Filter); err != nil {
		return err
	}
	if c.ReadCommitted != s.config.ReadCommitted {
		s.index = nil
	}
	s.configured, s.configVersion, s.config, s.policy = true, version, c, c.Policy
	s.policy.DeadLetters = c.DeadLetterTopic != ""
	s.leader.ExpireBelow(0, s.policy) // no record is overdue, because retention.ms may have grown
	return nil
}

// forgetSettled removes the proposals that have settled. If one failed, it also drops s.leader,
// because that copy of the state has the failed decision.
func (s *sharePartition) forgetSettled() {
	for len(s.inFlight) > 0 && s.inFlight[0].Settled() {
		if s.inFlight[0].Failed() {
			s.leader = nil
		}
		s.inFlight = s.inFlight[1:]
	}
	if len(s.inFlight) == 0 {
		s.inFlight = nil // frees the memory of the array
	}
}

// refused says whether the last proposal has failed already, as each does while the leadership is
// handed over. The next update would decide the same again, so nothing may repeat it at once.
// Engine.Tick does that later.
func (s *sharePartition) refused() bool {
	return len(s.inFlight) > 0 && s.inFlight[len(s.inFlight)-1].Failed()
}

// stop drops s.leader and stops the timer.
func (s *sharePartition) stop() {
	s.leader, s.index, s.timerAt = nil, nil, 0
	s.census = nil
	s.errors.clear()
	s.memory.Close()
	s.counted = 0
	if s.timer != nil {
		s.timer.Stop()
	}
}
