package check

import (
	"slices"
	"time"

	"balsa/protocol/rules/priority"
	"balsa/test/internal/history"
)

// passes is how many more urgent messages pass a waiting level before it gets one.
const passes = 20

// turns checks the order in which a group's only worker got single messages from one leader.
type turns struct {
	Queue
	report   *Report
	events   []*history.Event // the Turns, in their order
	messages []*message
}

func (q Queue) checkTurns(messages []*message, events []*history.Event, r *Report) {
	t := turns{q, r, events, messages}
	for i := range events {
		t.checkPriority(i)
		if q.Fair {
			t.checkFairness(i)
		}
	}
}

// level returns the priority of a Turn or a Send. Order wins over priorities.
func (t turns) level(e *history.Event) priority.Level {
	if t.Ordered {
		return priority.Normal
	}
	return e.Priority
}

// waiting returns the messages that the leader could have chosen at all turns from first to last. The
// proof is that they were due before, and had their first delivery afterwards.
func (t turns) waiting(first, last int) (sends []*history.Event) {
	for _, m := range t.messages {
		due := m.send.Outcome == history.OK && m.send.End+m.send.Span+t.Skew+rounding < t.events[first].Begin
		if due && len(m.deliveries) > 0 && m.deliveries[0].Count == 1 && m.deliveries[0].Begin >= t.events[last].End {
			sends = append(sends, m.send)
		}
	}
	return sends
}

// checkPriority checks that a turn passes no more urgent message without a reason, and that it starves
// no less urgent one.
func (t turns) checkPriority(i int) {
	turn := t.events[i]
	for _, send := range t.waiting(i, i) {
		if t.level(send) > t.level(turn) && t.passed(i, t.level(turn)) < passes {
			t.report.Add(Overtaken, turn, "%s is %v, and came before %s, which is %v", turn.ID, turn.Priority, send.ID, send.Priority)
			return
		}
	}
	// If normal and low are due at the same turn, low also waits for normal and for one more high message.
	const longest = passes + 3
	if i+1 < longest {
		return
	}
	for _, send := range t.waiting(i+1-longest, i) {
		if t.passed(i+1, t.level(send)) >= longest {
			t.report.Add(Starved, turn, "%s is %v, and %d more urgent messages have passed it", send.ID, send.Priority, longest)
			return
		}
	}
}

// passed counts the more urgent turns before the i-th since the last one of a level.
func (t turns) passed(i int, level priority.Level) (n int) {
	for _, e := range slices.Backward(t.events[:i]) {
		switch {
		case t.level(e) == level:
			return n
		case t.level(e) > level:
			n++
		}
	}
	return n
}

// checkFairness checks that a key has no second turn before all waiting keys of its level had one.
func (t turns) checkFairness(i int) {
	turn, served := t.events[i], map[string]bool{}
	for j, e := range slices.Backward(t.events[:i]) {
		if t.level(e) != t.level(turn) {
			continue
		}
		if served[e.Key] = true; e.Key != turn.Key {
			continue
		}
		for _, send := range t.waiting(j, i) {
			if t.level(send) == t.level(turn) && !served[send.Key] && !t.mayBeBlocked(send) {
				t.report.Add(Unfair, turn, "key %s had two turns, with %s and %s, while %s of key %s waited", turn.Key, e.ID, turn.ID, send.ID, send.Key)
				return
			}
		}
		return
	}
}

// mayBeBlocked reports whether an earlier message of the key may have held a message back. In an ordered
// group an expired message does that until its dead letter is written.
func (t turns) mayBeBlocked(send *history.Event) bool {
	return t.Ordered && slices.ContainsFunc(t.messages, func(m *message) bool {
		return m.send.Key == send.Key && slices.ContainsFunc(m.deaths, func(death *history.Event) bool {
			return death.End > t.events[0].Begin-t.Skew-time.Second
		})
	})
}
