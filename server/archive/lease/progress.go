package lease

import (
	"slices"
	"time"
)

// Progress is the end of a node's part of the backup. Times are in ms since 1970.
type Progress struct {
	// Since is the time from which the node's rounds list all its objects.
	Since int64 `json:"since,omitzero"`
	// Last is the time of the node's latest object.
	Last int64 `json:"last,omitzero"`
	// Confirmed has the spans in which the node has found the backup whole for the entire cluster,
	// the oldest first. By them a reader tells an idle cluster from one that could not write.
	Confirmed []Span `json:"confirmed,omitempty"`
	// Abandoned has the confirmed spans of earlier timelines, the oldest first.
	Abandoned []Span `json:"abandoned,omitempty"`
	// Stops are the last periods in which the node was cleanly stopped, the oldest first. A stop begins
	// with the last round that had something to write, and ends at the next start. Until then To is 0.
	Stops []Span `json:"stops,omitempty"`
	// Objects are the base names of the node's latest objects. By them a reader notices that the
	// store has lost the end of the backup.
	Objects []string `json:"objects,omitempty"`
}

// Span is a first and a last time.
type Span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Each says that each round in the span was confirmed. Otherwise some may have been skipped.
	Each bool `json:"each,omitzero"`
}

const (
	// Period is the time between two rounds of the backup.
	Period = 3 * time.Second
	// SpanGap is the longest time between two points that is no gap. A change of leaders skips some.
	SpanGap  = 9 * time.Second
	maxSpans = 64
	maxStops = 16
)

// Point returns the last confirmed point, or 0.
func (p *Progress) Point() int64 {
	if len(p.Confirmed) == 0 {
		return 0
	}
	return p.Confirmed[len(p.Confirmed)-1].To
}

// Confirm makes a point the last one. It allocates a new slice. If there are too many spans, it
// joins the two that are closest, but not the last.
//
// An earlier point takes nothing back: the later ones were reported, and a restore needs their spans once a lost
// segment is put back. Only the spans of a clock that was ahead are dropped.
func (p *Progress) Confirm(point int64, now time.Time) {
	if point <= p.Point() && p.Point() <= now.UnixMilli() {
		return
	}
	spans := slices.DeleteFunc(slices.Clone(p.Confirmed), func(s Span) bool { return s.From > point })
	switch last := len(spans) - 1; {
	case last >= 0 && point <= spans[last].To,
		last >= 0 && spans[last].Each && point-spans[last].To <= Period.Milliseconds():
		spans[last].To = point
	default:
		spans = append(spans, Span{point, point, true})
	}
	if len(spans) > maxSpans {
		closest := 1
		for i := 2; i < len(spans)-1; i++ {
			if spans[i].From-spans[i-1].To < spans[closest].From-spans[closest-1].To {
				closest = i
			}
		}
		spans[closest-1].To, spans[closest-1].Each = spans[closest].To, false
		spans = slices.Delete(spans, closest, closest+1)
	}
	p.Confirmed = spans
}

// Forget drops the spans before a time, so that later ones need not be joined. The last of them stays,
// because it begins a gap.
func (p *Progress) Forget(before int64) {
	for len(p.Confirmed) > 1 && p.Confirmed[1].From <= before {
		p.Confirmed = p.Confirmed[1:]
	}
}

// Stop notes a clean stop. since is the time of the last round that had something to write.
func (p *Progress) Stop(since int64) {
	p.Stops = append(slices.Clone(p.Stops[max(len(p.Stops)+1-maxStops, 0):]), Span{From: since})
}

// resume ends the last stop, unless an earlier start has done that.
func (p *Progress) resume(now time.Time) {
	if last := len(p.Stops) - 1; last >= 0 && p.Stops[last].To == 0 {
		p.Stops = slices.Clone(p.Stops)
		p.Stops[last].To = now.UnixMilli()
	}
}

// WasStopped reports whether a time falls into a clean stop.
func (p *Progress) WasStopped(at int64) bool {
	return slices.ContainsFunc(p.Stops, func(s Span) bool { return s.From <= at && (s.To == 0 || at < s.To) })
}
