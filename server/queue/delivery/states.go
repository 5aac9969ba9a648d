package delivery

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

const (
	// maxListedRuns bounds the runs in a response of States.
	maxListedRuns = 500
	// maxVisitedRuns bounds the runs that States looks at. They take a few milliseconds.
	maxVisitedRuns = 200_000
)

// States returns the states of a group's records from an offset on, and acquires none of them. It
// reads at most one piece of the log. The Holder of a run is a member id. For a group without a
// state on this partition no record is done.
//
// Errors: NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR.
func (e *Engine) States(q queueing.StateQuery) (queueing.States, error) {
	l, err := e.newListing(q)
	if err != nil {
		return queueing.States{}, err
	}
	l.list()
	return queueing.States{Runs: l.runs, Next: int64(l.next)}, l.err
}

// listing is one call of States. It works on copies, without Engine.mu.
type listing struct {
	engine *Engine
	only   queueing.State
	window *share.Partition
	errors workerErrors
	// unread is the offset from which on the window may lack the delays of records, and may have
	// records that are aborted, or that the filter does not want. The log tells these.
	unread log.Offset
	span   readSpan
	piece  *piece // nil until it is needed

	next log.Offset // the first offset that is not listed
	runs []queueing.StateRun
	err  error
}

func (e *Engine) newListing(q queueing.StateQuery) (*listing, error) {
	l := &listing{engine: e, only: q.Only}
	l.span = e.findDelays(e.forGroup(readSpan{to: e.Log.HighWatermark(), budget: newRequestBudget()}, q.Group))
	e.mu.Lock()
	defer e.mu.Unlock()
	switch s, err := e.update(q.Group); {
	case errors.Is(err, kerr.GroupIDNotFound):
		l.window = share.New(e.Log.LogStart())
	case err != nil:
		return nil, err
	default:
		l.window, l.errors, l.unread = s.leader.Partition(), s.errors.snapshot(), s.index.Fed()
		l.span.filter, l.span.committed = s.filter, s.config.ReadCommitted
		if s.filter != nil || l.span.committed || s.index.HasUnwanted() {
			l.unread = min(l.unread, l.window.End())
		}
	}
	if q.Only == queueing.InFlight || !l.span.delays && l.span.filter == nil && !l.span.committed {
		l.unread = l.span.to // the log would change nothing
	}
	l.next = max(log.Offset(q.From), l.window.Start())
	return l, nil
}

// list lists the window, and then the records beyond it.
func (l *listing) list() {
	visited := 0
	for r := range l.window.Runs(l.next) {
		if visited++; visited > maxVisitedRuns || !l.listRun(r) {
			return
		}
	}
	l.listRun(share.Run{Last: l.span.to - 1, State: share.Available})
}

// listRun lists a run from l.next on. It returns false if the response ends within the run.
func (l *listing) listRun(r share.Run) bool {
	untouched := r.State == share.Available && r.Until == 0 && r.DeliveryCount == 0 && !r.Promoted()
	for last := min(r.Last, l.span.to-1); l.next <= last; {
		if len(l.runs) >= maxListedRuns {
			return false
		}
		part := r
		part.First, part.Last = l.next, last
		switch {
		case !untouched:
		case l.next < l.unread:
			part.Last = min(last, l.unread-1)
		case l.read():
			part = l.piece.firstRun(part, l.span.now)
		default:
			return false
		}
		l.add(part)
	}
	return true
}

// read says whether l.piece has the offset l.next. The first call reads the piece.
func (l *listing) read() bool {
	if l.piece == nil {
		l.span.from, l.span.unread, l.piece = l.next, l.next, &piece{}
		*l.piece, l.err = l.engine.readPiece(l.span, l.span.to)
		if errors.Is(l.err, kerr.OffsetOutOfRange) { // the records were deleted just now
			l.next, l.err = max(l.next, l.engine.Log.LogStart()), nil
		} else if l.err == nil && l.piece.next <= l.next { // the filter is too costly for this record
			l.runs = append(l.runs, queueing.StateRun{
				First: int64(l.next), Last: int64(l.next), State: queueing.UnknownState,
			})
			l.next++
		}
	}
	return l.next < l.piece.next
}

// firstRun returns the beginning of an Available run with the state that the log shows: unwanted,
// delayed or due. It drops the part of the piece before the run.
func (p *piece) firstRun(r share.Run, now int64) share.Run {
	for len(p.holes) > 0 && p.holes[0].Last < r.First {
		p.holes = p.holes[1:]
	}
	for len(p.records) > 0 && (p.records[0].Offset < r.First || p.records[0].DeliverAt <= now) {
		p.records = p.records[1:]
	}
	r.Last = min(r.Last, p.next-1)
	if len(p.holes) > 0 {
		if p.holes[0].First <= r.First {
			return share.Run{First: r.First, Last: min(r.Last, p.holes[0].Last), State: share.Archived}
		}
		r.Last = min(r.Last, p.holes[0].First-1)
	}
	if len(p.records) > 0 {
		if p.records[0].Offset == r.First {
			return share.Run{First: r.First, Last: r.First, State: share.Available, Until: p.records[0].DeliverAt}
		}
		r.Last = min(r.Last, p.records[0].Offset-1)
	}
	return r
}

// add adds a run to the response if it is wanted, and moves l.next. A record with an error is a run
// by itself, so add may take only the beginning of r.
func (l *listing) add(r share.Run) {
	run := queueing.StateRun{First: int64(r.First), Deliveries: int(r.DeliveryCount)}
	switch {
	case r.State == share.Acquired:
		run.State, run.Until, run.Holder = queueing.InFlight, r.Until, r.Member
	case r.State == share.Available && r.Until > l.span.now:
		run.State, run.Until = queueing.Delayed, r.Until
	case r.State == share.Available:
		run.State = queueing.Waiting
	}
	if run.State != "" && (l.only == "" || l.only == run.State) {
		if failed, ok := l.errors.first(r.First, r.Last); ok && failed.offset == r.First {
			r.Last, run.Error = r.First, failed.describe(r.DeliveryCount)
		} else if ok {
			r.Last = failed.offset - 1
		}
		run.Last = int64(r.Last)
		l.runs = append(l.runs, run)
	}
	l.next = r.Last + 1
}
