package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// AMQP is a work with clients of RabbitMQ. They publish to two queues. One has consumers, and the
// other keeps a backlog until the end.
const AMQP WorkKind = "amqp"

// The options of AMQP.
const (
	Confirms      Option = "confirms"       // every such work has it, so that the flag -with can name them
	BacklogFaults Option = "backlog-faults" // the steps aim at the queue with the backlog
	Bounded       Option = "bounded"        // that queue rejects publishes beyond a length
	Retries       Option = "retries"        // dead letters expire back into their queue
	SingleActive  Option = "single-active"  // one consumer at a time gets messages
	Temporary     Option = "temporary"      // clients have exclusive and auto-delete queues
)

// HasAMQP reports whether the plan has clients of RabbitMQ.
func (p *Plan) HasAMQP() bool {
	return slices.ContainsFunc(p.Work, func(w Work) bool { return w.Kind == AMQP })
}

// amqp replaces the last work of one plan in four. It has random numbers of its own, so the other
// plans do not depend on it.
func (g *generator) amqp() {
	r, w := rand.New(rand.NewPCG(g.Seed, 5672)), &g.Work[len(g.Work)-1] //nolint:gosec // must be repeatable
	if r.IntN(4) != 0 || w.Has(Inherited) {
		return
	}
	*w = Work{
		Kind: AMQP, Topic: fmt.Sprintf("%s-%d", AMQP, len(g.Work)), Partitions: 1,
		Pace: w.Pace + 150*time.Millisecond, With: []Option{Confirms},
	}
	for _, o := range []Option{Bursts, Large, BacklogFaults, pick(r, Bounded, SQS), Retries, SingleActive} {
		if r.IntN(3) == 0 {
			w.With = append(w.With, o)
		}
	}
	if r.IntN(2) == 0 {
		w.With = append(w.With, Temporary)
	}
}
