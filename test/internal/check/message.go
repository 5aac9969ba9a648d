package check

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"balsa/test/internal/history"
)

// rounding covers that brokers keep times in whole milliseconds.
const rounding = 2 * time.Millisecond

// message is the history of one message in one group.
type message struct {
	Queue
	report *Report
	group  string

	send            *history.Event // the first
	acknowledged    bool
	wanted, allowed bool // by all of the group's filters, and by one of them
	place           place
	placed          bool

	deliveries []*history.Event // by count
	decisions  []*history.Event // that did not fail
	cancels    []*history.Event // that did not fail
	deaths     []*history.Event
	purges     []*history.Event // that can have removed it
}

func newMessage(q Queue, group string, sends, events, purges []*history.Event, r *Report) *message {
	m := &message{Queue: q, report: r, group: group, send: sends[0]}
	m.acknowledged = slices.ContainsFunc(sends, func(e *history.Event) bool { return e.Outcome == history.OK })
	for _, e := range events {
		switch {
		case e.Op == history.Dead && (e.Group == group || e.Group == ""):
			m.deaths = append(m.deaths, e)
		case e.Group != group, e.Outcome == history.Failed:
		case e.Op == history.Cancel:
			m.cancels = append(m.cancels, e)
		case e.Op == history.Receive:
			m.deliveries = append(m.deliveries, e)
		default:
			m.decisions = append(m.decisions, e)
		}
	}
	slices.SortStableFunc(m.deliveries, func(a, b *history.Event) int { return cmp.Compare(a.Count, b.Count) })
	for _, p := range purges {
		if !p.Before(m.send) {
			m.purges = append(m.purges, p)
		}
	}
	return m
}

func (m *message) check() {
	if len(m.deliveries) > 0 && !m.allowed {
		m.report.Add(Unwanted, m.deliveries[0], "group %s got %s, which is %s", m.group, m.send.ID, m.send.Label)
	}
	if m.acknowledged && m.wanted && !m.mayBeRemoved() && len(m.cancels) == 0 && len(of(m.decisions, history.Accept)) == 0 {
		m.report.Add(Lost, m.send, "no worker of %s accepted %s, and it is neither in the queue nor a dead letter", m.group, m.send.ID)
	}
	m.checkDeliveries()
	m.checkCancels()
	if m.Strict {
		m.checkCounts()
		m.checkLateDecisions()
	}
	for _, death := range m.deaths {
		if death.Group != "" && !m.explains(death) {
			m.report.Add(WrongDeath, death, "%s died in %s after %d deliveries: %s", death.ID, m.group, death.Count, death.Label)
		}
	}
}

// mayBeRemoved reports whether the broker can have ended the message without a worker.
func (m *message) mayBeRemoved() bool { return len(m.deaths) > 0 || len(m.purges) > 0 }

// openUntil returns the earliest time at which the message can have been done.
func (m *message) openUntil() time.Duration {
	at := endOfTime
	if m.mayBeRemoved() {
		at = 0
	}
	for _, e := range append(of(m.decisions, history.Accept, history.Reject), m.cancels...) {
		at = min(at, e.Begin)
	}
	if m.Strict {
		for _, d := range m.deliveries {
			at = max(at, d.Begin)
		}
	}
	return at
}

// checkDeliveries follows the message from one delivery to the next.
func (m *message) checkDeliveries() {
	free := m.send.Begin + m.send.Span // no later than the next delivery may begin
	for i, d := range m.deliveries {
		switch early := d.End < free-m.Skew-rounding; {
		case i == 0 && early:
			m.report.Add(Early, d, "%s got %s, which is delayed until %v", d.Client, d.ID, free)
		case i > 0 && m.deliveries[i-1].Count == d.Count:
			m.report.Add(TwoHolders, d, "%s and %s both got delivery %d of %s", m.deliveries[i-1].Client, d.Client, d.Count, d.ID)
		case early:
			m.report.Add(TwoHolders, d, "%s got %s, which is hidden until %v after its delivery to %s", d.Client, d.ID, free, m.deliveries[i-1].Client)
		case m.AllSeen && d.Count != i+1:
			m.report.Add(Miscounted, d, "%s got delivery %d of %s, but no worker got delivery %d", d.Client, d.Count, d.ID, i+1)
		case d.Count > m.MaxDeliveries:
			m.report.Add(Miscounted, d, "delivery %d of %s exceeds the limit", d.Count, d.ID)
		}
		free = max(max(free-m.Skew, d.Begin)+d.Span, d.Until)
		for _, e := range m.decisions {
			if e.Count == d.Count {
				free = m.follow(e, free, m.deliveries[i+1:])
			}
		}
	}
}

// follow takes a decision about a delivery whose lock lasts at least until held. It returns the
// earliest time for the next delivery.
func (m *message) follow(e *history.Event, held time.Duration, later []*history.Event) time.Duration {
	inTime := e.Outcome == history.OK && e.End < held-m.Skew-rounding
	switch {
	case e.Op == history.Accept || e.Op == history.Reject:
		m.checkEnd(e, inTime, later)
		return held
	case inTime:
		return e.Begin + e.Span
	}
	return min(held, e.Begin+e.Span)
}

// checkEnd checks that nothing happens to a message after a worker has ended it. A late decision
// also succeeds if the message is done already, in whichever way.
func (m *message) checkEnd(e *history.Event, inTime bool, later []*history.Event) {
	if e.Outcome != history.OK {
		return
	}
	endedByOthers := m.mayBeRemoved() || len(m.cancels) > 0 || slices.ContainsFunc(of(m.decisions, history.Accept, history.Reject), func(other *history.Event) bool {
		return other.Count > e.Count && other.Begin <= e.End
	})
	for _, d := range later {
		if inTime || !endedByOthers || e.Before(d) {
			m.report.Add(AfterAccept, d, "%s got delivery %d of %s, although %s of delivery %d succeeded", d.Client, d.Count, d.ID, e.Op, e.Count)
		}
	}
	// A worker that has lost its lock early must not be told that it accepted a dead letter.
	unexpired := slices.ContainsFunc(m.deliveries, func(d *history.Event) bool {
		return d.Count == e.Count && e.Begin < d.Expiry
	})
	i := slices.IndexFunc(m.deaths, func(death *history.Event) bool { return death.Group != "" })
	if i >= 0 && (inTime || unexpired) && e.Op == history.Accept {
		m.report.Add(WrongDeath, m.deaths[i], "%s died in %s, although %s accepted it", e.ID, m.group, e.Client)
	}
}

func (m *message) explains(death *history.Event) bool {
	switch {
	case strings.Contains(death.Label, "rejected"):
		return len(of(m.decisions, history.Reject)) > 0
	case strings.Contains(death.Label, "expired"):
		// A slow clock may have dated the message, and also its dead letter.
		return m.TTL > 0 && death.End >= m.send.Begin+m.send.Span+m.TTL-2*m.Skew-rounding
	}
	return death.Count == m.MaxDeliveries
}
