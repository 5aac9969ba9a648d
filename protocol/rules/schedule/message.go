package schedule

import (
	"maps"
	"slices"
	"time"

	"balsa/protocol/rules/queueing"
)

// The headers that each message of a schedule gets.
const (
	// IDHeader has the name and the tick. A redrive may replace it.
	IDHeader = queueing.IDHeader
	// NameHeader has the name of the schedule.
	NameHeader = "balsa.schedule.name"
	// TickHeader has the tick in UTC, in the form of RFC 3339. For a run by hand it has the time of
	// that run, with a fraction of a second.
	TickHeader = "balsa.schedule.tick"
)

// The forms of TickHeader. The fraction of a second tells a run by hand from any tick.
const (
	tickLayout = time.RFC3339
	runLayout  = "2006-01-02T15:04:05.000000Z"
)

// Header is a header of a message.
type Header struct{ Name, Value string }

// IsOrigin says whether a header is NameHeader or TickHeader.
func IsOrigin(header string) bool { return header == NameHeader || header == TickHeader }

// TickHeaders returns the headers of a tick's message.
func (d *Definition) TickHeaders(name string, tick time.Time) []Header {
	return d.headers(name, tick.UTC().Format(tickLayout))
}

// RunHeaders returns the headers of the message of a run by hand.
func (d *Definition) RunHeaders(name string, now time.Time) []Header {
	return d.headers(name, now.UTC().Format(runLayout))
}

func (d *Definition) headers(name, tick string) (all []Header) {
	for _, header := range slices.Sorted(maps.Keys(d.Headers)) {
		if !IsOrigin(header) && header != queueing.UserIDHeader { // a stored schedule may have one
			all = append(all, Header{header, d.Headers[header]})
		}
	}
	return append(all, Header{IDHeader, name + "@" + tick}, Header{NameHeader, name}, Header{TickHeader, tick})
}
