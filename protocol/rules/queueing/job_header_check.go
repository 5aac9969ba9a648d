package queueing

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"balsa/protocol/rules/priority"
)

// leastTime is March 1973 in ms since 1970. A smaller time was meant as seconds, or as a delay.
const leastTime = 100_000_000_000

// HeaderChecker checks the headers of one message. Make a new one for each message.
type HeaderChecker struct {
	Now   int64 // in ms since 1970
	Ranks bool  // a priority may be a number: see ConfigMaxPriority

	delay, at, priority, ttl earlierHeader
}

// earlierHeader is the value of an earlier header.
type earlierHeader struct {
	set   bool
	value int64
}

// conflicts notes the first value, and says whether a later one differs from it.
func (a *earlierHeader) conflicts(value int64) bool {
	if !a.set {
		*a = earlierHeader{true, value}
	}
	return a.value != value
}

// Add returns an error if a header asks for a delay, priority or time to live that a queue cannot
// follow, or contradicts an earlier header. The error names the header, the value and the right form.
// A null value asks for nothing. A delay or a time in the past means "now".
func (c *HeaderChecker) Add(name, value []byte) error {
	if value == nil {
		return nil
	}
	switch string(name) {
	case DelayHeader:
		return c.addTime(DelayHeader, value, &c.delay)
	case DeliverAtHeader:
		return c.addTime(DeliverAtHeader, value, &c.at)
	case TTLHeader:
		return c.addTTL(value)
	case priority.Header:
		if c.Ranks {
			return c.addRank(value)
		}
		level, err := priority.Parse(string(value))
		if err != nil || len(value) > maxHeaderValue {
			return headerError(priority.Header, value, "want high, normal or low")
		}
		if c.priority.conflicts(int64(level)) {
			return headerError(priority.Header, value, repeatedHeader)
		}
	}
	return nil
}

const repeatedHeader = "the message has this header twice, with different values"

func (c *HeaderChecker) addTime(name string, value []byte, earlier *earlierHeader) error {
	const want = "want milliseconds since 1970, or a time with a zone such as 2030-01-31T08:00:00Z"
	ms, ok := HeaderMillis(name, value)
	switch {
	case !ok && name == DelayHeader:
		return headerError(name, value, "want milliseconds in decimal digits and without a unit, such as 60000")
	case !ok:
		return headerError(name, value, want)
	case name == DelayHeader && ms > MaxDelay.Milliseconds():
		return headerError(name, value, "want milliseconds, for 10 years at most; a time belongs in "+DeliverAtHeader)
	case name == DeliverAtHeader && 0 < ms && ms < leastTime:
		return headerError(name, value, "this looks like seconds; "+want)
	case name == DeliverAtHeader && ms > c.Now+MaxDelay.Milliseconds():
		return headerError(name, value, "this is more than 10 years ahead, or in micro- or nanoseconds; "+want)
	case earlier.conflicts(ms):
		return headerError(name, value, repeatedHeader)
	case c.delay.value > 0 && c.at.value > 0:
		return headerError(name, value, "a message can have only one of "+DelayHeader+" and "+DeliverAtHeader)
	}
	return nil
}

func (c *HeaderChecker) addTTL(value []byte) error {
	ms, ok := TTLMillis(value)
	switch {
	case !ok:
		return headerError(TTLHeader, value, "want milliseconds without a unit, from 0 to 10 years, such as 60000")
	case c.ttl.conflicts(ms):
		return headerError(TTLHeader, value, repeatedHeader)
	}
	return nil
}

func (c *HeaderChecker) addRank(value []byte) error {
	rank, ok := priority.Rank(value)
	switch {
	case !ok || len(value) > maxHeaderValue:
		return headerError(priority.Header, value, "want high, normal or low, or a number from 0 to 255")
	case c.priority.conflicts(int64(rank)):
		return headerError(priority.Header, value, repeatedHeader)
	}
	return nil
}

func headerError(name string, value []byte, remedy string) error {
	return fmt.Errorf("header %s has the value %.40q: %s", name, string(value), remedy)
}

// IsJobHeader says whether a header asks for a delay or a priority.
func IsJobHeader(name []byte) bool {
	return string(name) == DelayHeader || string(name) == DeliverAtHeader || string(name) == priority.Header
}

// MisspeltHeader returns an error if a name is probably meant as one of the headers that a queue
// follows: it differs in letter case, in punctuation or in its end.
func MisspeltHeader(name []byte) error {
	if IsJobHeader(name) || string(name) == IDHeader || string(name) == TTLHeader {
		return nil
	}
	var buffer [32]byte
	letters := buffer[:0]
	for _, c := range name[:min(len(name), len(buffer))] {
		if c |= 0x20; 'a' <= c && c <= 'z' {
			letters = append(letters, c)
		}
	}
	rest, ok := bytes.CutPrefix(letters, []byte(HeaderPrefix))
	begins := func(s string) bool { return bytes.HasPrefix(rest, []byte(s)) }
	var meant string
	switch {
	case !ok:
		return nil
	case begins("delay"):
		meant = DelayHeader
	case begins("deliverat"), begins("deliveryat"), begins("deliverafter"), begins("deliverytime"):
		meant = DeliverAtHeader
	case begins("ttl"):
		meant = TTLHeader
	case begins("prio"):
		meant = priority.Header
	case begins("dedup"):
		meant = IDHeader
	default:
		return nil
	}
	return fmt.Errorf("header %.60q means nothing to a queue: want %s", string(name), meant)
}

// Header is a header of a message. It has the fields of kgo.RecordHeader.
type Header = struct {
	Key   string
	Value []byte
}

// CheckTyped checks headers that a person has typed, before the queue is known. It refuses what every
// queue would refuse, and misspelt names.
func CheckTyped[H ~Header](now time.Time, headers ...H) error {
	c := HeaderChecker{Now: now.UnixMilli(), Ranks: true}
	for _, header := range headers {
		h := Header(header)
		if err := cmp.Or(MisspeltHeader([]byte(h.Key)), c.Add([]byte(h.Key), h.Value)); err != nil {
			return err
		}
	}
	return nil
}
