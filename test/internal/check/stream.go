package check

import (
	"math"
	"slices"
	"sort"
	"time"

	"balsa/test/internal/history"
)

// Stream describes a topic whose readers read only committed records.
type Stream struct {
	Compacted bool
	Retention time.Duration // 0: for ever
	Skew      time.Duration // by how much clocks differ
	Group     string        // must have read every record; empty: there is none
	// Complete says that the Finals are the whole topic, from which nothing was removed. Each Send
	// names its partition, and its producer retries without limit and has no transactions.
	Complete bool
}

// streamCheck has the indexes of one call of Stream.Check.
type streamCheck struct {
	Stream
	*records
	report    *Report
	commits   map[string]*history.Event   // by transaction
	byKey     map[string][]*history.Event // sends
	truncates []*history.Event
	starts    map[int32]int64            // the last known log starts
	stored    map[int32][]*history.Event // by partition and offset: the sends that readers must see
}

const endOfTime = time.Duration(math.MaxInt64)

// Check checks the events of the topic.
func (s Stream) Check(events []*history.Event, r *Report) {
	c := s.index(events, r)
	c.checkFinal(of(events, history.Final))
	c.checkReaders(events)
	c.checkGroup(events)
	if s.Complete {
		c.checkComplete(events)
	}
}

func (s Stream) index(events []*history.Event, r *Report) *streamCheck {
	c := &streamCheck{
		Stream:    s,
		records:   locate(events, func([]*history.Event, time.Duration) bool { return false }, r),
		report:    r,
		commits:   map[string]*history.Event{},
		byKey:     groupBy(of(events, history.Send), func(e *history.Event) string { return e.Key }),
		truncates: of(events, history.Truncate),
		starts:    map[int32]int64{},
		stored:    map[int32][]*history.Event{},
	}
	for _, e := range of(events, history.Commit) {
		c.commits[e.Txn] = e
	}
	for _, e := range of(events, history.Start) {
		c.starts[e.Partition] = max(c.starts[e.Partition], e.Offset)
	}
	c.findStored(c.checkTransactions(events))
	return c
}

// checkTransactions checks that no record is read before its commit. It returns the transactions
// that are known to be committed: by their producer, or because one of their records was read.
func (c *streamCheck) checkTransactions(events []*history.Event) (committed map[string]bool) {
	committed = map[string]bool{"": true}
	for txn, e := range c.commits {
		committed[txn] = e.Outcome == history.OK
	}
	for _, e := range of(events, history.Read, history.Final) {
		if sends := c.sends[e.ID]; len(sends) > 0 && c.mayBeVisible(sends[0], e.End) {
			committed[sends[0].Txn] = true
		} else if len(sends) > 0 {
			c.report.Add(AbortedRead, e, "%s read %s, but transaction %s was not committed", e.Client, e.ID, sends[0].Txn)
		}
	}
	return committed
}

func (c *streamCheck) mayBeVisible(send *history.Event, at time.Duration) bool {
	commit := c.commits[send.Txn]
	return send.Txn == "" || commit != nil && mayHaveHappened(commit, at)
}

func (c *streamCheck) findStored(committed map[string]bool) {
	for id, at := range c.places {
		if send := c.sends[id][0]; committed[send.Txn] {
			if placeOf(send) != at {
				send = new(*send)
				send.Partition, send.Offset = at.partition, at.offset
			}
			c.stored[at.partition] = append(c.stored[at.partition], send)
		}
	}
	for _, sends := range c.stored {
		slices.SortFunc(sends, byOffset)
	}
}

// mayBeGone reports whether the broker was allowed to remove a record until a time.
func (c *streamCheck) mayBeGone(send *history.Event, at time.Duration) bool {
	if send.Offset < c.starts[send.Partition] {
		truncated := slices.ContainsFunc(c.truncates, func(t *history.Event) bool {
			return t.Partition == send.Partition && t.Offset > send.Offset && mayHaveHappened(t, at)
		})
		if truncated || c.Retention > 0 && send.Begin+c.Retention-c.Skew <= at {
			return true
		}
	}
	return c.Compacted && (send.Label == history.Tombstone || slices.ContainsFunc(c.byKey[send.Key], func(other *history.Event) bool {
		there, known := c.places[other.ID]
		return (!known || there.offset > send.Offset) && mayHaveHappened(other, at) && c.mayBeVisible(other, at)
	}))
}

// checkFinal checks the content of the topic in the end.
func (c *streamCheck) checkFinal(final []*history.Event) {
	read, dense := groupBy(final, byID), !c.Compacted && !c.hasTransactions()
	for partition, reads := range groupBy(final, byPartition) {
		last := reads[len(reads)-1]
		lastOfKey := map[string]*history.Event{}
		for i, e := range reads {
			lastOfKey[e.Key] = e
			if dense && i > 0 && e.Offset > max(reads[i-1].Offset+1, c.starts[partition]) {
				c.report.Add(Gap, e, "offset %d follows %d", e.Offset, reads[i-1].Offset)
			}
		}
		for _, send := range c.stored[partition] {
			switch older := lastOfKey[send.Key]; {
			case read[send.ID] != nil, send.Offset > last.Offset && !c.acknowledgedBefore(send, last.ID):
			case !c.mayBeGone(send, last.End) && send.Txn != "":
				c.report.Add(Torn, send, "%s at %v is missing from the committed transaction %s", send.ID, placeOf(send), send.Txn)
			case !c.mayBeGone(send, last.End):
				c.report.Add(Lost, send, "%s was stored at %v, and is gone", send.ID, placeOf(send))
			case c.Compacted && older != nil && older.Offset < send.Offset && older.Offset >= c.starts[partition]:
				c.report.Add(Returned, send, "key %s has the value %s, although %s replaced it", send.Key, older.ID, send.ID)
			}
		}
	}
}

// checkComplete checks that the offsets of a partition count from 0. It also checks that a
// partition has the first records of each producer, in order, and that only unacknowledged ones
// remain.
func (c *streamCheck) checkComplete(events []*history.Event) {
	read, next := map[string]*history.Event{}, map[int32]int64{}
	for _, e := range of(events, history.Final) {
		if e.Offset != next[e.Partition] {
			c.report.Add(Gap, e, "%v is read in place of offset %d", placeOf(e), next[e.Partition])
		}
		read[e.ID], next[e.Partition] = e, e.Offset+1
	}
	for partition, sends := range groupBy(of(events, history.Send), byPartition) {
		latest := map[string]string{} // by producer: the ID
		for _, send := range sends {
			switch e, before := read[send.ID], latest[send.Client]; {
			case e == nil && send.Outcome == history.OK:
				c.report.Add(Lost, send, "%s was acknowledged at %v", send.ID, placeOf(send))
			case e == nil:
			case e.Partition != partition:
				c.report.Add(Changed, e, "%s was sent to partition %d, and is at %v", e.ID, partition, placeOf(e))
			case before == "":
			case read[before] == nil:
				c.report.Add(Lost, e, "%s is stored, but not %s before it", e.ID, before)
			case read[before].Offset > e.Offset:
				c.report.Add(Reordered, e, "%s at %v has passed %s", e.ID, placeOf(e), before)
			}
			latest[send.Client] = send.ID
		}
	}
}

func (c *streamCheck) acknowledgedBefore(send *history.Event, id string) bool {
	return slices.ContainsFunc(c.sends[id], send.Before)
}

func (c *streamCheck) hasTransactions() bool {
	for _, sends := range c.sends {
		if sends[0].Txn != "" {
			return true
		}
	}
	return false
}

// checkReaders checks that each reader gets the records of a partition in order, and all of them.
func (c *streamCheck) checkReaders(events []*history.Event) {
	type reader struct {
		client    string
		partition int32
	}
	const anywhere = -1
	next := map[reader]int64{}
	for _, e := range of(events, history.Read, history.Assign) {
		who := reader{e.Client, e.Partition}
		from := next[who]
		if next[who] = e.Offset + 1; e.Op == history.Assign {
			next[who] = anywhere
		}
		switch {
		case e.Op == history.Assign, from == anywhere:
		case e.Offset < from:
			c.report.Add(WentBack, e, "%s read %v after offset %d", e.Client, placeOf(e), from-1)
		default:
			stored := c.stored[e.Partition]
			for i := sort.Search(len(stored), func(i int) bool { return stored[i].Offset >= from }); i < len(stored) && stored[i].Offset < e.Offset; i++ {
				if !c.mayBeGone(stored[i], e.End) {
					c.report.Add(Skipped, e, "%s read %v, but not %s at %v", e.Client, placeOf(e), stored[i].ID, placeOf(stored[i]))
				}
			}
		}
	}
}

// checkGroup checks that some member of the group has read each record.
func (c *streamCheck) checkGroup(events []*history.Event) {
	if c.Group == "" {
		return
	}
	reads := slices.DeleteFunc(of(events, history.Read), func(e *history.Event) bool { return e.Group != c.Group })
	read := groupBy(reads, byID)
	for partition, reads := range groupBy(reads, byPartition) {
		last := slices.MaxFunc(reads, byOffset)
		for _, send := range c.stored[partition] {
			if read[send.ID] == nil && send.Offset < last.Offset && !c.mayBeGone(send, endOfTime) {
				c.report.Add(Skipped, send, "no member of %s read %s at %v", c.Group, send.ID, placeOf(send))
			}
		}
	}
}

// Copied checks that a pipeline has copied each record of its input once. The key of a copy is the
// ID of its original.
func Copied(input, output []*history.Event, r *Report) {
	copies := groupBy(of(output, history.Final), func(e *history.Event) string { return e.Key })
	for _, e := range of(input, history.Final) {
		switch made := copies[e.ID]; {
		case len(made) == 0:
			r.Add(Lost, e, "%s was not copied", e.ID)
		case len(made) > 1:
			r.Add(Doubled, made[1], "%s was copied as %s and as %s", e.ID, made[0].ID, made[1].ID)
		}
	}
}

// CopiedInOrder is Copied for a pipeline that keeps the partition and the order of each record, and
// writes nothing else.
func CopiedInOrder(input, output []*history.Event, r *Report) {
	Copied(input, output, r)
	originals, latest := groupBy(of(input, history.Final), byID), map[int32]int64{}
	for _, e := range of(output, history.Final) {
		switch from := originals[e.Key]; {
		case len(from) == 0 || from[0].Partition != e.Partition:
			r.Add(Changed, e, "%v has a copy of %s, which is no input of that partition", placeOf(e), e.Key)
		case from[0].Offset < latest[e.Partition]:
			r.Add(Reordered, e, "the copy of %s is behind that of offset %d", e.Key, latest[e.Partition])
		default:
			latest[e.Partition] = from[0].Offset
		}
	}
}
