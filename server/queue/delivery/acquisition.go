package delivery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// An acquisition decides with Engine.mu held, and reads the log without it. Its states are:
//
//	                          Engine.Acquire
//	                                 |
//	           the index lacks       v       the next record
//	           records                       is not in memory
//	indexing <------------------ deciding -------------------> reading
//	         ------------------>          <-------------------    |
//	                                 |                            |
//	       the response is full, no  |                            | no room, no memory,
//	       record is available, or   v                            | less than MinBytes,
//	       an error               finished <----------------------+ or an error
//
// Only deciding changes the group's state. The index selects the records, share.Leader acquires
// them, and the Engine proposes the change.
type acquisitionState uint8

const (
	finished acquisitionState = iota // finish builds the response
	deciding                         // decide feeds the index, and acquires the records that were read
	indexing                         // indexFeeder.read reads records for the index
	reading                          // read reads records for the response
)

// step is the next state of an acquisition. The other fields are set only for reading.
type step struct {
	state  acquisitionState
	span   readSpan
	bytes  int
	oldest log.Offset // MinBytes counts from here; only set if it is more than 1
}

// An acquisition first reads a small piece of the log, because many members want only a few
// records. A piece that continues another is twice as large.
const (
	turnReadBytes  = 4 << 10 // for one turn of a fair group, whose next record is probably elsewhere
	firstReadBytes = 32 << 10
	maxReadBytes   = 1 << 20
	// maxExcessBytes is how much more than its response has room for an acquisition may read.
	maxExcessBytes = 4 << 20
)

// acquisition is a running call of Acquire.
type acquisition struct {
	engine *Engine
	args   AcquireArgs
	term   raft.Leadership // in which the call began
	end    log.Offset      // of the records that it looks at

	censusSteps int // that it has waited for

	feeder    indexFeeder
	index     *lanes.Index // that selects its records; nil before the first selection
	fetch     lanes.Fetch
	pieces    pieces
	readBytes int // size of the last read for the response

	deferred []*deferredDecisions // of its steps before the last
	out      Delivery
}

// run acquires records. The caller holds sharePartition.acquiring.
func (a *acquisition) run() (err error) {
	a.pieces.reopen = a.reopen
	defer a.finish()
	next := step{state: deciding}
	for {
		switch next.state {
		case deciding:
			next, err = a.decide()
		case indexing:
			a.feeder.read(a.engine)
			next.state = deciding
		case reading:
			next.state, err = a.read(&next)
		case finished:
			return cmp.Or(err, a.feeder.err)
		}
	}
}

// update is Engine.update. It also fails if the term has changed since the call began, because the
// records that were read may have been replaced, or if the state's epoch is not args.StateEpoch. The
// caller holds Engine.mu.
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

// decide feeds the index the records that were read for it. Once the index has enough of them to
// select, decide acquires records.
func (a *acquisition) decide() (step, error) {
	e, f := a.engine, &a.feeder
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := a.update()
	if err != nil {
		return step{state: finished}, err
	}
	if a.out.count > 0 && s.index != a.index { // one index selects all records of a response
		return step{state: finished}, nil
	}
	switch {
	case f.pending.index == nil:
	case f.pending.index != s.index:
		if f.restarts++; f.restarts > maxRestarts {
			return step{state: finished}, nil
		}
	case e.feed(s, &f.pending, &f.found):
		if found, ok := f.reuse(e, &a.args); ok {
			a.keep(found)
		}
		e.enforce(s) // a filter may have kept the census from these records
	}
	switch {
	case s.config.Paused:
		return step{state: finished}, nil
	case s.census.isBehind(): // the next record may have expired
		f.pending = indexRead{}
		if a.censusSteps++; a.censusSteps < maxCensusSteps {
			return step{state: deciding}, nil
		}
		s.awaitsCensus = true
		return step{state: finished}, nil
	case s.leader.Counts().Acquired >= int64(s.policy.MaxLocks):
		return step{state: finished}, e.reportLimit(s, a.args.OverLimit)
	case a.index == nil && f.plan(e, s, a.end):
		return step{state: indexing}, nil
	default:
		return a.acquire(s), nil
	}
}

// acquire acquires the records that the index selects, as far as they were read, and proposes that.
// The caller holds Engine.mu.
func (a *acquisition) acquire(s *sharePartition) step {
	e := a.engine
	args := e.acquireArgs(s, &a.args)
	if a.index != s.index {
		limitRecords(&args, e.fetchLimit(s, s.available(a.end, args.Now), 0))
		a.index, a.fetch = s.index, lanes.Fetch{
			Max: args.MaxRecords, Whole: !args.RecordLimit, KeyRecords: args.KeyRecords,
			Sorts: share.Detached(args.Member), // package queue does
		}
	}
	selected := s.index.Select(&a.fetch, args, &a.pieces)
	n := countRecords(selected.Acquired)
	a.out.count += n
	s.spendCredit(n)
	if len(selected.Acquired) > 0 && args.Now < s.idleUntil {
		s.idleUntil = args.Now + graceMs // the member is about to fetch again
	}
	a.out.records.StateEpoch, a.out.alone = s.epoch, selected.Outcome == lanes.Isolated
	next := step{state: finished}
	switch {
	case selected.Outcome == lanes.MustRead:
		next = a.nextRead(s, selected.Read)
	case selected.Outcome == lanes.Drained && a.feeder.plan(e, s, a.end):
		next.state = indexing
	}

	switch {
	case len(selected.Acquired) == 0:
		e.proposePassed(s, selected.Change)
	case next.state == finished:
		a.out.proposals = append(a.out.proposals, e.propose(s, selected.Change))
	default: // this step and the next ones share an entry
		if d := e.deferChange(s, selected.Change, maxDefer); !slices.Contains(a.deferred, d) {
			a.deferred = append(a.deferred, d)
		}
		e.followUp(s)
	}
	if s.refused() {
		next.state = finished
	}
	return next
}

// nextRead returns the step that reads the next selected records. The caller holds Engine.mu.
func (a *acquisition) nextRead(s *sharePartition, wanted share.Range) step {
	if a.pieces.bytesLeft <= 0 && !a.pieces.anySize || a.pieces.bytes >= a.args.MaxBytes+maxExcessBytes {
		return step{state: finished}
	}
	// With read_uncommitted, the span may reach beyond the high watermark. The delivery of a record is
	// committed only after the record, because its entry follows the record in the log.
	to, continues := a.pieces.unread(wanted.First, a.engine.Log.ReadableEnd(false))
	rules, keys := s.index.Rules(), s.index.SelectsNeighbours(&a.fetch)
	if a.cuts() {
		to = a.engine.open.next(a.term, wanted.First, to) // open batches need no read
	}
	switch {
	case continues:
		a.readBytes = min(max(2*a.readBytes, firstReadBytes), maxReadBytes)
	case rules.Fair && !keys:
		a.readBytes = turnReadBytes
	default:
		a.readBytes = firstReadBytes
	}
	next := step{state: reading, bytes: min(a.readBytes, max(a.pieces.bytesLeft, 0))}
	next.span = readSpan{
		from: wanted.First, to: to, committed: s.config.ReadCommitted,
		keys: keys, priorities: keys && rules.Prioritized(),
	}
	if next.span.empty() {
		return step{state: finished}
	}
	if a.args.MinBytes > 1 {
		next.oldest = min(s.leader.NextAvailable(s.leader.Start(), false), wanted.First)
	}
	return next
}

// read reads records for the response, and returns the next state.
func (a *acquisition) read(r *step) (acquisitionState, error) {
	e := a.engine
	if a.out.count == 0 {
		a.dropPieces() // only a fetch that keeps no memory can wait for more
	}
	if a.out.count == 0 && a.args.MinBytes > 1 {
		if enough, err := e.hasBytes(r.oldest, a.end, a.args.MinBytes); err != nil || !enough {
			return finished, err
		}
	}
	slice, aborted, err := e.Log.Read(r.span.from, r.span.to, r.bytes, r.span.committed)
	if err != nil {
		return finished, err
	}
	defer slice.Release()
	if slice.Bytes > int64(a.pieces.bytesLeft) && !a.pieces.anySize || !a.args.Memory.Grow(slice.Bytes) {
		return finished, nil
	}
	found, err := e.scan(&slice, aborted, r.span)
	if err != nil || !a.keep(found) {
		return finished, err
	}
	return deciding, nil
}

// keep adds a piece for which memory is reserved.
func (a *acquisition) keep(found scanned) bool {
	if !a.pieces.add(found) {
		return false
	}
	a.args.Memory.Keep(len(found.data))
	return true
}

// dropPieces frees the pieces, and their memory for the next ones.
func (a *acquisition) dropPieces() {
	a.args.Memory.Keep(-a.pieces.bytes)
	a.pieces.all, a.pieces.bytes = nil, 0
}

// hasBytes says whether the batches between two offsets have at least minBytes bytes.
func (e *Engine) hasBytes(from, to log.Offset, minBytes int) (bool, error) {
	slice, _, err := e.Log.Read(from, to, minBytes, false)
	if err != nil {
		return false, err
	}
	defer slice.Release()
	return slice.Bytes >= int64(minBytes) || slice.NextOffset < to, nil
}

// finish proposes the decisions that wait for a later step, and puts the response together.
func (a *acquisition) finish() {
	defer a.dropPieces()
	if a.out.count == 0 {
		return
	}
	for _, d := range a.deferred {
		a.out.proposals = append(a.out.proposals, d.propose())
	}
	r := &a.out.records
	r.Acquired, r.MaxPriority = a.fetch.Acquired(), a.index.Rules().MaxRank
	if a.cuts() {
		r.Records = a.pieces.records(r.Acquired, a.cut)
	} else {
		r.Records = a.pieces.records(r.Acquired, nil)
	}
	a.out.size = len(r.Records)
	a.args.Memory.Keep(a.out.size)
}
