package share

import (
	"fmt"
	"math"
	"slices"
)

// model is a simple, slow specification of a share partition and its Leader. It keeps a state for
// each offset and looks at one offset after the other.
type model struct {
	start     Offset
	recs      []rec // of start, start+1, ...
	handovers *int  // deliveries so far, including deliveries that a failover has undone
}

type rec struct {
	state  State
	count  int16
	member string
	until  int64
	reason Reason

	spent   bool
	overdue bool // it was acquired when it expired

	last  *handover // the latest delivery that counts
	first uint32
}

// handover is one delivery of a record.
type handover struct {
	number   int // in the order of the test
	before   *handover
	returned bool // the member never saw the record
}

func (m *model) clone() *model { return &model{m.start, append([]rec(nil), m.recs...), m.handovers} }

func (m *model) end() Offset { return m.start + Offset(len(m.recs)) }

func (m *model) at(o Offset) *rec { return &m.recs[o-m.start] }

func (m *model) tracked(o Offset) bool { return m.start <= o && o < m.end() }

func (m *model) extend(o Offset) *rec {
	if o != m.end() {
		panic(fmt.Sprintf("the window ends at %d and is extended by %d", m.end(), o))
	}
	m.recs = append(m.recs, rec{})
	return m.at(o)
}

// reach extends the window to an offset.
func (m *model) reach(o Offset) *rec {
	for m.end() <= o {
		m.extend(m.end())
	}
	return m.at(o)
}

// state returns the state of an offset in the window or beyond it.
func (m *model) state(o Offset) *rec {
	if m.tracked(o) {
		return m.at(o)
	}
	return &rec{}
}

func (r *rec) undecided() bool { return r.state == Available || r.state == Acquired }

func (r *rec) ready() bool { return r.state == Available && r.until == 0 }

func (r *rec) become(s State) { *r = rec{state: s} }

func (r *rec) giveUp(p Policy, why Reason) {
	if p.DeadLetters {
		*r = rec{state: Archiving, count: r.count, reason: why}
		return
	}
	r.become(Archived)
}

func (r *rec) release(p Policy, until int64) {
	if p.DeliveryLimit > 0 && r.count >= p.DeliveryLimit {
		r.giveUp(p, DeliveryLimit)
		return
	}
	r.state, r.until, r.member, r.spent = Available, until, "", false
	if r.overdue {
		r.giveUp(p, Expired)
	}
}

func (m *model) pass() {
	for len(m.recs) > 0 && (m.recs[0].state == Acknowledged || m.recs[0].state == Archived) {
		m.start, m.recs = m.start+1, m.recs[1:]
	}
}

func (m *model) setStart(to Offset) { m.start, m.recs = to, nil }

func (m *model) advanceStart(to Offset) {
	for m.start < to {
		if len(m.recs) > 0 {
			m.recs = m.recs[1:]
		}
		m.start++
	}
	m.pass()
}

func (m *model) forgetOverdue() {
	for i := range m.recs {
		m.recs[i].overdue = false
	}
}

func (m *model) counts() (c Counts) {
	for _, r := range m.recs {
		switch r.state {
		case Available:
			if r.until == 0 {
				c.Available++
			} else {
				c.Delayed++
			}
		case Acquired:
			c.Acquired++
		case Archiving:
			c.Archiving++
		default:
			c.Decided++
		}
	}
	return c
}

func (m *model) nextDeadline() (next int64) {
	for _, r := range m.recs {
		if r.undecided() && r.until > 0 && (next == 0 || r.until < next) {
			next = r.until
		}
	}
	return next
}

// delivered is one record of an acquisition.
type delivered struct {
	offset Offset
	count  int16
	first  uint32
}

// modelAcquire is the state of one acquire.
type modelAcquire struct {
	*model
	args      AcquireArgs
	until     int64
	taken     int
	cap       int // of taken, from RecordLimit and isolation
	isolating bool
	stopped   bool
	out       []delivered
}

// acquire locks the candidates in their order, until a limit is reached.
func (m *model) acquire(args AcquireArgs, plog []Batch, candidates []Offset, fed Offset) []delivered {
	a := &modelAcquire{model: m, args: args, cap: math.MaxInt}
	a.until = args.Now + args.Policy.LockMs
	if args.LockMs > 0 {
		a.until = args.Now + args.LockMs
	}
	if args.RecordLimit {
		a.cap = args.MaxRecords
	}
	var last Batch
	for _, o := range candidates {
		b := plog[slices.IndexFunc(plog, func(b Batch) bool { return o <= b.Last })]
		// A full fetch takes the rest of its batch, as far as the index knows it. After a failover the
		// index may know only a part.
		if a.stopped || (a.taken >= args.MaxRecords || a.isolating) && (b.Last != last.Last || o >= fed) {
			break
		}
		a.take(b, o, m.state(o).count)
		last = b
	}
	m.pass()
	return a.out
}

func (a *modelAcquire) take(b Batch, o Offset, count int16) {
	p := a.args.Policy
	// Isolation begins after max(2, ceil(limit/2)) deliveries, as in Kafka.
	if half := max(2, int(math.Ceil(float64(p.DeliveryLimit)/2))); p.DeliveryLimit > 2 && int(count) >= half {
		last := count >= p.DeliveryLimit-1
		if (a.taken > 0 || a.args.Others) && (last || !a.isolating) {
			a.stopped = true
			return
		}
		size := min(int(b.Last-b.First)+1, a.args.MaxRecords)
		for range int(count) - half + 1 {
			size /= 2
		}
		if !a.isolating {
			a.cap = min(a.cap, max(size, 1))
		}
		if last {
			a.cap = 1
		}
		a.isolating = true
	}
	if a.taken >= a.cap || a.counts().Acquired >= int64(p.MaxLocks) {
		a.stopped = true
		return
	}
	r := a.reach(o)
	r.state, r.member, r.until, r.count = Acquired, a.args.Member, a.until, count+1
	a.taken++
	*a.handovers++
	r.last = &handover{number: *a.handovers, before: r.last}
	if count == 0 {
		r.first = uint32(a.args.Now / 1000)
	}
	a.out = append(a.out, delivered{o, r.count, r.first})
	a.stopped = a.taken >= a.cap || a.counts().Acquired >= int64(p.MaxLocks)
}

// acknowledge gets the leader's past, because restarts decide how much of it a leader knows.
func (m *model) acknowledge(args AcknowledgeArgs, known past) error {
	last := Offset(-1)
	for _, ack := range args.Acks {
		if ack.First < 0 || ack.Last < ack.First || len(ack.Types) != 1 && len(ack.Types) != int(ack.Last-ack.First)+1 {
			return ErrInvalidRequest
		}
		for _, t := range ack.Types {
			if t > Return {
				return ErrInvalidRequest
			}
			if t == Renew && !args.Policy.Renew {
				return ErrInvalidRecordState
			}
		}
		if ack.First <= last {
			return ErrInvalidRequest
		}
		last = ack.Last
		for o := ack.First; o <= ack.Last && o < m.start; o++ {
			givenUp := slices.ContainsFunc(known.givenUp, func(r Range) bool { return r.First <= o && o <= r.Last })
			switch t := ack.typeOf(o); {
			case givenUp && (t == Accept || t == Release), t == Renew, Detached(args.Member) && (t == Release || t == Reject):
				return ErrInvalidRecordState
			}
		}
		if ack.Last >= m.start && ack.Last >= m.end() {
			if ack.Delivery != 0 {
				return ErrInvalidRecordState
			}
			return ErrInvalidRequest
		}
		for o := max(ack.First, m.start); o <= ack.Last; o++ {
			if !m.permits(args, ack, m.at(o), o < known.repeatedBelow) {
				return ErrInvalidRecordState
			}
		}
	}
	for _, ack := range args.Acks {
		for o := max(ack.First, m.start); o <= ack.Last; o++ {
			m.acknowledgeOne(args, m.at(o), ack.typeOf(o))
		}
	}
	m.pass()
	return nil
}

func (m *model) permits(args AcknowledgeArgs, ack Ack, r *rec, repeated bool) bool {
	mine := r.state == Acquired && r.member == args.Member && (ack.Delivery == 0 || ack.Delivery == r.count)
	if mine && r.until > args.Now {
		return true
	}
	if ack.Delivery == 0 || len(ack.Types) != 1 || ack.Types[0] != Accept {
		return false
	}
	late := mine || r.state == Available && r.count == ack.Delivery && r.until == 0 && !r.spent && !repeated
	return r.state == Acknowledged || late && !args.Policy.Ordered
}

func (m *model) acknowledgeOne(args AcknowledgeArgs, r *rec, t AckType) {
	if r.state == Acknowledged {
		return
	}
	switch t {
	case Gap:
		r.become(Archived)
	case Accept:
		r.become(Acknowledged)
	case Release:
		if args.DelayMs > 0 {
			r.release(args.Policy, args.Now+args.DelayMs)
		} else {
			r.release(args.Policy, 0)
		}
		r.spent = r.state == Available
	case Return:
		r.last.returned = true
		r.state, r.until, r.member, r.count, r.last = Available, 0, "", r.count-1, r.last.before
		if r.count == 0 {
			r.first = 0
		}
		if limit := args.Policy.DeliveryLimit; limit > 0 && r.count >= limit {
			r.giveUp(args.Policy, DeliveryLimit)
		} else if r.overdue {
			r.giveUp(args.Policy, Expired)
		}
	case Reject:
		r.giveUp(args.Policy, Rejected)
	case Renew:
		r.until = args.Now + args.Policy.LockMs
		if args.LockMs > 0 {
			r.until = args.Now + args.LockMs
		}
	}
}

func (m *model) tick(now int64, p Policy) {
	for i := range m.recs {
		switch r := &m.recs[i]; {
		case r.state == Acquired && r.until <= now:
			r.release(p, 0)
		case r.state == Available && r.until <= now:
			r.until = 0
		}
	}
	m.pass()
}

func (m *model) releaseMember(member string, p Policy) {
	for i := range m.recs {
		if r := &m.recs[i]; r.state == Acquired && r.member == member {
			r.release(p, 0)
		}
	}
	m.pass()
}

func (m *model) expireBelow(to Offset, p Policy, exempt ...Record) {
	m.forgetOverdue()
	lives := map[Offset]Record{}
	for _, r := range exempt {
		lives[r.Offset] = r
	}
	for m.end() < to {
		o := m.end()
		m.extend(o).until = lives[o].DeliverAt
	}
	for o := m.start; o < to; o++ {
		if _, exempt := lives[o]; exempt {
			continue
		}
		if r := m.at(o); r.state == Available {
			r.giveUp(p, Expired)
		} else {
			r.overdue = r.state == Acquired
		}
	}
	m.pass()
}

func (m *model) archiving(limit int) []Offset {
	var offsets []Offset
	for i, r := range m.recs {
		if r.state == Archiving && len(offsets) < limit {
			offsets = append(offsets, m.start+Offset(i))
		}
	}
	return offsets
}

func (m *model) deadLettersWritten(runs []Run) {
	for _, run := range runs {
		for o := max(run.First, m.start); o <= run.Last && o < m.end(); o++ {
			if r := m.at(o); r.state == Archiving {
				r.become(Archived)
			}
		}
	}
	m.pass()
}

// difference describes the first difference between a partition and the model; "" if there is none.
func (m *model) difference(p *Partition) string {
	if p.Start() != m.start || p.End() != m.end() {
		return fmt.Sprintf("window %d to %d, want %d to %d", p.Start(), p.End(), m.start, m.end())
	}
	if p.Counts() != m.counts() {
		return fmt.Sprintf("counts %+v, want %+v", p.Counts(), m.counts())
	}
	for run := range p.Runs(p.Start()) {
		for o := run.First; o <= run.Last; o++ {
			r := m.at(o)
			want := Run{o, o, r.state, r.reason, r.count, r.first, r.member, r.until, 0}
			if r.spent {
				want.marks = spent
			}
			if got := run.withRange(o, o); got != want {
				return fmt.Sprintf("offset %d is %+v, want %+v", o, got, want)
			}
		}
	}
	return ""
}
