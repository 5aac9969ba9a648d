package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// The options for the space of a queue, and for the turns of its partitions.
const (
	FarJobs    Option = "far-jobs"    // each partition begins with a job for next year
	PausedJobs Option = "paused-jobs" // each partition begins with a job of a paused key
	Consumed   Option = "consumed"    // a consumer group lags behind the workers
	Transacted Option = "transacted"  // a sender commits and aborts transactions
	// SlowWorkers gives a queue a backlog in its first partition, and one group for each kind of
	// client. Each group has one worker, which takes one message at a time.
	SlowWorkers Option = "slow-workers"
)

// PauseQueue is an operation that only space adds. The queue is resumed after Step.For.
const PauseQueue StepKind = "paused queue"

// LongestBackoff is how long hashicorp/raft may pause before it sends entries again that a follower
// could not store. The follower still counts as in sync.
const LongestBackoff = 11 * time.Second

// StayingSegmentBytes is the size of a segment in a queue whose first jobs stay.
const StayingSegmentBytes = 4 << 10

// The goals of queues.
const (
	Rewritten     Goal = "a rewrite of a segment"
	Restated      Goal = "the removal of restated changes"
	GapCopied     Goal = "a replica that got gaps from its leader"
	SpaceInFaults Goal = "a check of the space before the last fault has ended"
	SpaceInTheEnd Goal = "a check of the space after the faults"
)

// QueueGoals lists the goals of queues.
func QueueGoals() []Goal { return []Goal{Rewritten, Restated, GapCopied, SpaceInFaults, SpaceInTheEnd} }

// Stays reports whether the first jobs of a queue hold its log start until the end.
func (w *Work) Stays() bool { return w.Has(FarJobs) || w.Has(PausedJobs) }

// Single returns the plan with one node, and one partition for each topic.
func (p Plan) Single() *Plan {
	p.Nodes, p.Replicas, p.Work = 1, 1, slices.Clone(p.Work)
	for i := range p.Work {
		p.Work[i].Partitions = 1
	}
	return &p
}

// space gives two queues in five a job that stays, and one plan in twelve a queue with slow
// workers. It has random numbers of its own, so the rest of a plan does not depend on it.
func (g *generator) space() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 39)) //nolint:gosec // must be repeatable
	for i := range g.Work {
		w := &g.Work[i]
		// The group of a Backlog finishes nothing during the faults.
		if w.Kind != Queue && w.Kind != FIFO || w.Has(Inherited) || w.Has(Backlog) || g.IntN(5) >= 2 {
			continue
		}
		if w.Kind == Queue && (w.Has(Expiring) || g.IntN(2) == 0) { // a paused job would expire
			w.With = append(w.With, FarJobs)
		} else {
			w.With = append(w.With, PausedJobs)
		}
		if g.IntN(4) == 0 {
			w.With = append(w.With, Consumed)
		}
		if w.Kind == Queue && !w.Has(Deduplicated) && g.IntN(3) == 0 {
			w.With = append(w.With, Transacted)
		}
		if !g.Calm() {
			g.rewriteFaults(w.Topic)
		}
	}
	g.pauses()
	if g.IntN(12) == 0 {
		w := Work{Kind: Queue, Partitions: 6, Pace: 150 * time.Millisecond, With: []Option{SlowWorkers}}
		w.Topic = fmt.Sprintf("%s-%d", w.Kind, len(g.Work)+1)
		g.Work = append(g.Work, w)
	}
}

// pauses pauses one queue in five for some seconds, in plans that have steps.
func (g *generator) pauses() {
	for _, w := range g.Work {
		if (w.Kind == Queue || w.Kind == FIFO) && !w.Has(Inherited) && len(g.Steps) > 0 && g.IntN(5) == 0 {
			g.add(Step{
				At: g.between(0, duration), Kind: PauseQueue, Topic: w.Topic, For: g.between(2*time.Second, 5*time.Second),
			})
		}
	}
}

// rewriteFaults adds steps that matter to a queue that rewrites its segments, which begins after 5
// s.
func (g *generator) rewriteFaults(topic string) {
	add := func(s Step) {
		s.Topic = topic
		g.add(s)
	}
	for range g.IntN(3) {
		add(Step{
			At: g.between(5*time.Second, duration), When: Rewrite, Kind: pick(g.Rand, Kill, PowerCut, PowerCut, FailDisk),
			Target: Actor, For: g.spread(50*time.Millisecond, 2*time.Second),
		})
	}
	// A replica gets gaps in place of entries that it has missed, and leads soon after.
	back := g.between(12*time.Second, duration-2*time.Second)
	switch dice := g.IntN(4); {
	case dice == 0 && g.lossesOfData() == 0:
		add(Step{At: back - time.Second, Kind: LoseDisk, Target: Follower, For: time.Second})
	case dice <= 1:
		away := g.between(7*time.Second, 11*time.Second)
		add(Step{At: back - away, Kind: pick(g.Rand, Kill, Isolate), Target: Follower, For: away})
	default:
		return
	}
	add(Step{At: back + g.spread(100*time.Millisecond, 2*time.Second), Kind: HandOver})
	add(Step{At: back + 2*time.Second, Kind: Kill, Target: Leader, For: time.Second})
}
