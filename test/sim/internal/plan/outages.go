package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The values of a LoseDisk step say how the node comes back.
const (
	WithJoin    = iota // on an empty disk
	WithoutJoin        // likewise, and the operator consents to its rebuild only after ConsentDelay
	FromImage          // the same, on the disk of the last TakeImage
)

// ConsentDelay is how long a node that has forgotten its data waits for an operator.
const ConsentDelay = 7 * time.Second

// outages adds a story about a sick or forgetful machine to one plan in five. It has random numbers of its
// own.
func (g *generator) outages() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 10)) //nolint:gosec // must be repeatable
	switch story := g.IntN(16); {
	case g.Calm() || g.Archive != nil:
	case story < 3 && g.lossesOfData() == 0:
		g.forgetfulMachine()
	case story == 3:
		g.Steps = nil
		g.add(Step{At: g.between(0, 5*time.Second), Kind: HangDisk, Target: Leader, For: ClientFailover + time.Second})
	case story < 6 && !g.HasAMQP():
		g.lostMajority()
	}
}

// HasOutage reports whether the plan has one of these stories.
func (p *Plan) HasOutage() bool {
	return p.Has(TakeImage) && p.Has(LoseDisk) || p.Has(HangDisk) || p.RecoverAt > 0
}

// ClientFailover is the time within which clients leave a node whose disk hangs.
const ClientFailover = 20 * time.Second

// forgetfulMachine lets a node come back with an old image or an empty disk, at first without --join. One replica
// has missed some entries by then, and the other one fails. All nodes must hear of writes after the image,
// so nothing disturbs the first seconds.
func (g *generator) forgetfulMachine() {
	const quiet, away, down = 7 * time.Second, 3 * time.Second, 5 * time.Second
	g.Steps = slices.DeleteFunc(g.Steps, func(s Step) bool { return s.At < quiet || s.Kind == AddNode })
	first, back := len(g.Steps), g.between(quiet+away, duration)
	how := pick[int64](g.Rand, WithoutJoin, FromImage, FromImage)
	g.add(Step{At: g.between(0, 2*time.Second), Kind: TakeImage, Target: AllNodes})
	g.add(Step{At: 2500 * time.Millisecond, Kind: CreateTopic, For: time.Second})
	g.add(Step{At: back - away, Kind: pick(g.Rand, Kill, Isolate), Target: FirstReplica, For: away})
	g.add(Step{At: back - time.Millisecond, Kind: LoseDisk, Target: LastReplica, For: time.Millisecond, Value: how})
	g.add(Step{At: back - time.Millisecond, Kind: Kill, Target: SecondReplica, For: down})
	for i := first; i < len(g.Steps); i++ {
		g.Steps[i].Seed = g.Steps[first].Seed // the same partition
	}
}

// lostMajority takes images of all nodes, of which two are left out in a recovery after the run. A slow link
// makes the survivors' groups end at different moments. No leader changes, so the images have no entry that
// the run itself drops.
func (g *generator) lostMajority() {
	g.Steps, g.RecoverAt = nil, g.between(5*time.Second, duration)
	delay := int64(g.spread(20*time.Millisecond, 400*time.Millisecond))
	g.add(Step{At: g.RecoverAt - 3*time.Second, Kind: Delay, Target: AnyNode, For: 4 * time.Second, Value: delay})
}
