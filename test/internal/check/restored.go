package check

import (
	"slices"
	"time"

	"balsa/test/internal/history"
)

// Loss describes the loss of a cluster or a topic that was then restored from the backup.
type Loss struct {
	// At is the time of the loss. The backup has nothing of what happened later.
	At time.Duration
	// Safe is a time before At. The backup has everything that was acknowledged before it.
	Safe time.Duration
	// Even says that all nodes wrote their last rounds, so all partitions end at the same moment.
	Even bool
	// Restored is the time from which the history has the events of the restored topics.
	Restored time.Duration
	// Deleted names a topic that was deleted before, and its committed offsets with it.
	Deleted string
	// Untouched reports whether a recovery has left a partition and its committed offsets alone. It may be nil.
	Untouched func(topic string, partition int32) bool
}

// split returns the events of the old topic and those of the restored one.
func (l Loss) split(events []*history.Event) (old, restored []*history.Event) {
	// A dead letter is noted with the time of the death, so the events are divided by their order.
	first := slices.IndexFunc(events, func(e *history.Event) bool { return e.Op != history.Dead && e.Begin >= l.Restored })
	if first < 0 {
		return events, nil
	}
	return events[:first], events[first:]
}

func (l Loss) isSafe(e *history.Event) bool {
	return e != nil && e.Outcome == history.OK && e.End < l.Safe
}

// checkPlaces checks that restored records were sent before the loss, and are at their old places.
func (l Loss) checkPlaces(known *records, reads []*history.Event, r *Report) {
	ids := map[place]string{}
	for id, at := range known.places {
		ids[at] = id
	}
	for _, e := range reads {
		there, placed := known.places[e.ID]
		switch id := ids[placeOf(e)]; {
		case !known.wasSent(e, r), known.storedAgain[e.ID]:
		case known.sends[e.ID][0].Begin > l.At:
			r.Add(Changed, e, "%s is restored, although it was sent after the loss", e.ID)
		case placed && there != placeOf(e) && len(known.sends[e.ID]) == 1:
			r.Add(Changed, e, "%s was at %v, and is restored at %v", e.ID, there, placeOf(e))
		case id != "" && id != e.ID:
			r.Add(Changed, e, "%v had %s, and is restored with %s", placeOf(e), id, e.ID)
		}
	}
}

// oldReads returns the events of a kind, without those of records that were written after the
// restore.
func oldReads(restored []*history.Event, op history.Op) []*history.Event {
	written := groupBy(of(restored, history.Send), byID)
	return slices.DeleteFunc(of(restored, op), func(e *history.Event) bool { return written[e.ID] != nil })
}

// CheckRestored checks that each restored partition is a prefix of the old one, with all safe
// records, and that a transaction is whole or absent.
func (s Stream) CheckRestored(events []*history.Event, l Loss, r *Report) {
	old, restored := l.split(events)
	c, reads := s.index(old, new(Report)), oldReads(restored, history.Final)
	l.checkPlaces(c.records, reads, r)
	visible, last, lastOfKey := map[string]bool{}, map[int32]int64{}, map[string]*history.Event{}
	for _, e := range reads {
		if sends := c.sends[e.ID]; len(sends) > 0 {
			if visible[sends[0].Txn] = true; !c.mayBeVisible(sends[0], l.At) {
				r.Add(AbortedRead, e, "%s is restored, but transaction %s was not committed", e.ID, sends[0].Txn)
			}
		}
		last[e.Partition], lastOfKey[e.Key] = e.Offset, e
	}
	clear(c.starts)
	for _, e := range of(restored, history.Start) {
		c.starts[e.Partition] = e.Offset
	}
	read := groupBy(reads, byID)
	for partition, sends := range c.stored {
		for _, send := range sends {
			kind, why := Lost, ""
			switch {
			case l.isSafe(send) && (send.Txn == "" || l.isSafe(c.commits[send.Txn])):
				why = "it was acknowledged in time"
			case send.Txn == "" && send.Offset < last[partition]:
				why = "later records are restored"
			case send.Txn != "" && visible[send.Txn] && (l.Even || send.Offset < last[partition]):
				kind, why = Torn, "other records of transaction "+send.Txn+" are restored"
			}
			switch value := lastOfKey[send.Key]; {
			case why == "", read[send.ID] != nil:
			case s.Compacted && value != nil && value.Offset < send.Offset:
				r.Add(Returned, send, "key %s is restored with %s, not with %s, although %s", send.Key, value.ID, send.ID, why)
			case s.Compacted && value != nil, c.mayBeRemoved(send, l):
			default:
				r.Add(kind, send, "%s at %v is not restored, although %s", send.ID, placeOf(send), why)
			}
		}
	}
}

// mayBeRemoved reports whether the restored topic may lack a record and all others of its key.
func (c *streamCheck) mayBeRemoved(send *history.Event, l Loss) bool {
	if c.Compacted {
		return slices.ContainsFunc(c.byKey[send.Key], func(other *history.Event) bool {
			there, known := c.places[other.ID]
			return other.Label == history.Tombstone && (!known || there.offset >= send.Offset) && mayHaveHappened(other, l.At) && c.mayBeVisible(other, l.At)
		})
	}
	return c.Retention > 0 && send.Offset < c.starts[send.Partition] || c.mayBeGone(send, l.At)
}

// RestoredOffsets checks the committed offsets of a restored group. None is beyond the end of its
// partition. If the history has the commits, none is older than the last safe one.
func RestoredOffsets(events []*history.Event, l Loss, hasCommits bool, r *Report) {
	old, restored := l.split(events)
	ends, sets := groupBy(of(restored, history.End), byPartition), groupBy(of(old, history.Set), registerOf)
	for _, get := range of(restored, history.Get) {
		end, sets := ends[get.Partition][0].Offset, sets[registerOf(get)]
		if hasCommits && l.Untouched != nil && l.Untouched(get.Topic, get.Partition) {
			end = max(end, get.Offset) // some workloads commit any number
		}
		safe := slices.DeleteFunc(slices.Clone(sets), func(e *history.Event) bool { return !l.isSafe(e) })
		explains := func(set *history.Event) bool {
			return min(set.Offset, end) == get.Offset && mayHaveHappened(set, l.At) && !slices.ContainsFunc(safe, set.Before)
		}
		switch {
		case get.Offset > end:
			r.Add(Skipped, get, "the offset of %s/%d is restored as %d, but the partition ends at %d", get.Group, get.Partition, get.Offset, end)
		case !hasCommits, get.Offset == Unset && len(safe) == 0, slices.ContainsFunc(sets, explains):
		default:
			r.Add(WentBack, get, "the offset of %s/%d is restored as %d, which no recent commit explains", get.Group, get.Partition, get.Offset)
		}
	}
}

// RestoredCopies checks that a restored pipeline would go on exactly once: the records before its
// offsets have a copy, and the others have none.
func RestoredCopies(input, output []*history.Event, l Loss, r *Report) {
	_, input = l.split(input)
	_, output = l.split(output)
	copies := groupBy(oldReads(output, history.Final), func(e *history.Event) string { return e.Key })
	offsets := groupBy(of(input, history.Get), byPartition)
	for _, e := range oldReads(input, history.Final) {
		switch offset, made := offsets[e.Partition][0].Offset, len(copies[e.ID]); {
		case made > 1:
			r.Add(Doubled, e, "%s is restored with %d copies", e.ID, made)
		case l.Even && (made == 1) != (e.Offset < offset):
			r.Add(Torn, e, "%s at %v is restored with %d copies, and its group with the offset %d", e.ID, placeOf(e), made, offset)
		}
	}
}

// CheckRestored checks a restored queue that a worker has emptied. Messages that were safely
// accepted stay so. Other safe messages, and those that were sent after the restore, are delivered.
func (q Queue) CheckRestored(events []*history.Event, l Loss, r *Report) {
	old, restored := l.split(events)
	purges := of(old, history.Purge)
	known := locate(old, func(sends []*history.Event, by time.Duration) bool { return q.mayRepeat(sends, by, old) }, new(Report))
	l.checkPlaces(known, oldReads(restored, history.Receive), r)
	before := groupBy(of(old, history.Accept, history.Reject, history.Cancel, history.Dead), byID)
	after := groupBy(of(restored, history.Receive, history.Cancel, history.Dead), byID)
	for group, labels := range q.Groups {
		inGroup := func(e *history.Event) bool { return e.Group == group || e.Group == "" }
		for _, send := range of(events, history.Send) {
			isNew := send.Begin >= l.Restored
			ends := func(e *history.Event) bool {
				if e.Op == history.Dead {
					return e.Group == "" || e.Group == group && e.End <= l.At+q.Skew
				}
				return (e.Op == history.Purge && !e.Before(send) || e.Group == group) && mayHaveHappened(e, l.At)
			}
			accepted := slices.ContainsFunc(of(before[send.ID], history.Accept), func(e *history.Event) bool { return e.Group == group && l.isSafe(e) })
			switch {
			case accepted && len(known.sends[send.ID]) == 1 && slices.ContainsFunc(of(after[send.ID], history.Receive), inGroup):
				r.Add(AfterAccept, send, "group %s gets %s after the restore, although it was accepted in time", group, send.ID)
			case !isNew && !l.isSafe(send), labels != nil && !slices.Contains(labels, send.Label), slices.ContainsFunc(after[send.ID], inGroup):
			case isNew || !slices.ContainsFunc(before[send.ID], ends) && !slices.ContainsFunc(purges, ends):
				r.Add(Lost, send, "group %s does not get %s after the restore", group, send.ID)
			}
		}
	}
}
