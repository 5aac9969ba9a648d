package txn

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/rules/bounds"
)

// Environment is what the host provides to a Leader.
type Environment struct {
	Config Config
	// ProducerID returns a producer id that was never used before; ok is false if none is available
	// now.
	ProducerID func() (id int64, ok bool)
	// TopicName returns a topic's name; ok is false if the topic does not exist.
	TopicName func(id [16]byte) (name string, ok bool)
	// TransactionVersion returns the finalized level of the feature transaction.version. It applies
	// to aborts by the coordinator itself; for a client's request the request's version decides.
	TransactionVersion func() int8
	// IDExpiration returns the current transactional.id.expiration.ms. If it is nil, Config has the value.
	IDExpiration func() time.Duration
	// ClockAgreed allows stored times to end transactions and transactional ids. It may be nil.
	ClockAgreed timers.Agreement
	// Bounds has the limit on transactional ids, and learns of refusals. It may be nil.
	Bounds *bounds.Guard
	Logger *slog.Logger
}

// Reply receives the answer to a request. It is called once, possibly before the method that got it
// returns.
type Reply func(kmsg.Response)

// Write is a list of records for the host to replicate, all or none. The Leader does not change
// State by itself, so after a failure there is nothing to undo.
type Write struct {
	Records [][]byte // to be replayed in this order
	// Done must be called once: after the records were replayed here, or with an error if they
	// could not be written. The host may call it after Close.
	Done func(now time.Time, err *kerr.Error)
}

// Completion asks the host to write a marker to each partition of a decided transaction, and to
// call Leader.Completed when all markers are written. The host retries for as long as this Leader
// leads. It skips partitions that no longer exist.
type Completion struct {
	TransactionalID  string
	ProducerID       int64
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	Version          int8 // transaction version
	Partitions       []Partition
	// Metadata is an Image.Version. A partition that is missing from an image of this version or
	// later does not exist any more.
	Metadata uint64
}

// Leader coordinates the transactional ids of one shard.
type Leader struct {
	env   Environment
	state *State
	epoch int32
	// active holds the transactional ids with an open transaction, a write in progress or waiting
	// requests.
	active      map[string]*active
	writes      []Write
	completions []Completion
	timers      timers.Heap
	cleanup     timers.Timer
	steps       timers.Steps
	closed      bool
	tally       *bounds.Tally
	admitting   string // the id of the last call of admit, which must not be evicted for its own growth
}

// active is the leader's in-memory state of one transactional id.
type active struct {
	id       string
	writing  bool // a record is being written; decisions wait for it
	deleting bool // that record deletes the id
	// completing is true from the request for a Completion until the transaction is complete.
	completing bool
	waiting    []*waiting // requests to add partitions, in order of arrival
	// deadline is the timeout of an ongoing transaction, or the time of the next attempt to write
	// the final record of a decided one.
	deadline timers.Timer
}

// NewLeader returns a Leader for state. The host keeps replaying records into state. epoch is the
// shard's leader epoch. Markers carry it, and partitions refuse markers of earlier leaders.
func NewLeader(env Environment, state *State, epoch int32, now time.Time) *Leader {
	l := &Leader{env: env, state: state, epoch: epoch, active: map[string]*active{}}
	l.tally = env.Bounds.Tally(bounds.TransactionalIDs, l.countIDs)
	l.tally.EvictBy(l.evictIDs)
	for id, t := range sorted(state.transactions) {
		if t.Status.open() {
			l.proceed(l.activate(id), now)
		}
	}
	l.steps.Next(now)
	l.cleanup.Fire = l.expireIDs
	l.timers.Schedule(&l.cleanup, now.Add(env.Config.IDExpirationCheck))
	return l
}

// Handle decides one request. reply gets the response, in the request's version, now or later. A
// DescribeTransactions request must name exactly one transactional id. Handle panics on requests
// that a transaction coordinator does not serve. Partitions are added with AddPartitions instead.
func (l *Leader) Handle(now time.Time, req kmsg.Request, reply Reply) {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		l.initProducerID(now, req, reply)
	case *kmsg.EndTxnRequest:
		l.endTransaction(now, req, reply)
	case *kmsg.ListTransactionsRequest:
		reply(l.list(now, req))
	case *kmsg.DescribeTransactionsRequest:
		reply(l.describe(req))
	default:
		panic("not a request to a transaction coordinator: " + kmsg.NameForKey(req.Key()))
	}
}

// TakeWrites returns the writes requested since the last call, in order.
func (l *Leader) TakeWrites() []Write {
	w := l.writes
	l.writes = nil
	return w
}

// TakeCompletions returns the completions requested since the last call.
func (l *Leader) TakeCompletions() []Completion {
	c := l.completions
	l.completions = nil
	return c
}

// NextDeadline returns when Expire must be called next.
func (l *Leader) NextDeadline() time.Time {
	at, _ := l.timers.Next() // the cleanup is always scheduled
	return at
}

// Expire aborts transactions that timed out, answers requests that have waited for Config.MaxWait,
// and deletes expired transactional ids.
func (l *Leader) Expire(now time.Time) {
	if l.steps.Next(now) > 0 {
		l.expireByDate(now)
	}
	l.timers.Expire(now)
}

// Close answers all waiting requests with err. The Leader must not be used afterwards, but the host
// may still call Write.Done.
func (l *Leader) Close(err *kerr.Error) {
	l.closed = true
	for _, a := range sorted(l.active) {
		for _, w := range a.waiting {
			w.reply(err)
		}
		a.waiting = nil
	}
	l.writes, l.completions = nil, nil
	l.timers.Clear()
}

// activate returns the in-memory state of a transactional id, and creates it if needed.
func (l *Leader) activate(id string) *active {
	a := l.active[id]
	if a == nil {
		a = &active{id: id}
		a.deadline.Fire = func(now time.Time) { l.due(a, now) }
		l.active[id] = a
	}
	return a
}

// busy says whether a record of the transactional id is being written.
func (l *Leader) busy(id string) bool {
	a := l.active[id]
	return a != nil && a.writing
}

// write requests a write of records about one transactional id. Until it is done, nothing else is
// decided about that id. done gets the outcome.
func (l *Leader) write(id string, records []record, done func(now time.Time, err *kerr.Error)) {
	a := l.activate(id)
	a.writing = true
	encoded := make([][]byte, len(records))
	for i, r := range records {
		encoded[i] = encodeRecord(r)
	}
	l.writes = append(l.writes, Write{Records: encoded, Done: func(now time.Time, err *kerr.Error) {
		a.writing = false
		done(now, err)
		if !l.closed {
			l.proceed(a, now)
		}
	}})
}

// deleteID requests the deletion of a transactional id that is not busy.
func (l *Leader) deleteID(id string) {
	a := l.activate(id)
	a.deleting = true
	l.write(id, []record{transactionDeleted{id}}, func(time.Time, *kerr.Error) { a.deleting = false })
}

// proceed continues after a change of state: it requests the completion of a decided transaction,
// schedules the timeout of an ongoing one, or else decides the waiting requests.
func (l *Leader) proceed(a *active, now time.Time) {
	if a.writing {
		return
	}
	t := l.state.transactions[a.id]
	switch {
	case t != nil && t.Status.prepared():
		if !a.completing {
			a.completing = true
			l.timers.Cancel(&a.deadline)
			l.completions = append(l.completions, l.completion(a.id, t))
		}
		return // requests to add partitions wait until the transaction is complete
	case t != nil && t.Status == Ongoing:
		a.completing = false
		if !a.deadline.Armed() {
			l.timers.Schedule(&a.deadline, l.timeout(t, now))
		}
	default:
		a.completing = false
		l.timers.Cancel(&a.deadline)
	}
	l.addWaiting(a, now)
	if !a.writing && !a.deadline.Armed() && len(a.waiting) == 0 {
		delete(l.active, a.id)
	}
}

func (l *Leader) completion(id string, t *stored) Completion {
	return Completion{
		TransactionalID: id, ProducerID: t.ProducerID, Epoch: t.Epoch, CoordinatorEpoch: l.epoch,
		Commit: t.Status.commits(), Version: t.Version, Partitions: t.sortedPartitions(), Metadata: l.state.metadata,
	}
}
