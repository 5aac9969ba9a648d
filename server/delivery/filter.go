package delivery

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/filter"
	"balsa/server/share"
)

// A share group with a filter (GroupConfig.Filter) passes the records that it does not want: they
// are archived when the group first reads them. A record that is in the group's window already is
// not filtered again, so a changed filter applies only to records that the group has not read yet.
//
// The group's next decision also replicates which records it has passed. If the leader changes
// before that, the new leader reads these records again.

const (
	// maxPassDelay is the longest time for which the leader defers the entry about passed records.
	maxPassDelay = time.Second
	// maxPassBytes bounds the bytes that one call reads in search of wanted records. The next call
	// continues there.
	maxPassBytes = 32 << 20
	// maxFilteredHandOff is the size of the largest batch that HandOff compares with filters. It is
	// small because the producer waits for the comparison.
	maxFilteredHandOff = 16 << 10
)

// setFilter compiles a filter unless s has it already. Brokers refuse invalid filters, so an error
// means that a later release has written this one.
func (s *sharePartition) setFilter(text string) error {
	if text == s.filterText {
		return nil
	}
	var policy *filter.Policy
	if text != "" {
		var err error
		if policy, err = filter.Parse(text); err != nil {
			return fmt.Errorf("%w: the filter of share group %q: %w", kerr.InvalidConfig, s.group, err)
		}
	}
	s.filterText, s.filter = text, policy
	return nil
}

// proposePassed proposes a change that acquires no records. In a group with a filter, the change
// can wait for the next decision. The caller holds e.mu.
func (e *Engine) proposePassed(s *sharePartition, c share.Change) {
	if s.filter == nil || c.Empty() {
		e.propose(s, c)
		return
	}
	e.deferChange(s, c, maxPassDelay)
	e.followUp(s)
}

// PassUnwanted makes groups with a filter pass the records that they do not want, up to the first
// one that they want. Otherwise a queue would keep these records until a member fetches. Call it now
// and then on the leader.
func (e *Engine) PassUnwanted() {
	x := &effort{left: choreEffort}
	for _, group := range e.replicated.ids() {
		e.enter(group, math.MaxInt64, 1, x)
	}
}

// enter reads the next records of a group with a filter. Records that the group wants enter its
// window; the others are passed. enter stops when the group has read up to offset to, or when limit
// records wait in the window. It does nothing while a fetch of the group reads. When x is spent, the
// work continues in the background.
func (e *Engine) enter(group string, to log.Offset, limit int, x *effort) {
	if s, _, span := e.unreadSpan(group, to, limit); span.empty() || e.isEntering(s) {
		return
	}
	for bytes, more := int64(0), x.renew(); more && !x.spent && bytes < maxPassBytes; {
		var n int64
		n, more = e.enterPiece(group, to, limit, x)
		bytes += n
	}
	if x.spent || x.left <= 0 {
		e.enterLater(group, to, limit)
	}
}

func (e *Engine) isEntering(s *sharePartition) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return s.entering
}

// enterPiece is one step of enter. It returns the number of bytes that it has read, and false if
// there is nothing more to do.
func (e *Engine) enterPiece(group string, to log.Offset, limit int, x *effort) (bytes int64, more bool) {
	s, term, span := e.unreadSpan(group, to, limit)
	if span.empty() {
		return 0, false
	}
	if x.done != nil {
		s.acquiring.Lock() // the fetch that reads may rely on this work in the background
	} else if !s.acquiring.TryLock() {
		return 0, false
	}
	defer s.acquiring.Unlock()
	slice, aborted, err := e.Log.Read(span.from, span.to, maxReadBytes, span.committed)
	if err != nil {
		return 0, false
	}
	span.effort = x
	found, err := e.scan(slice, aborted, span)
	bytes = slice.Bytes
	slice.Release()
	if err != nil || e.life.Err() != nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if again, err := e.update(group); err != nil || again != s || e.term != term || s.leader.End() != span.from {
		return 0, false // the log or the state has changed meanwhile
	}
	e.proposePassed(s, s.leader.Enter(share.EnterArgs{Now: e.Now().UnixMilli(), Policy: s.policy, Limit: limit, Batches: found.batches}))
	if x.done != nil && s.leader.Counts().Available > 0 {
		e.wakeNextFetch(s) // it need not wait for the further turns
	}
	return bytes, s.leader.End() > span.from
}

// unreadSpan returns the records that a group with a filter has not read. It is empty if the group
// has read up to offset to, or if limit records wait in its window already.
func (e *Engine) unreadSpan(group string, to log.Offset, limit int) (*sharePartition, raft.Leadership, readSpan) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil || s.filter == nil || s.config.Verdict.Dormant || s.leader.Counts().Undecided() >= int64(limit) {
		return nil, raft.Leadership{}, readSpan{}
	}
	span := e.spanOf(s, s.leader.End())
	if span.from >= to {
		span.to = span.from
	}
	return s, e.term, span
}

// wantedOf returns the records of a produced batch that a group with a filter wants. ok is false if
// b is damaged, or if the comparison would take too long because b is compressed or large, or x is
// spent. The log may write the header of b at the same time, so only h tells the offsets.
func (s *sharePartition) wantedOf(b batch.Batch, h *batch.Header, x *effort) (wanted []share.Record, ok bool) {
	if h.Codec() != batch.CodecNone || len(b) > maxFilteredHandOff || !x.renew() {
		return nil, false
	}
	wanted, err := parseRecords(b, h, readSpan{filter: s.filter, effort: x})
	return wanted, err == nil && !x.spent
}

// unread counts the records that a group has not read yet.
type unread struct {
	records  int64 // that it wants, including delayed ones
	delayed  int64 // delayed records that it wants
	unwanted []share.Range
}

// maxCountBytes is how much of the log countUnread reads at most.
const maxCountBytes = 4 << 20

// countUnread counts the records between two offsets that a group has not read yet. It reads them
// only if some can be delayed or unwanted. After maxCountBytes, at an error, or if the filter is
// too costly, it estimates the number of wanted records in the rest, and counts no more delayed
// ones.
func (e *Engine) countUnread(group string, from, to log.Offset) (n unread) {
	first, config := from, e.GroupConfig(group)
	span := e.findDelays(readSpan{from: from, to: to, unread: from, effort: newRequestEffort()})
	if config.Filter != "" && !config.Verdict.Dormant { // the count would tell what the records contain
		span.filter, _ = filter.Parse(config.Filter) // see setFilter
	}
	if span.filter == nil && !span.delays {
		n.records = max(0, int64(to-from))
		return n
	}
	now := e.Now().UnixMilli()
	for left := int64(maxCountBytes); span.from < to && left > 0 && !span.effort.spent; {
		p, err := e.readPiece(span, to)
		if err != nil {
			break
		}
		n.add(&p, span.from, now)
		span.from, left = p.next, left-p.bytes
	}
	n.estimate(first, span.from, to)
	if span.effort.spent {
		n.records = max(n.records, 1) // with 0, an autoscaler would start no worker
	}
	return n
}

// add counts the records of a piece that begins at an offset.
func (n *unread) add(p *piece, from log.Offset, now int64) {
	for _, r := range p.records {
		if r.DeliverAt > now {
			n.delayed++
		}
	}
	n.records += int64(p.next - from)
	for _, hole := range p.holes {
		n.records -= int64(hole.Last-hole.First) + 1
	}
	n.unwanted = appendRanges(n.unwanted, p.holes, math.MaxInt)
}

// estimate adds the records between from and to, which were not read. It assumes that the group
// wants the same part of them as of the records between first and from.
func (n *unread) estimate(first, from, to log.Offset) {
	if rest := int64(to - from); rest > 0 && from > first {
		n.records += int64(float64(rest) * float64(n.records) / float64(from-first))
	} else if rest > 0 {
		n.records += rest
	}
}
