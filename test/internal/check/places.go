package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"balsa/test/internal/history"
)

type place struct {
	partition int32
	offset    int64
}

func placeOf(e *history.Event) place { return place{e.Partition, e.Offset} }

func (p place) String() string { return fmt.Sprintf("%d@%d", p.partition, p.offset) }

func byOffset(a, b *history.Event) int { return cmp.Compare(a.Offset, b.Offset) }

func byPartition(e *history.Event) int32 { return e.Partition }

// records is what producers and consumers together know about the records of a topic.
type records struct {
	sends  map[string][]*history.Event // by ID; several if the sender repeated the record
	places map[string]place            // by ID
	// storedAgain has the IDs that are stored twice with a reason. Other checks leave them out.
	storedAgain map[string]bool
}

// locate checks that each record has one place and each place one record. It also checks that
// consumers read only records that were sent.
//
// mayRepeat says whether several sends of one ID may store it again, no later than a time.
func locate(events []*history.Event, mayRepeat func(sends []*history.Event, by time.Duration) bool, r *Report) *records {
	known := &records{groupBy(of(events, history.Send), byID), map[string]place{}, map[string]bool{}}
	ids := map[place]string{}
	for _, e := range of(events, history.Send, history.Read, history.Final, history.Receive, history.Dead) {
		if e.Outcome != history.OK || !known.wasSent(e, r) || e.Offset < 0 {
			continue
		}
		here, sends := placeOf(e), known.sends[e.ID]
		if id, taken := ids[here]; taken && id != e.ID {
			r.Add(Changed, e, "%v has %s for %s, and had %s before", here, e.ID, e.Client, id)
		}
		switch there, stored := known.places[e.ID]; {
		case !stored || there == here:
		case len(sends) > 1 && mayRepeat(sends, max(storedBy(events, here), storedBy(events, there))):
			known.storedAgain[e.ID] = true
		default:
			r.Add(Doubled, e, "%s is at %v and at %v", e.ID, there, here)
		}
		ids[here], known.places[e.ID] = e.ID, here
	}
	known.checkOrder(events, r)
	return known
}

// storedBy returns when a client first knew of the record at a place, or of one behind it.
func storedBy(events []*history.Event, p place) time.Duration {
	first := time.Duration(math.MaxInt64)
	for _, e := range of(events, history.Send, history.Read, history.Final, history.Receive) {
		if e.Outcome == history.OK && e.Partition == p.partition && e.Offset >= p.offset {
			first = min(first, e.End)
		}
	}
	return first
}

// wasSent reports whether an event is about a record that a producer has sent.
func (k *records) wasSent(read *history.Event, r *Report) bool {
	sends := k.sends[read.ID]
	switch {
	case read.Op == history.Send:
		return true
	case read.Op == history.Dead: // a dead letter may lack its record
		return len(sends) > 0
	case len(sends) == 0:
		r.Add(Changed, read, "%s got a record at %v that nobody has sent", read.Client, placeOf(read))
	case read.Key != sends[0].Key:
		r.Add(Changed, read, "%s has the key %q, not %q", read.ID, read.Key, sends[0].Key)
	case !slices.ContainsFunc(sends, func(s *history.Event) bool { return s.Outcome != history.Failed }):
		r.Add(Refused, read, "%s got %s, whose sender was told that it is not stored: %s", read.Client, read.ID, sends[0].Err)
	default:
		return true
	}
	return false
}

// checkOrder checks that acknowledged records are in the order of their producer, and behind all
// records that were acknowledged before they were sent.
func (k *records) checkOrder(events []*history.Event, r *Report) {
	acknowledged := slices.DeleteFunc(of(events, history.Send), func(e *history.Event) bool {
		return e.Outcome != history.OK || e.Offset < 0 || len(k.sends[e.ID]) > 1
	})
	for _, sends := range groupBy(acknowledged, byPartition) {
		latest := map[string]*history.Event{} // by producer
		for _, e := range sends {
			if before := latest[e.Client]; before != nil && before.Offset > e.Offset {
				r.Add(Reordered, e, "%s sent %s before %s, but they are at %v and %v", e.Client, before.ID, e.ID, placeOf(before), placeOf(e))
			}
			latest[e.Client] = e
		}
		slices.SortFunc(sends, byOffset)
		youngest := sends[0]
		for _, e := range sends {
			if e.Before(youngest) {
				r.Add(Reordered, e, "%s was acknowledged before %s was sent, but is behind it", e.ID, youngest.ID)
			}
			if e.Begin > youngest.Begin {
				youngest = e
			}
		}
	}
}
