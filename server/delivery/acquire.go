package delivery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/share"
)

// AcquireArgs are the arguments of Engine.Acquire.
type AcquireArgs struct {
	Group, Member string
	MaxRecords    int
	BatchSize     int           // the largest number of records in a share.Acquisition; 0: no limit
	RecordLimit   bool          // never exceed MaxRecords; if false, the batch that reaches it is acquired whole (KIP-1206)
	KeyRecords    int           // the largest number of records of one key in an ordered group; 0: one
	MaxBytes      int           // of record batches
	MinOne        bool          // acquire the first batch even if it is larger than MaxBytes (KIP-74)
	Others        bool          // the response has records of other partitions, too
	MinBytes      int           // acquire nothing if fewer bytes are available
	Lock          time.Duration // 0: the group's share.record.lock.duration.ms
	Memory        *Claim        // the memory for the records; nil: no limit
	StateEpoch    int64         // acquire nothing unless Records.StateEpoch would be this; 0: any
	OverLimit     bool          // fail if records wait because overLimitFrom or more are in flight
}

// Records are acquired records. The field Records has whole batches, as they are stored. Only the
// records in Acquired belong to the member.
type Records struct {
	Records  []byte
	Acquired []share.Acquisition
	// StateEpoch changes when the group's offsets are reset. Delivery counts then begin anew.
	StateEpoch int64
}

// Delivery has records that were acquired for a member. The decision may not be committed yet.
type Delivery struct {
	Decision
	// ShareChange is a copy of Decision. Only the deprecated methods of partition.Partition set it.
	//
	// Deprecated: use Decision.
	ShareChange Decision

	records Records
	count   int                    // of records
	size    int                    // of their batches, in bytes
	read    func() ([]byte, error) // reads the batches after the commit; nil: records has them
	alone   bool
}

// Taken returns the number of acquired records, and the bytes of their batches. It does not wait.
func (d *Delivery) Taken() (records, bytes int) { return d.count, d.size }

// Acquired returns the records of the decision, whether it is committed or not.
func (d *Delivery) Acquired() []share.Acquisition { return d.records.Acquired }

// Alone says that the response must have no other records. These records failed often. If they
// crash the worker, that must not count as a failed delivery of other records.
func (d *Delivery) Alone() bool { return d.alone }

// Wait returns the records when the decision is committed. So a later leader knows of every
// delivery that a client has seen. If the records were deleted meanwhile, the result is empty.
// Errors are those of Decision.Wait.
func (d *Delivery) Wait(ctx context.Context) (Records, error) {
	if err := d.Decision.Wait(ctx); err != nil {
		return Records{}, err
	}
	if d.read != nil {
		var err error
		switch d.records.Records, err = d.read(); {
		case errors.Is(err, kerr.OffsetOutOfRange):
			return Records{}, nil
		case err != nil:
			return Records{}, err
		}
	}
	return d.records, nil
}

// An acquisition first reads a small piece of the log, because many members want only a few
// records. Each further piece is twice as large.
const (
	firstReadBytes = 32 << 10
	maxReadBytes   = 1 << 20
)

// Acquire locks available records for a member. They stay locked until the member acknowledges them
// or the lock ends. Acquire returns nil if no records are available, if there is no memory for
// them, or if the disk is too full to write down deliveries. It reads the log, but does not wait
// for fsyncs or other nodes. It leaves records that are costly to filter to the background, which
// wakes a fetch later.
//
// Errors: NOT_LEADER_OR_FOLLOWER, GROUP_ID_NOT_FOUND if the group has no state on this partition,
// KAFKA_STORAGE_ERROR, FENCED_STATE_EPOCH for args.StateEpoch, POLICY_VIOLATION for args.OverLimit.
func (e *Engine) Acquire(args AcquireArgs) (*Delivery, error) {
	e.mu.Lock()
	s, err := e.update(args.Group)
	a := acquisition{engine: e, args: args, term: e.term, readBytes: firstReadBytes, bytesLeft: args.MaxBytes}
	e.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if !e.Log.HasSpace() {
		return nil, nil
	}
	s.acquiring.Lock()
	defer s.acquiring.Unlock()
	for more := true; more && err == nil && !a.effort.isSpent(); {
		more, err = a.next()
	}
	if a.effort.isSpent() && a.out.count < args.MaxRecords {
		e.enterLater(args.Group, a.effort.stop+1, math.MaxInt)
	}
	if len(a.out.records.Acquired) > 0 {
		return &a.out, nil // even if a later piece could not be read
	}
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, nil // the log start has just moved; the next call reads after it
	}
	if errors.Is(err, ErrLoading) {
		return nil, nil // their arrival wakes the fetches
	}
	return nil, err
}

// acquisition is a running call of Acquire.
type acquisition struct {
	engine    *Engine
	args      AcquireArgs
	term      raft.Leadership // in which the call began
	readBytes int             // size of the next read
	bytesLeft int             // that may still be acquired
	from      log.Offset      // where the last read began
	passed    int64           // bytes of records that the group's filter left out
	effort    *effort         // for the filter; nil: the group has none
	out       Delivery
}

// update is Engine.update, but fails in a new term. The call may have read uncommitted records,
// which the log need not have in a new term. It also checks StateEpoch. The caller holds Engine.mu.
func (a *acquisition) update() (*sharePartition, error) {
	s, err := a.engine.update(a.args.Group)
	if err == nil && a.engine.term != a.term {
		return nil, fmt.Errorf("%w: this leader was elected again during the request", kerr.NotLeaderForPartition)
	}
	if err == nil && a.args.StateEpoch != 0 && a.args.StateEpoch != s.epoch {
		return nil, fmt.Errorf("%w: the offsets of share group %q were reset", kerr.FencedStateEpoch, s.group)
	}
	return s, err
}

// end returns the offset after the last acquired record; 0: there is none. Only records from there
// on can be acquired, because clients expect ascending offsets. They would take an earlier record
// for a gap, and acknowledge it as such.
func (a *acquisition) end() log.Offset {
	if n := len(a.out.records.Acquired); n > 0 {
		return a.out.records.Acquired[n-1].Last + 1
	}
	return 0
}

// next reads the next piece of the log and acquires records in it. It returns false when there is
// nothing more to acquire.
func (a *acquisition) next() (more bool, err error) {
	e, first := a.engine, len(a.out.proposals) == 0
	span, err := a.nextSpan()
	if err != nil || span.empty() {
		return false, err
	}
	if first && a.args.MinBytes > 1 {
		if enough, err := e.hasBytes(span, a.args.MinBytes); err != nil || !enough {
			return false, err
		}
	}
	// The first batch may be larger than MaxBytes.
	anySize := len(a.out.records.Records) == 0 && a.args.MinOne
	if a.bytesLeft <= 0 && !anySize {
		return false, nil
	}
	slice, aborted, err := e.Log.Read(span.from, span.to, min(a.readBytes, max(a.bytesLeft, 0)), span.committed)
	if err != nil {
		return false, err
	}
	if slice.Bytes > int64(a.bytesLeft) && !anySize || !a.args.Memory.Grow(slice.Bytes) {
		slice.Release()
		return false, nil
	}
	found, err := e.scan(slice, aborted, span)
	slice.Release()
	if err != nil || len(found.batches) == 0 {
		return false, err
	}
	a.readBytes = min(2*a.readBytes, maxReadBytes)
	return a.acquire(span, &found)
}

// hasBytes says whether a span has at least minBytes bytes of batches.
func (e *Engine) hasBytes(s readSpan, minBytes int) (bool, error) {
	slice, _, err := e.Log.Read(s.from, s.to, minBytes, false)
	if err != nil {
		return false, err
	}
	defer slice.Release()
	return slice.Bytes >= int64(minBytes) || slice.NextOffset < s.to, nil
}

// nextSpan returns the span to read next. It is empty if there is nothing to acquire.
func (a *acquisition) nextSpan() (readSpan, error) {
	e := a.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := a.update()
	if err != nil {
		return readSpan{}, err
	}
	if err := e.learnKeys(s); err != nil {
		return readSpan{}, err
	}
	from, ok := s.leader.NextFetch(s.policy)
	if !ok {
		return readSpan{}, e.reportLimit(s, a.args.OverLimit)
	}
	// With read_uncommitted, the span may reach beyond the high watermark. The delivery of a record
	// is committed only after the record, because its entry follows the record in the log.
	next := e.spanOf(s, from)
	if len(a.out.proposals) > 0 && next.from <= a.from {
		return readSpan{}, nil // no progress since the last read
	}
	if next.from < a.end() {
		return readSpan{}, nil // the next fetch gets this earlier record
	}
	if next.filter != nil && a.effort == nil {
		a.effort = newRequestEffort()
	}
	a.from, next.effort = next.from, a.effort
	if !next.empty() {
		next.limit = e.fairLimit(s, int(next.to-next.from))
	}
	return next, nil
}

// spanOf returns the span from an offset to the end of the records that a group may read. The
// caller holds e.mu.
func (e *Engine) spanOf(s *sharePartition, from log.Offset) readSpan {
	return e.findDelays(readSpan{
		from: from, to: e.Log.ReadableEnd(s.config.ReadCommitted), committed: s.config.ReadCommitted, keys: s.policy.Ordered,
		filter: s.filter, unread: s.leader.End(),
	})
}

// fairLimit returns how many of the available records one fetch may acquire; 0 means all. While
// several fetches of the group wait, the records are divided among them. The caller holds e.mu.
func (e *Engine) fairLimit(s *sharePartition, available int) int {
	n := e.waiting.count(s.group)
	if n <= 1 {
		return 0
	}
	return max(1, available/n)
}

// limitRecords applies a fairLimit.
func limitRecords(args *share.AcquireArgs, limit int) {
	if limit > 0 && limit < args.MaxRecords {
		args.MaxRecords, args.RecordLimit = limit, true
	}
}

func countRecords(acquired []share.Acquisition) (n int) {
	for _, a := range acquired {
		n += int(a.Last-a.First) + 1
	}
	return n
}

// acquireArgs returns the arguments for s.leader.Acquire, without batches. The caller holds e.mu.
func (e *Engine) acquireArgs(s *sharePartition, a *AcquireArgs) share.AcquireArgs {
	return share.AcquireArgs{
		Member: a.Member, Now: e.Now().UnixMilli(), Policy: s.policy, LockMs: clampLock(a.Lock),
		MaxRecords: a.MaxRecords, BatchSize: a.BatchSize, RecordLimit: a.RecordLimit, KeyRecords: a.KeyRecords, Others: a.Others,
	}
}

// acquire acquires records that were found in a span, and proposes that. It returns false when
// there is nothing more to acquire.
func (a *acquisition) acquire(from readSpan, found *scanned) (more bool, err error) {
	e := a.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := a.update()
	if err != nil {
		return false, err
	}
	before := s.leader.End()
	if from.filter != nil && before < from.unread {
		return true, nil // a decision has failed meanwhile, so more records are new to the group
	}
	if first := &found.batches[0]; first.First < a.end() {
		first.First = a.end() // the batch was read before, and earlier records may be available again
	}
	args := e.acquireArgs(s, &a.args)
	args.Batches = found.batches
	args.MaxRecords -= a.out.count
	args.Others = args.Others || a.out.count > 0
	limitRecords(&args, from.limit)
	acquired, change := s.leader.Acquire(args)
	n := countRecords(acquired)
	if n == 0 {
		e.proposePassed(s, change)
	} else if p := e.propose(s, change); p != nil {
		a.out.proposals = append(a.out.proposals, p)
	}
	a.out.count += n
	a.out.records.StateEpoch = s.epoch
	records := found.records(acquired)
	a.bytesLeft -= len(records)
	a.out.size += len(records)
	a.args.Memory.Keep(len(records))
	a.out.records.Acquired = append(a.out.records.Acquired, acquired...)
	if a.out.records.Records == nil {
		a.out.records.Records = records
	} else {
		a.out.records.Records = append(a.out.records.Records, records...)
	}
	if n > 0 && s.policy.Isolates(acquired[0]) {
		a.out.alone = true
		return false, nil
	}
	if s.refused() {
		return false, nil
	}
	if a.passed += int64(len(found.data)); n == 0 && s.filter != nil && a.passed > maxPassBytes {
		e.waiting.onAvailable(s.group) // a fetch goes on there
		return false, nil
	}
	progress := n > 0 || s.leader.End() > before
	return progress && a.out.count < a.args.MaxRecords && (from.limit == 0 || a.out.count < from.limit), nil
}
