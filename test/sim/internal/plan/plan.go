// Package plan turns a seed into everything that is decided before a run: the cluster, its
// settings, the work of the clients, and the steps that disturb them.
//
// Each fault ends by itself. So a plan stays valid if any of its steps or works is left out.
package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Plan describes a run.
type Plan struct {
	// About names the fault that a plan in test/sim/cases has shown.
	About string `json:",omitempty"`
	// Scenario names the Scenario that has made the plan. Its steps have rounds, and its load lasts as long as they.
	Scenario string `json:",omitempty"`
	Seed     uint64
	// Order seeds what the plan leaves open: the order of goroutines, the delay of each packet, the
	// choices of the clients.
	Order uint64
	// Release is the commit whose data the cluster inherits. Empty: the seed chooses one.
	Release  string `json:",omitempty"`
	Nodes    int
	Grown    bool          // one node has founded the cluster, and the others join it
	Replicas int           // of the works' topics
	Duration time.Duration // of the load; all steps begin within it
	// TickAt is the time after the start of the load at which a minute of the clocks begins. 0: any time.
	TickAt   time.Duration `json:",omitempty"`
	Settings Settings
	Archive  *Archive `json:",omitempty"` // nil: the cluster has none
	Work     []Work
	Steps    []Step // by time

	// RecoverAt is the time of the load at which images are taken for a recovery. 0: there is none.
	RecoverAt time.Duration `json:",omitempty"`
	// RevertGap is the time between two nodes when all are reverted to snapshots after the run. 0: they are not.
	RevertGap time.Duration `json:",omitempty"`
}

// Settings are those of the machines, the brokers and the topics.
type Settings struct {
	Latency       time.Duration
	Distance      time.Duration `json:",omitempty"` // added to Latency between nodes
	Fsync         time.Duration
	Read          time.Duration // of a file; 0: everything is in the page cache
	DiskSize      int64         // also decides the size of the journal
	CopyOnWrite   bool          // a full disk refuses all writes, also those that overwrite
	SegmentBytes  int
	Housekeeping  time.Duration // between two checks for retention and compaction
	Session       time.Duration // of group members
	LazyFlush     bool          // Kafka's flush.messages
	FollowerReads bool
	ACLs          bool `json:",omitempty"` // they are enforced, and allow what they do not name
}

// Work is a topic with its clients.
type Work struct {
	Kind       WorkKind
	Topic      string
	Partitions int
	Pace       time.Duration // the mean time between two operations of a client
	With       []Option
	// Crowd multiplies the clients that write, copy or work. The producers of a crowd send more at a time.
	Crowd int `json:",omitempty"`
}

// Has reports whether the work has an option.
func (w *Work) Has(o Option) bool { return slices.Contains(w.With, o) }

// Step is a fault, or an operation by a person.
type Step struct {
	// Round counts from 1 in a scenario. A round begins when the one before has ended and the cluster is healthy.
	Round  int           `json:",omitempty"`
	At     time.Duration // after the start of the load, or of the round
	When   Moment        // after At; empty: at once
	Kind   StepKind
	Target Target
	Topic  string        // of a work: where the target is, or what the operation changes
	For    time.Duration // until the fault ends, or the operation is undone
	Value  int64         // see the StepKind
	Lost   Objects       `json:",omitempty"` // for LoseObjects
	Seed   uint64        // for the choices that depend on the state of the cluster

	// Role begins the name of the client that is the target, or whose coordinator is. Only scenarios have it.
	Role string `json:",omitempty"`
	// UntilFailover lets For count from when the clients make progress again.
	UntilFailover bool `json:",omitempty"`
}

// The values of steps that only scenarios have.
const (
	Replaced  = 1 // of a client's Pause: a successor starts at once, and the client is killed soon after it goes on
	Cancelled = 1 // of a Reassign: it is cancelled after Step.For
)

// CopyOf returns the output of a Pipeline.
func CopyOf(topic string) string { return topic + ".copy" }

// Founders returns how many nodes form the cluster at its first start.
func (p *Plan) Founders() int {
	if p.Grown {
		return 1
	}
	return p.Nodes
}

// Has reports whether the plan has a step of a kind.
func (p *Plan) Has(k StepKind) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Kind == k })
}

// Calm reports whether nothing in the plan may make an operation of a client fail.
func (p *Plan) Calm() bool {
	return !slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Kind.IsFault() || s.Kind == RemoveNode || s.Kind == Purge })
}

// Inherits reports whether the cluster begins with the data of a release.
func (p *Plan) Inherits() bool {
	return slices.ContainsFunc(p.Work, func(w Work) bool { return w.Has(Inherited) })
}

// Only returns the plan without the works and steps that keepWork and keepStep refuse. The steps of
// a work that is left out go to the first one that stays.
func (p Plan) Only(keepWork func(Work) bool, keepStep func(Step) bool) Plan {
	p.Work = slices.DeleteFunc(slices.Clone(p.Work), func(w Work) bool { return !keepWork(w) })
	p.Steps = slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return len(p.Work) == 0 || !keepStep(s) })
	for i, s := range p.Steps {
		if !slices.ContainsFunc(p.Work, func(w Work) bool { return w.Topic == s.Topic }) {
			p.Steps[i].Topic = p.Work[0].Topic
		}
	}
	return p
}

// Skew returns by how much two clocks of the plan can differ.
func (p *Plan) Skew() (skew time.Duration) {
	for _, s := range p.Steps {
		if s.Kind == ClockJump || s.Kind == ClockDrift {
			skew += time.Duration(s.Value).Abs()
		}
	}
	return skew
}

// KindAndTarget names a fault in director.Result.Covered.
func (s Step) KindAndTarget() string { return fmt.Sprintf("%s of %s", s.Kind, s.Target) }

func (s Step) String() string {
	text := fmt.Sprintf("at %v", s.At)
	if s.Round > 0 {
		text += fmt.Sprintf(" of round %d", s.Round)
	}
	if s.When != "" {
		text += fmt.Sprintf(", at the next %s", s.When)
	}
	text += fmt.Sprintf(": %s", s.Kind)
	if s.Target != "" {
		text += fmt.Sprintf(" of %s", s.Target)
	}
	text += fmt.Sprintf(" (%s) for %v", s.Topic, s.For)
	switch s.Kind {
	case SlowDisk, Delay, Busy, Stall, StallRequests, StallProposals, StallFetches, StallAppends,
		Flap, ClockJump, ClockDrift, SlowStore, LatePuts:
		text += fmt.Sprintf(", by %v", time.Duration(s.Value))
	case FailDisk, FullDisk, Reset, DropAnswers, Silence, FailStore, LoseStoreAnswers, DropPuts, ChangePuts,
		ForgetPuts:
		text += fmt.Sprintf(", %d %%", s.Value)
	case LoseDisk:
		text += []string{WithoutJoin: ", back without --join", FromImage: ", back from its image"}[s.Value]
	case WrongDirectory, OlderDirectory, EmptyMetadata, ForgottenSettings, MistypedSettings, InvalidSettings:
		text += fmt.Sprintf(", node %d", s.Value)
	case LoseObjects:
		text += fmt.Sprintf(", %s", s.Lost)
	}
	return text
}

func (p *Plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d, order %d: %d nodes (%d founders), %d replicas, %v of load\n  %+v\n", p.Seed, p.Order, p.Nodes, p.Founders(), p.Replicas, p.Duration, p.Settings)
	if p.TickAt > 0 {
		fmt.Fprintf(&b, "  schedules tick at %v\n", p.TickAt)
	}
	if p.RecoverAt > 0 {
		fmt.Fprintf(&b, "  two nodes are lost at %v, and the others recover\n", p.RecoverAt)
	}
	if p.RevertGap > 0 {
		fmt.Fprintf(&b, "  in the end the nodes are reverted to snapshots, %v apart\n", p.RevertGap)
	}
	if p.Archive != nil {
		fmt.Fprintf(&b, "  archive: %+v\n", *p.Archive)
	}
	for _, w := range p.Work {
		fmt.Fprintf(&b, "  %s: %d partitions, every %v, with %v\n", w.Topic, w.Partitions, w.Pace, w.With)
	}
	for _, s := range p.Steps {
		fmt.Fprintf(&b, "  %v\n", s)
	}
	return b.String()
}
