package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The slips of an operator with the settings of a node. Each restarts the node, and is corrected after Step.For.
const (
	ForgottenSettings StepKind = "forgotten settings"
	// MistypedSettings are valid, and would delete and open everything. At least one node is spared.
	MistypedSettings StepKind = "mistyped settings"
	InvalidSettings  StepKind = "invalid settings" // the node refuses them
)

// HasSlips reports whether an operator forgets or mistypes settings. The cluster then keeps its records for a
// year, and the nodes that join it have none of its settings.
func (p *Plan) HasSlips() bool {
	return p.Has(ForgottenSettings) || p.Has(MistypedSettings) || p.Has(InvalidSettings)
}

// slips adds them to half of the plans that have faults and no other story. It has random numbers of its own.
func (g *generator) slips() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 13)) //nolint:gosec // must be repeatable
	hasStory := g.HasOutage() || g.HasMistake() || g.Archive != nil && g.Archive.Accident != Accident{}
	if g.IntN(2) != 0 || g.Calm() || g.Inherits() || hasStory {
		return
	}
	// Front ends forward nothing between nodes that enforce ACLs and have no certificates.
	g.Settings.ACLs = g.Archive == nil && !slices.ContainsFunc(g.Work, func(w Work) bool {
		return w.Kind != Stream && w.Kind != Transactions && w.Kind != Pipeline && w.Kind != Registers
	})
	kind := pick(g.Rand, ForgottenSettings, ForgottenSettings, MistypedSettings, MistypedSettings, InvalidSettings)
	nodes := g.Perm(g.Nodes)[:pick(g.Rand, 1, g.Nodes-1, g.Nodes)]
	if kind == MistypedSettings && g.Has(RemoveNode) { // the spared node may leave
		nodes = nodes[:1]
	} else if kind == MistypedSettings {
		nodes = nodes[:min(len(nodes), g.Nodes-1)]
	}
	first, gap := g.between(0, duration/2), pick(g.Rand, 0, g.between(0, duration/2/time.Duration(g.Nodes)))
	for i, n := range nodes {
		at := first + gap*time.Duration(i)
		g.add(Step{At: at, Kind: kind, Target: Numbered, For: g.between(time.Second, duration), Value: int64(n + 1)})
	}
}
