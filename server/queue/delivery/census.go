package delivery

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/google/btree"

	"balsa/log"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// census has the deadlines and sizes of a group's records. Like the index, it is made from the log
// and not replicated. The window says which of its records wait. Engine.mu guards it.
type census struct {
	leader *share.Leader
	index  *lanes.Index // the census ends with it
	rules  queueing.Rules

	next log.Offset // the records below it were read
	// readAt is when to read on, in ms since 1970; 0: when there are new records.
	readAt int64
	behind bool // there is more to read or to give up than one step may

	decisions int      // that gave up records
	last      Proposal // of the last one; nil: none

	blocks  *btree.BTreeG[*block] // by offset
	due     *btree.BTreeG[*block] // those with a due time, by that
	waiting length                // of all blocks
	packed  int                   // bytes of all blocks
}

// length is a number of records, and the bytes of their values.
type length struct{ records, bytes int64 }

func (l *length) add(records, size int64) {
	l.records, l.bytes = l.records+records, l.bytes+records*size
}

// discount removes up to credit records of average size, and returns the rest of the credit.
func (l *length) discount(credit int64) int64 {
	n := min(credit, l.records)
	if n <= 0 {
		return credit
	}
	l.bytes -= int64(float64(l.bytes) * float64(n) / float64(l.records))
	l.records -= n
	return credit - n
}

// stretch is adjacent records with the same deadline and size.
type stretch struct {
	share.Range
	deadline int64 // in ms since 1970; 0: none
	size     int64 // of each value; 0 unless the queue limits bytes
}

func count(r share.Range) int64 { return int64(r.Last-r.First) + 1 }

// block packs up to blockStretches stretches into a few bytes each.
type block struct {
	share.Range
	packed   []byte
	n        int    // stretches
	deadline int64  // of the last one
	due      int64  // when Engine.review has to look at it; 0: never
	waiting  length // at the last recount
}

const (
	blockStretches = 128
	blockBytes     = 128 // the memory of a block, without packed
	atOnce         = 1   // a time that has passed
)

func newCensus(s *sharePartition) *census {
	return &census{
		leader: s.leader, index: s.index, rules: s.config.Queue,
		blocks: btree.NewG(16, func(a, b *block) bool { return a.Last < b.Last }),
		due:    btree.NewG(16, func(a, b *block) bool { return a.due < b.due || a.due == b.due && a.First < b.First }),
	}
}

// add adds records that follow all others.
func (c *census) add(s stretch) {
	b, ok := c.blocks.Max()
	if !ok || b.n == blockStretches {
		b = &block{Range: share.Range{First: s.First, Last: s.First}}
		c.blocks.ReplaceOrInsert(b)
	}
	c.packed -= cap(b.packed)
	fields := [...]int64{int64(s.First - b.Last), int64(s.Last - s.First), s.deadline - b.deadline, s.size}
	for _, field := range fields {
		b.packed = binary.AppendVarint(b.packed, field)
	}
	c.packed += cap(b.packed)
	b.Last, b.deadline, b.n = s.Last, s.deadline, b.n+1
	c.setDue(b, atOnce)
}

// stretches iterates over the stretches of b.
func (b *block) stretches(yield func(stretch) bool) {
	rest := b.packed
	field := func() int64 {
		v, n := binary.Varint(rest)
		rest = rest[n:]
		return v
	}
	for s := (stretch{Range: share.Range{Last: b.First}}); len(rest) > 0; {
		s.First = s.Last + log.Offset(field())
		s.Last = s.First + log.Offset(field())
		s.deadline += field()
		if s.size = field(); !yield(s) {
			return
		}
	}
}

// from iterates over the blocks that end at an offset or later.
func (c *census) from(o log.Offset) iter.Seq[*block] {
	return func(yield func(*block) bool) {
		c.blocks.AscendGreaterOrEqual(&block{Range: share.Range{Last: o}}, yield)
	}
}

func (c *census) setDue(b *block, at int64) {
	if b.due == at {
		return
	}
	c.due.Delete(b)
	if b.due = at; at != 0 {
		c.due.ReplaceOrInsert(b)
	}
}

// follow makes the blocks due whose records a change may have brought back after their deadline,
// or whose count it has changed. c may be nil.
func (c *census) follow(change share.Change) {
	if c == nil {
		return
	}
	touch := func(first, last log.Offset) {
		for b := range c.from(first) {
			if b.First > last {
				break
			}
			c.setDue(b, atOnce)
		}
	}
	if change.Start > 0 {
		touch(0, change.Start-1)
	}
	for _, r := range change.Runs {
		if r.State == share.Available || c.rules.Limited() {
			touch(r.First, r.Last)
		}
	}
}

func isWaiting(r share.Run) bool { return r.State == share.Available && r.Until == 0 }

// waitingIn iterates over the waiting records of a block, from an offset on.
func (c *census) waitingIn(b *block, from log.Offset) iter.Seq[stretch] {
	return func(yield func(stretch) bool) {
		run := share.Run{Last: -1}
		for s := range b.stretches {
			for next, last := max(s.First, from), s.Last; next <= last; next = s.Last + 1 {
				if next > run.Last {
					run = c.leader.At(next)
				}
				if s.First, s.Last = next, min(last, run.Last); isWaiting(run) && !yield(s) {
					return
				}
			}
		}
	}
}

// recount brings the number of waiting records in a block up to date.
func (c *census) recount(b *block) {
	var now length
	for s := range c.waitingIn(b, 0) {
		now.add(count(s.Range), s.size)
	}
	c.waiting.records += now.records - b.waiting.records
	c.waiting.bytes += now.bytes - b.waiting.bytes
	b.waiting = now
}

// unfinished returns the first offset from one on that waits, is delayed or is in flight. It looks
// no further than last.
func (c *census) unfinished(from, last log.Offset) log.Offset {
	for from <= last {
		r := c.leader.At(from)
		if r.State == share.Available || r.State == share.Acquired {
			break
		}
		from = r.Last + 1
	}
	return from
}

// prune frees the blocks whose records are all finished. c may be nil.
func (c *census) prune() {
	if c == nil {
		return
	}
	for _, b := range slices.Collect(c.from(0)) {
		if c.unfinished(b.First, b.Last) > b.Last {
			c.recount(b)
			c.setDue(b, 0)
			c.blocks.Delete(b)
			c.packed -= cap(b.packed)
		}
	}
}

// nextAlarm returns when Engine.enforce has work, unless records arrive before; 0: never.
func (c *census) nextAlarm() int64 {
	if c.behind {
		return atOnce
	}
	if b, ok := c.due.Min(); ok {
		return earliest(b.due, c.readAt)
	}
	return c.readAt
}

func (c *census) isBehind() bool { return c != nil && c.behind }

// memory estimates the bytes of c, which may be nil.
func (c *census) memory() int {
	if c == nil {
		return 0
	}
	return c.packed + c.blocks.Len()*blockBytes
}
