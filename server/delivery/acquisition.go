package delivery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/internal/lanes"
	"balsa/server/share"
)

// An acquisition first reads a small piece of the log, because many members want only a few
// records. A piece that continues another is twice as large.
const (
	turnReadBytes  = 4 << 10 // for one turn of a fair group, whose next record is probably elsewhere
	firstReadBytes = 32 << 10
	maxReadBytes   = 1 << 20
	// maxExcessBytes is how much more than its response has room for an acquisition may read.
	maxExcessBytes = 4 << 20
)

// maxRestarts is how often an acquisition begins anew because the group has another index. That happens
// after each failed proposal, so again and again while the leadership is handed over.
const maxRestarts = 2

// acquisition is a running call of Acquire. It alternates between decisions, which hold Engine.mu,
// and the reads that they ask for.
type acquisition struct {
	engine *Engine
	args   AcquireArgs
	term   raft.Leadership // in which the call began
	end    log.Offset      // of the records that it looks at

	index     *lanes.Index // that serves it; nil: it was not served yet
	fetch     lanes.Fetch
	pieces    pieces
	readBytes int // size of the last read for the response

	lesson      indexRead // the last read for the index, until it is taught
	learnt      scanned
	lessonBytes int        // size of the next read for the index
	indexed     int        // bytes that were read for the index
	effort      *cpuBudget // for the filter
	restarts    int
	unreadable  error // of a read for the index

	deferred []*deferredDecisions // of its steps before the last
	out      Delivery
}

// request is a read that a decision asks for. The zero value ends the acquisition.
type request struct {
	lesson bool     // acquisition.lesson is to be read
	span   readSpan // otherwise this, for the response
	bytes  int
	oldest log.Offset // MinBytes counts from here; only set if it is more than 1
}

// run acquires records. The caller holds sharePartition.acquiring.
func (a *acquisition) run() error {
	a.pieces.reopen = a.reopen
	defer a.finish()
	for {
		next, err := a.decide()
		more := true
		switch {
		case err != nil:
		case next.lesson:
			a.unreadable = a.learn() // the records before them can still be delivered
		case !next.span.empty():
			more, err = a.read(&next)
		default:
			more = false
		}
		if err != nil || !more {
			return cmp.Or(err, a.unreadable)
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

// decide gives the index its last lesson. Then it locks the records that were read for the response.
func (a *acquisition) decide() (request, error) {
	e := a.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := a.update()
	if err != nil || a.out.count > 0 && s.index != a.index {
		return request{}, err
	}
	if a.lesson.index != nil && a.lesson.index != s.index {
		if a.restarts++; a.restarts > maxRestarts {
			return request{}, nil
		}
	}
	if a.lesson.index != nil && e.feed(s, &a.lesson, &a.learnt) {
		a.reuseLesson()
	}
	if s.config.Paused {
		return request{}, nil
	}
	if s.leader.Counts().Acquired >= int64(s.policy.MaxLocks) {
		return request{}, e.reportLimit(s, a.args.OverLimit)
	}
	if a.index == nil && a.wantsLesson(s) {
		return request{lesson: true}, nil
	}
	return a.serve(s), nil
}

// wantsLesson says whether to read for the index, and sets a.lesson. If there is too much for a
// fetch, the background reads the rest. The caller holds Engine.mu.
func (a *acquisition) wantsLesson(s *sharePartition) bool {
	e := a.engine
	if a.lesson = e.nextIndexRead(s, indexScope{}, a.end); a.lesson.index == nil || a.unreadable != nil || s.refused() {
		a.lesson = indexRead{}
		return false
	}
	// While the background reads, a fetch that has something to deliver only looks for high priority,
	// and only until one fetch has found that there is too much to read.
	urgent := a.lesson.need.Urgent && s.filter == nil && !s.behind
	limit := maxIndexBytes
	if urgent {
		limit = maxUrgentBytes
	}
	if a.indexed < limit && !a.effort.isSpent() && (urgent || !s.indexing || s.index.Open(e.Now().UnixMilli()) == 0) {
		return true
	}
	a.lesson = indexRead{}
	e.indexLater(s, indexScope{})
	s.behind = s.indexing && (s.behind || urgent)
	return false
}

// learn reads a.lesson.
func (a *acquisition) learn() (err error) {
	if readsAhead(a.lesson.index.Rules()) {
		a.lessonBytes = maxReadBytes
	}
	if a.effort == nil && a.lesson.span.filter != nil {
		a.effort = newRequestBudget()
	}
	a.learnt, err = a.engine.readForIndex(&a.lesson, a.lessonBytes, a.effort)
	a.indexed += max(len(a.learnt.data), batchReadCost)
	a.lessonBytes = min(2*a.lessonBytes, maxReadBytes)
	return err
}

// reuseLesson keeps the records that the index has just learnt, if they are what the response would
// read next anyway. That is so for a member that keeps up. The caller holds Engine.mu.
func (a *acquisition) reuseLesson() {
	size := len(a.learnt.data)
	modest := !readsAhead(a.lesson.index.Rules()) || size <= pooledFrom || len(a.learnt.batches) == 1
	useful := a.lesson.need.Kind != lanes.InFlight && a.args.MinBytes <= 1 && !a.effort.isSpent()
	if modest && useful && a.indexed <= maxReadBytes && a.args.Memory.Grow(int64(size)) {
		a.keep(a.learnt)
	} else {
		a.engine.recycle(&a.learnt)
	}
	a.lesson, a.learnt = indexRead{}, scanned{}
}

// readsAhead says whether an index needs all records before it can choose.
func readsAhead(rules lanes.Rules) bool { return rules.Priorities || rules.Fair }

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

// serve locks the records whose turn it is, as far as they were read. The caller holds Engine.mu.
func (a *acquisition) serve(s *sharePartition) request {
	e := a.engine
	args := e.acquireArgs(s, &a.args)
	if a.index != s.index {
		limitRecords(&args, e.fetchLimit(s, int(s.index.Open(args.Now))+int(max(a.end-s.index.Fed(), 0))))
		a.index, a.fetch = s.index, lanes.Fetch{
			Max: args.MaxRecords, Whole: !args.RecordLimit, KeyRecords: args.KeyRecords,
			Sorts: share.Detached(args.Member), // package queue does
		}
	}
	served := s.index.Select(&a.fetch, args, &a.pieces)
	a.out.count += countRecords(served.Acquired)
	a.out.records.StateEpoch, a.out.alone = s.epoch, served.Outcome == lanes.Isolated
	var next request
	switch served.Outcome {
	case lanes.MustRead:
		next = a.nextRead(s, served.Read)
	case lanes.Drained:
		next.lesson = a.wantsLesson(s)
	default:
	}
	a.propose(s, served, next.lesson || !next.span.empty())
	if s.refused() {
		return request{}
	}
	return next
}

// propose proposes the decision of a step. If more steps follow, they share an entry. The caller
// holds Engine.mu.
func (a *acquisition) propose(s *sharePartition, served lanes.Selection, more bool) {
	e := a.engine
	switch {
	case len(served.Acquired) == 0:
		e.proposePassed(s, served.Change)
	case more:
		if d := e.deferChange(s, served.Change, maxDefer); !slices.Contains(a.deferred, d) {
			a.deferred = append(a.deferred, d)
		}
		e.followUp(s)
	default:
		a.out.proposals = append(a.out.proposals, e.propose(s, served.Change))
	}
}

// nextRead returns the read for the records whose turn it is. The caller holds Engine.mu.
func (a *acquisition) nextRead(s *sharePartition, wanted share.Range) request {
	if a.pieces.bytesLeft <= 0 && !a.pieces.anySize || a.pieces.bytes >= a.args.MaxBytes+maxExcessBytes {
		return request{}
	}
	// With read_uncommitted, the span may reach beyond the high watermark. The delivery of a record is
	// committed only after the record, because its entry follows the record in the log.
	to, continues := a.pieces.gap(wanted.First, a.engine.Log.ReadableEnd(false))
	rules, keys := s.index.Rules(), s.index.SelectsNeighbours(&a.fetch)
	if rules.Fair {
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
	var oldest log.Offset
	if a.args.MinBytes > 1 {
		oldest = min(s.leader.NextAvailable(s.leader.Start(), false), wanted.First)
	}
	return request{
		oldest: oldest,
		span:   readSpan{from: wanted.First, to: to, committed: s.config.ReadCommitted, keys: keys, priorities: keys && rules.Priorities},
		bytes:  min(a.readBytes, max(a.pieces.bytesLeft, 0)),
	}
}

// read reads records for the response. It returns false if it can have no more.
func (a *acquisition) read(r *request) (more bool, err error) {
	e := a.engine
	if a.out.count == 0 {
		a.dropPieces() // only a fetch that keeps no memory can wait for more
	}
	if a.out.count == 0 && a.args.MinBytes > 1 {
		if enough, err := e.hasBytes(r.oldest, a.end, a.args.MinBytes); err != nil || !enough {
			return false, err
		}
	}
	slice, aborted, err := e.Log.Read(r.span.from, r.span.to, r.bytes, r.span.committed)
	if err != nil {
		return false, err
	}
	defer slice.Release()
	if slice.Bytes > int64(a.pieces.bytesLeft) && !a.pieces.anySize || !a.args.Memory.Grow(slice.Bytes) {
		return false, nil
	}
	found, err := e.scan(slice, aborted, r.span)
	return err == nil && a.keep(found), err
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
	r.Acquired = a.fetch.Acquired()
	if a.index.Rules().Fair {
		r.Records = a.pieces.records(r.Acquired, a.cut)
	} else {
		r.Records = a.pieces.records(r.Acquired, nil)
	}
	a.out.size = len(r.Records)
	a.args.Memory.Keep(a.out.size)
}
