package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The options for the rules by which a queue chooses its next message.
const (
	Fair        Option = "fair"
	PerKey      Option = "per-key"    // limits the messages of a key in flight
	Rated       Option = "rated"      // limits the deliveries of a key in a period
	Exceptions  Option = "exceptions" // an operator changes the limits of single keys
	Prioritised Option = "prioritised"
	FarDelays   Option = "far-delays" // some messages are for days and months later
	Cancels     Option = "cancels"
	Unique      Option = "unique" // a Deduplicated id is taken until its message is done
	Scheduled   Option = "scheduled"
	// Backlog adds a group that has no workers during the load. In the end one worker receives its
	// messages one by one, so the history shows the order of the leader's choices.
	Backlog Option = "backlog"
)

// TickLead is the least time from the creation of a schedule to its tick.
const TickLead = 5 * time.Second

// Rules lists the options for rules.
func Rules() []Option {
	return []Option{Fair, PerKey, Rated, Exceptions, Prioritised, FarDelays, Cancels, Unique, Scheduled}
}

// HasRules reports whether a queue of the plan has one of the Rules.
func (p *Plan) HasRules() bool {
	return slices.ContainsFunc(p.Work, func(w Work) bool { return slices.ContainsFunc(Rules(), w.Has) })
}

// rules gives two queues in three some rules. It has random numbers of its own, so the rest of a plan
// does not depend on it.
func (g *generator) rules() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 2)) //nolint:gosec // must be repeatable
	for i := range g.Work {
		w := &g.Work[i]
		if w.Kind != Queue && w.Kind != FIFO || g.IntN(3) == 0 {
			continue
		}
		for _, o := range Rules() {
			if w.allows(o) && (g.IntN(3) == 0 || slices.Contains([]Option{Fair, Prioritised, Unique}, o) && g.IntN(3) == 0) {
				w.With = append(w.With, o)
			}
		}
		// With several partitions a worker gives messages back, which then lose their turn.
		if w.Kind == Queue && w.Partitions == 1 && (w.Has(Fair) || w.Has(Prioritised)) && g.IntN(4) > 0 {
			w.With = append(w.With, Backlog)
		}
		if w.Has(Scheduled) {
			g.TickAt = g.between(time.Second, duration)
			if len(g.Steps) > 0 && g.IntN(4) > 0 {
				g.TickAt = max(time.Millisecond, pick(g.Rand, g.Steps...).At-g.spread(100*time.Microsecond, 20*time.Millisecond))
			}
		}
	}
}

func (w *Work) allows(o Option) bool {
	switch o {
	case Prioritised, FarDelays, Cancels:
		return w.Kind == Queue
	case Unique:
		return w.Has(Deduplicated)
	}
	return true
}
