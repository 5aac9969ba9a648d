package mirror

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"balsa/protocol/rules/mirroring"
)

// partitionState says how the copy of a partition is doing. Each state is worse than the one before it.
type partitionState uint8

const (
	caughtUp      partitionState = iota // the copy has all that the source was last seen to have
	inTransaction                       // the same, but a transaction is open at the source
	behind                              // the source has more
	unknown                             // the source or the target has not answered lately
	failing                             // it has a problem that may pass
	stuck                               // that problem has lasted too long to wait for its end
	stopped                             // the problem needs an operator
)

// progress describes the copy of one partition. Safe for concurrent use.
type progress struct {
	created int64 // when the mirror was created, in ms since 1970

	mu sync.Mutex // guards the fields below
	known
	noted note // as earlier commands have left it; only its SafeFrom and Safe are kept up to date
}

// known is the content of a progress. Its times are those of this process, never of records.
type known struct {
	state      partitionState // only in the result of read
	problem    *problem
	start, end int64 // of the copy; end is -1 while they are unknown

	source  bounds
	seen    time.Time // when the fetch was sent that has shown source; zero: never
	first   time.Time // when the first such answer came
	written time.Time // when source.end was last seen to have moved; zero: never

	// When the copy reaches goal, it has all that the source had at goalSeen.
	goal     bounds
	goalSeen time.Time
	complete time.Time // the copy has all that the source had then; zero: unknown
	offsets  time.Time // the same for the groups' offsets
}

// bounds are the offsets of the source's partition.
type bounds struct{ start, stable, end int64 }

// newProgress returns the progress of a partition of a mirror, whose note is loaded.
func newProgress(t *topic) *progress {
	return &progress{created: t.target.mirror.Created, known: known{end: -1}, noted: t.note}
}

func (p *progress) read() known {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known
	switch {
	case k.problem != nil:
		k.state = k.problem.state()
	case k.end < 0 || time.Since(k.seen) > patience:
		k.state = unknown
	case k.end < k.source.end:
		k.state = behind
	case k.source.stable >= 0 && k.source.stable < k.source.end:
		k.state = inTransaction
	}
	return k
}

// fail records an error, and returns the problem. That is nil if there is only an interrupt.
func (p *progress) fail(err error) *problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !errors.Is(err, context.Canceled) {
		p.problem = p.problem.followedBy(err)
	}
	return p.problem
}

// observe records the answer to a fetch that was sent at a time, after the source was verified.
func (p *progress) observe(source bounds, sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seen.IsZero() {
		p.first = time.Now()
	} else if source.end != p.source.end {
		p.written = time.Now()
	}
	p.source, p.seen = source, sent
	if p.goalSeen.IsZero() {
		p.goal, p.goalSeen = source, sent
	}
	p.advance()
}

// locate records the state that the target has named. before is the end that was known when it was asked.
// If the target has gone back, as after a recovery, it is unknown when its copy was complete.
func (p *progress) locate(copied mirroring.State, before int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if copied.End < before {
		p.start, p.end, p.complete, p.noted = copied.Start, copied.End, time.Time{}, note{}
	}
	p.start, p.end = max(p.start, copied.Start), max(p.end, copied.End)
	p.advance()
}

// reach records the start and the end of the copy after a write.
func (p *progress) reach(start, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.start, p.end = max(p.start, start), max(p.end, end)
	p.advance()
}

// succeed ends the problem.
func (p *progress) succeed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.problem = nil
}

func (p *progress) advance() {
	switch {
	case p.goalSeen.IsZero():
	case p.has(p.source):
		p.complete, p.goalSeen = p.seen, time.Time{}
	case p.has(p.goal):
		p.complete, p.goal, p.goalSeen = p.goalSeen, p.source, p.seen
	}
}

// has says whether the copy has all records of a source, and none that the source has deleted.
func (k known) has(source bounds) bool { return k.start >= source.start && k.end >= source.end }

// noteOffsets records a successful round of copying offsets, unless the round has left this partition out.
// It returns false if it has done so only because it came too early.
func (p *progress) noteOffsets(began time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.takesOffsets() && !p.first.After(began) {
		p.offsets = began
	}
	return p.offsets.Equal(began) || p.problem != nil
}

// takesOffsets says whether the source's offsets mean the same in the copy, as far as is known.
func (k *known) takesOffsets() bool {
	return k.end >= 0 && !k.first.IsZero() && (k.problem == nil || !isFinal(k.problem.err))
}

// lag returns the number of offsets that the copy lacks. It is valid in the states up to behind.
func (k *known) lag() int64 { return max(0, k.source.end-max(k.end, k.source.start)) }

// hasAll says whether the target has every partition of the source.
func (t *topic) hasAll() bool { return t.flows() && len(t.progress) == len(t.source.leaders) }

// partitions returns the partitions of a mirror. A problem of the topic counts for the state of each.
func (t *topic) partitions() []known {
	all := make([]known, len(t.progress))
	for i, p := range t.progress {
		all[i] = p.read()
		all[i].state = max(all[i].state, t.problem.state())
	}
	return all
}

// some says whether a condition holds for a partition of a topic.
func (t *topic) some(holds func(known) bool) bool { return slices.ContainsFunc(t.partitions(), holds) }

// completeSince says whether the target has all that the source had at a time.
func completeSince(topics []*topic, at time.Time) bool {
	lacks := func(k known) bool { return !k.complete.After(at) || k.state == stopped }
	return !slices.ContainsFunc(topics, func(t *topic) bool {
		return !t.isPromoted() && (!t.hasAll() || t.configsProblem != nil || t.some(lacks))
	})
}

// settled is completeSince, except for the topics and partitions for which there is no point in waiting.
func settled(topics []*topic, at time.Time) bool {
	awaited := func(k known) bool { return !k.complete.After(at) && k.state < stuck }
	return !slices.ContainsFunc(topics, func(t *topic) bool {
		changing := !t.hasAll() || t.configsProblem != nil && t.configsProblem.state() < stopped
		return !t.isPromoted() && t.problem.state() < stuck &&
			(!t.flows() || changing && time.Since(at) <= patience || t.some(awaited))
	})
}
