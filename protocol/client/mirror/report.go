package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// State says how the copy of a topic is doing.
type State string

// The states.
const (
	CaughtUp State = "caught up" // the copy has all that the source was last seen to have
	Behind   State = "behind"    // the source continues the copy, and has more
	Unknown  State = "unknown"   // the source or the target has not answered for some partition
	Stopped  State = "stopped"   // some partition needs an operator
	Missing  State = "missing"   // the target has no mirror of the topic
	Promoted State = "promoted"
)

// Report describes the copy at one moment.
type Report struct {
	Topics   []TopicReport `json:"topics"`
	Problems []Problem     `json:"problems"`

	// These describe the work of one Mirror.
	Bytes   int64 `json:"-"`
	Records int64 `json:"-"`
	Groups  int   `json:"-"` // whose offsets the last round has copied
}

// TopicReport describes the copy of a topic. A pointer is nil if its value is unknown.
type TopicReport struct {
	Name       string `json:"name"`
	State      State  `json:"state"`
	Partitions int    `json:"partitions"`
	// Lag counts the offsets that the source has and the copy lacks. For a promoted topic these are the
	// ones that were missing at the promotion, or were written at the source afterwards.
	Lag *int64 `json:"lagRecords"`
	// LagSeconds is the time since the copy last had all that the source had.
	LagSeconds *float64 `json:"lagSeconds"`
	// OffsetsAge is the time since the offsets of all groups were last copied, in seconds.
	OffsetsAge *float64 `json:"offsetsAgeSeconds"`

	StoppedPartitions int       `json:"stoppedPartitions"`
	Promoted          time.Time `json:"promoted,omitzero"`
}

// Problem is one reason why something is not copied.
type Problem struct {
	Where   []string  `json:"where"` // topics and partitions; empty if it concerns the whole copy
	Reason  string    `json:"reason"`
	Stopped bool      `json:"stopped"` // it needs an operator
	Since   time.Time `json:"since"`
}

func (p Problem) String() string {
	if len(p.Where) == 0 {
		return p.Reason
	}
	return Some(p.Where) + ": " + p.Reason
}

// Lag returns the sum of the lags of the mirrors that are not promoted. ok is false if one is unknown.
func (r *Report) Lag() (records int64, ok bool) {
	for _, t := range r.Topics {
		switch {
		case t.State == Promoted:
		case t.Lag == nil:
			return 0, false
		default:
			records += *t.Lag
		}
	}
	return records, true
}

// problemList joins the problems that have the same reason.
type problemList map[string]*Problem

func (l problemList) add(where string, p *problem) {
	if p == nil {
		return
	}
	reason := p.err.Error()
	if l[reason] == nil {
		l[reason] = &Problem{Where: []string{}, Reason: reason, Since: p.since}
	}
	joined := l[reason]
	if joined.Stopped = joined.Stopped || p.state() == stopped; p.since.Before(joined.Since) {
		joined.Since = p.since
	}
	if where != "" {
		joined.Where = append(joined.Where, where)
	}
}

func (l problemList) sorted() []Problem {
	all := []Problem{}
	for _, reason := range slices.Sorted(maps.Keys(l)) {
		all = append(all, *l[reason])
	}
	slices.SortStableFunc(all, func(a, b Problem) int { return slices.Compare(a.Where, b.Where) })
	return all
}

// Report describes the copy as far as the Mirror knows it. It sends no request.
func (m *Mirror) Report() *Report {
	problems := problemList{}
	m.mu.Lock()
	topics, groups := m.topics, len(m.groups.digests)
	for _, p := range m.problems {
		problems.add("", p)
	}
	m.mu.Unlock()
	r := &Report{Topics: []TopicReport{}, Bytes: m.bytes.Load(), Records: m.records.Load(), Groups: groups}
	for _, t := range topics {
		r.Topics = append(r.Topics, t.report(problems))
	}
	r.Problems = problems.sorted()
	return r
}

func (t *topic) report(problems problemList) TopicReport {
	r := TopicReport{Name: t.name, State: Unknown, Partitions: len(cmp.Or(t.target, t.source).leaders)}
	if t.isPromoted() {
		r.State, r.Promoted = Promoted, time.UnixMilli(t.target.mirror.Promoted)
		return r
	}
	problems.add(t.name, t.problem)
	problems.add(t.name, t.configsProblem)
	if t.flows() && !t.hasAll() {
		problems.add(t.name, &problem{errMorePartitions, t.first})
	}
	var lag int64
	worst := t.problem.state()
	for i, k := range t.partitions() {
		if lag, worst = lag+k.lag(), max(worst, k.state); t.problem == nil {
			problems.add(fmt.Sprint(t.name, "/", i), k.problem)
		}
		if k.state == stopped {
			r.StoppedPartitions++
		}
	}
	n := t.noteNow()
	r.LagSeconds, r.OffsetsAge = secondsSince(n.Complete), secondsSince(n.Offsets)
	switch {
	case t.problem.state() == stopped:
		r.State, r.StoppedPartitions = Stopped, r.Partitions
	case worst == stopped:
		r.State = Stopped
	case t.target == nil:
		r.State = Missing
	case worst >= unknown || !t.hasAll():
	case lag == 0:
		r.State, r.Lag, r.LagSeconds = CaughtUp, &lag, new(0.0)
	default:
		r.State, r.Lag = Behind, &lag
	}
	return r
}

// secondsSince returns nil for the unknown time 0.
func secondsSince(ms int64) *float64 {
	if ms == 0 {
		return nil
	}
	return new(float64(max(time.Now().UnixMilli()-ms, 0)) / 1000)
}
