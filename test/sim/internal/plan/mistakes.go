package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// mistakes lets an operator make a mistake and undo it, in about half of the plans without an archive or an
// outage. It has random numbers of its own.
func (g *generator) mistakes() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 12)) //nolint:gosec // must be repeatable
	if g.Archive != nil || g.HasOutage() {
		return
	}
	if g.IntN(6) == 0 && !g.HasAMQP() {
		g.RevertGap = g.spread(100*time.Millisecond, 10*time.Second)
	}
	if g.IntN(3) != 0 && !g.Calm() && g.lossesOfData() == 0 {
		g.wrongDirectories()
	}
}

// HasMistake reports whether the plan has one of these stories.
func (p *Plan) HasMistake() bool {
	return p.Has(WrongDirectory) || p.Has(OlderDirectory) || p.Has(EmptyMetadata) || p.RevertGap > 0
}

// wrongDirectories starts one, two or all nodes on an empty or older directory, or with an empty metadata file,
// one after another as in a rollout. Later each gets its own files back.
// All nodes must hear of writes after the image, so nothing disturbs the first seconds.
func (g *generator) wrongDirectories() {
	const quiet = 7 * time.Second
	g.Steps = slices.DeleteFunc(g.Steps, func(s Step) bool {
		return s.At < quiet || s.Kind == AddNode || s.Kind == RemoveNode || s.Kind == Drain
	})
	kind := pick(g.Rand, WrongDirectory, OlderDirectory)
	if g.Grown { // its nodes have --join, with which an empty directory is no mistake but a replacement
		kind = OlderDirectory
	}
	if g.Seed%4 == 0 {
		kind = EmptyMetadata
	}
	if kind == OlderDirectory {
		g.add(Step{At: g.between(0, 2*time.Second), Kind: TakeImage, Target: AllNodes})
		g.add(Step{At: 2500 * time.Millisecond, Kind: CreateTopic, For: time.Second})
	}
	nodes := g.Perm(g.Nodes)[:pick(g.Rand, 1, 2, g.Nodes)]
	gap := pick(g.Rand, 0, g.between(0, (duration-quiet)/time.Duration(len(nodes))))
	undone := quiet + gap*time.Duration(len(nodes)) + g.spread(100*time.Millisecond, 10*time.Second)
	spread := pick(g.Rand, time.Millisecond, 5*time.Second)
	for i, n := range nodes {
		at := quiet + gap*time.Duration(i)
		g.add(Step{At: at, Kind: kind, Target: Numbered, For: undone - at + g.between(0, spread), Value: int64(n + 1)})
	}
}
