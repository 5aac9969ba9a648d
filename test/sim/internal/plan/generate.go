package plan

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const duration = 20 * time.Second

// OldTopic returns the name of the stream or the queue in the data of a release.
func OldTopic(k WorkKind) string { return "old-" + string(k) }

// OldPartitions is the number of partitions of an OldTopic.
const OldPartitions = 2

// generator makes the choices of one seed.
type generator struct {
	*rand.Rand
	Plan
	// Each plan has only some kinds of steps. So it repeats them often enough to reach deep states.
	faults, operations []StepKind
}

// New returns the plan of a seed.
func New(seed uint64) Plan { return generate(seed, false) }

// WithMirror returns the plan of a seed with a mirror, whether or not New gives it one.
func WithMirror(seed uint64) Plan { return generate(seed, true) }

func generate(seed uint64, mirror bool) Plan {
	g := newGenerator(seed)
	g.archive()
	g.accident()
	g.outages()
	g.mistakes()
	g.slips()
	g.mirror(mirror)
	return g.finished()
}

// WithoutArchive returns the plan of a seed without an archive and its steps, and without the outages that
// need simulated disks.
func WithoutArchive(seed uint64) Plan { return newGenerator(seed).finished() }

func newGenerator(seed uint64) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // must be repeatable
	g.Seed, g.Duration = seed, duration
	g.Nodes, g.Replicas = pick(g.Rand, 3, 3, 3, 3, 4, 5), 3
	if g.Nodes == 5 {
		g.Replicas = pick(g.Rand, 3, 5)
	}
	g.Settings = g.settings()
	inherits := g.IntN(20) == 0 && g.Nodes == 3
	for i := range 1 + g.IntN(3) {
		g.Work = append(g.Work, g.work(i))
	}
	if w := &g.Work[0]; inherits && (w.Kind == Stream || w.Kind == Queue) {
		w.Topic, w.Partitions = OldTopic(w.Kind), OldPartitions
		w.With = append(slices.DeleteFunc(w.With, func(o Option) bool { return slices.Contains([]Option{Retention, Expiring, Deduplicated, Filtered}, o) }), Inherited)
	}
	g.amqp()
	g.Grown = !g.Inherits() && g.IntN(8) == 0
	g.steps()
	g.widenWindows()
	if !g.Calm() {
		g.fittingStories()
	}
	g.rules()
	g.space()
	g.conflictingTails()
	g.returningMachine()
	g.distantNodes()
	return g
}

// finished returns the plan with its steps sorted.
func (g *generator) finished() Plan {
	if g.Replicas == 5 && g.lossesOfData() > 1 { // a reassignment may leave three replicas, which survive only one
		g.Steps = slices.DeleteFunc(g.Steps, func(s Step) bool { return s.Kind == Reassign })
	}
	slices.SortStableFunc(g.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return g.Plan
}

// steps adds none to one plan in thirty, and only operations to one in five.
func (g *generator) steps() {
	switch weather := g.IntN(30); {
	case weather == 0:
		return
	case weather <= 6:
		g.operations = append(some(g.Rand, Operations(), 3), HandOver, Flap, Flap)
	default:
		g.faults, g.operations = some(g.Rand, Faults(), 2+g.IntN(4)), some(g.Rand, Operations(), g.IntN(4))
		g.faults = append(g.faults, pick(g.Rand, Kill, PowerCut, Isolate))
		if g.IntN(3) == 0 {
			g.operations = append(g.operations, Flap, Flap)
		}
		if kind := pick(g.Rand, Busy, Stall, Stall, "", ""); kind != "" {
			g.add(Step{Kind: kind, Target: AllNodes, For: duration})
		}
		if g.IntN(6) == 0 {
			g.add(Step{Kind: DropAnswers, Target: AllNodes, For: duration, Value: 5})
		}
		if g.IntN(2) == 0 {
			g.story(g.between(2*time.Second, duration), pick(g.Rand, g.Work...).Topic)
		}
	}
	for range 1 + g.IntN(5) {
		g.episode(g.between(0, duration))
	}
}

// widenWindows slows the disks down where the work looks for faults that need a slow one.
func (g *generator) widenWindows() {
	if slices.ContainsFunc(g.Work, func(w Work) bool { return w.Has(Rushes) }) {
		g.Settings.Read = g.spread(time.Millisecond, 5*time.Millisecond) // messages come back during a fetch
	} else if g.Calm() {
		g.Settings.Fsync = g.spread(2*time.Millisecond, 10*time.Millisecond) // requests come during a commit
	}
}

func losesData(s Step) bool { return s.Kind == LoseDisk || s.Kind == Damage }

func (g *generator) lossesOfData() (n int) {
	for _, s := range g.Steps {
		if losesData(s) {
			n++
		}
	}
	return n
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func some[T any](r *rand.Rand, all []T, n int) []T {
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:n]
}

func (g *generator) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(g.Int64N(int64(most-least)))).Round(time.Millisecond)
}

// spread returns a duration for which each order of magnitude is as likely as the others.
func (g *generator) spread(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), g.Float64())).Round(least / 10)
}

func (g *generator) settings() Settings {
	return Settings{
		Latency:       g.spread(50*time.Microsecond, 2*time.Millisecond),
		Fsync:         g.spread(100*time.Microsecond, 10*time.Millisecond),
		Read:          pick(g.Rand, 0, 0, g.spread(50*time.Microsecond, 5*time.Millisecond)),
		DiskSize:      pick[int64](g.Rand, 32<<20, 128<<20, 1<<30),
		CopyOnWrite:   g.IntN(3) == 0,
		SegmentBytes:  pick(g.Rand, 1<<10, 4<<10, 32<<10, 1<<20),
		Housekeeping:  pick(g.Rand, 500*time.Millisecond, 2*time.Second),
		Session:       pick(g.Rand, 3*time.Second, 10*time.Second),
		LazyFlush:     g.IntN(6) == 0,
		FollowerReads: g.IntN(5) == 0,
	}
}

func (g *generator) work(number int) Work {
	w := Work{
		Kind:       pick(g.Rand, Stream, Stream, Stream, Transactions, Transactions, Pipeline, Queue, Queue, Queue, Queue, FIFO, FIFO, Replay, Registers),
		Partitions: pick(g.Rand, 1, 1, 2, 3),
		Pace:       g.spread(80*time.Millisecond, 500*time.Millisecond),
	}
	w.Topic = fmt.Sprintf("%s-%d", w.Kind, number+1)
	maybe := func(options ...Option) {
		for _, o := range options {
			if g.IntN(3) == 0 {
				w.With = append(w.With, o)
			}
		}
	}
	maybe(Bursts)
	switch w.Kind {
	case Stream:
		w.With = append(w.With, pick(g.Rand, Eager, Cooperative, KIP848, CommandLine))
		maybe(pick(g.Rand, Compaction, Retention), Compressed, Large, Static)
	case Transactions:
		maybe(Compaction, Compressed)
	case Pipeline:
		w.With = append(w.With, pick(g.Rand, Eager, Cooperative, KIP848))
		maybe(Static)
	case Queue:
		maybe(pick(g.Rand, Ordered, Delayed), Filtered, Deduplicated, ShareConsumer, SQS, Expiring, Large, Poisoned, Rushes)
	case FIFO:
		w.Topic, w.Partitions = w.Topic+".fifo", 1
	}
	return w
}

// episode adds a step, and up to three more that overlap it.
func (g *generator) episode(at time.Duration) {
	topic := pick(g.Rand, g.Work...).Topic
	var before Step
	for i := range 1 + g.IntN(4) {
		s := Step{At: at, Topic: topic, For: g.spread(20*time.Millisecond, 10*time.Second)}
		if len(g.faults) == 0 || len(g.operations) > 0 && g.IntN(3) == 0 {
			s.Kind = pick(g.Rand, g.operations...)
		} else {
			s.Kind, s.Target = pick(g.Rand, g.faults...), pick(g.Rand, Leader, Leader, Leader, Follower, Follower, AnyNode, AllNodes, Client)
		}
		if g.IntN(2) == 0 {
			s.For = g.between(2*time.Second, 8*time.Second) // long enough to be noticed
		}
		switch {
		case g.IntN(2) == 0:
			s.When = pick(g.Rand, momentsAfter(before.Kind)...)
			if s.Kind.IsFault() && g.IntN(4) > 0 {
				s.Target = Actor
			}
		case i > 0:
			s.At += pick(g.Rand, g.spread(time.Millisecond, 100*time.Millisecond), g.between(0, before.For+time.Second))
		}
		before, at = g.add(s), min(s.At, duration)
	}
}

// momentsAfter returns the moments that a step makes likely.
func momentsAfter(k StepKind) []Moment {
	switch k {
	case Kill, PowerCut, FailDisk:
		return []Moment{Candidacy, Election, Recovery, Recovery, Transfer}
	case Pause, Isolate, CutIn, CutOut, CutLink, SlowDisk, Silence:
		return []Moment{Candidacy, Election, Election, Conflict, Transfer}
	case Restart, HandOver, Flap:
		return []Moment{Transfer, Candidacy, Election}
	case Reassign, Drain, AddNode, RemoveNode, LoseDisk, Damage:
		return []Moment{Membership, Membership, Transfer, Deletion}
	}
	return []Moment{Compacting, Checkpoint, Deletion, Fsync}
}

// add completes a step, and keeps it within balsa's promises.
func (g *generator) add(s Step) Step {
	s.At, s.Seed = min(s.At, duration), g.Uint64N(1<<32)
	if s.Topic == "" {
		s.Topic = g.Work[0].Topic
	}
	switch {
	case s.Kind == PowerCut && g.Settings.LazyFlush:
		s.Kind = Kill // records that were not flushed may be lost
	case losesData(s) && g.lossesOfData() >= g.Replicas/2:
		s.Kind = Kill // a majority must keep its data
	case losesData(s) && s.Target == AllNodes:
		s.Target = AnyNode
	}
	if s.Target == Client && (s.Kind.IsStall() || slices.Contains([]StepKind{Restart, DropAnswers, SlowDisk, FailDisk, FullDisk, LoseDisk, Damage}, s.Kind)) {
		s.Target = AnyNode
	}
	given := s.Value
	switch s.Kind {
	case Busy:
		s.Value = int64(g.spread(100*time.Microsecond, 50*time.Millisecond))
	case Stall, StallRequests, StallProposals, StallFetches:
		s.Value = int64(g.spread(5*time.Millisecond, time.Second))
	case Flap:
		s.Value = cmp.Or(given, int64(g.spread(5*time.Millisecond, 500*time.Millisecond)))
		s.For = min(s.For, 100*time.Duration(s.Value))
	case SlowDisk:
		s.Value = int64(pick(g.Rand, g.spread(10*time.Millisecond, time.Second), s.For))
	case Delay:
		s.Value = int64(g.spread(10*time.Millisecond, 3*time.Second))
	case FailDisk, Reset, Silence:
		s.Value = pick[int64](g.Rand, 10, 50, 100)
	case DropAnswers:
		s.Value = pick[int64](g.Rand, 5, 15, 30)
	case FullDisk:
		s.Value = pick[int64](g.Rand, 0, 0, 10, 40, 80)
	case ClockJump, ClockDrift:
		s.Value = pick[int64](g.Rand, -1, 1) * int64(g.spread(100*time.Millisecond, 2*time.Minute))
	}
	s.Value = cmp.Or(given, s.Value)
	g.Steps = append(g.Steps, s)
	return s
}
