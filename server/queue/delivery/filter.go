package delivery

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/filter"
	"balsa/server/queue/share"
)

// A share group with a filter (GroupConfig.Filter) passes the records that it does not want: they
// are discarded when the group's window reaches them. A changed filter applies to the records that
// were never delivered, because the group's index is made anew.
//
// The group's next decision also replicates which records it has passed. If the leader changes
// before that, the new leader reads these records again.

const (
	// maxPassDelay is the longest time for which the leader defers the entry about passed records.
	maxPassDelay = time.Second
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
	s.filterText, s.filter, s.index = text, policy, nil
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

// wantedOf returns the records of a produced batch that a group with a filter wants. ok is false if
// b is damaged, or if the comparison would take too long because b is compressed or large, or the
// budget is spent. The log may write the header of b at the same time, so only h tells the offsets.
func (s *sharePartition) wantedOf(b batch.Batch, h *batch.Header, budget *cpuBudget) (wanted []share.Record, ok bool) {
	if h.Codec() != batch.CodecNone || len(b) > maxFilteredHandOff || !budget.renew() {
		return nil, false
	}
	wanted, err := parseRecords(b, h, readSpan{filter: s.filter, budget: budget})
	return wanted, err == nil && !budget.spent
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
	span := e.findDelays(e.forGroup(readSpan{from: from, to: to, unread: from, budget: newRequestBudget()}, group))
	if config.Filter != "" && !config.Verdict.Dormant { // the count would tell what the records contain
		span.filter, _ = filter.Parse(config.Filter) // see setFilter
	}
	if span.filter == nil && !span.delays {
		n.records = max(0, int64(to-from))
		return n
	}
	now := e.Now().UnixMilli()
	for left := int64(maxCountBytes); span.from < to && left > 0 && !span.budget.spent; {
		p, err := e.readPiece(span, to)
		if err != nil {
			break
		}
		n.add(&p, span.from, now)
		span.from, left = p.next, left-p.bytes
	}
	n.estimate(first, span.from, to)
	if span.budget.spent {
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
