package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// DetectionTime is how long a node may go on calling the backup good after the store has lost an
// object.
const DetectionTime = time.Minute

// WitnessTopic is written after the load, before and after an Accident.
const WitnessTopic = "witness"

// Accident happens to the archive when the cluster has healed. A plan has at most one.
type Accident struct {
	Kind AccidentKind // empty: none
	// ImageAt is the time after the start of the load at which the disk images are taken. 0: after
	// the load, just before they are used.
	ImageAt time.Duration `json:",omitempty"`
	Stopped bool          `json:",omitempty"` // the nodes stop for images that are taken after the load
	Age     time.Duration `json:",omitempty"` // the least time from the images to their use
	OneNode bool          `json:",omitempty"` // only one node is cloned
	Killed  bool          `json:",omitempty"` // the nodes do not stop cleanly before a rollback
	Lost    Objects       `json:",omitempty"`
}

// AccidentKind is a kind of Accident.
type AccidentKind string

// The kinds of accidents.
const (
	Clone    AccidentKind = "clone"    // images run beside the cluster, with the same bucket
	Rollback AccidentKind = "rollback" // images replace the cluster
	Loss     AccidentKind = "loss"     // the store loses Accident.Lost
)

// Objects says which objects the store loses.
type Objects string

// The objects that a store can lose.
const (
	OneObject    Objects = "an object of the backup"
	NewestObject Objects = "one of the newest objects of the backup"
	Stretch      Objects = "some seconds of the backup"
	WholeBackup  Objects = "the folder backup"
	Lease        Objects = "a lease"
	Claim        Objects = "cluster.json" // an operator puts it back
	// OldSegment is a segment of WitnessTopic that has left the disks. Nothing can mend that, so it
	// is lost only in an Accident.
	OldSegment Objects = "an evicted segment"
)

// HasAccident reports whether the plan has an accident of a kind.
func (p *Plan) HasAccident(k AccidentKind) bool {
	return p.Archive != nil && p.Archive.Accident.Kind == k
}

// accident gives every second archive an accident. It has random numbers of its own, so the rest of
// a plan does not depend on it.
func (g *generator) accident() {
	if g.Archive == nil {
		return
	}
	g.Rand = rand.New(rand.NewPCG(g.Seed, 3)) //nolint:gosec // must be repeatable
	g.Archive.Conditional, g.Archive.KnowsBoot = g.IntN(2) == 0, g.Seed%3 > 0
	switch n := g.IntN(12); {
	case n < 2:
		g.images(Clone)
		g.Archive.Accident.OneNode = g.IntN(5) == 0
	case n < 4 && g.HasBackup():
		g.images(Rollback)
		a := &g.Archive.Accident
		a.Age, a.Killed = max(a.Age, BackupLag), g.IntN(2) == 0
		// The abandoned history must stay within the retention.
		g.Archive.BackupRetention, g.Archive.Restore = 24*time.Hour, Restore{}
	case n < 7 && g.HasBackup():
		g.losses()
	}
	// Other plans restore without time to mend the backup. The fault is long, because a slow work
	// fills only a few segments.
	if !g.Calm() && (g.HasAccident(Loss) || !g.HasBackup()) {
		g.add(Step{
			At: g.between(0, duration/2), Kind: ForgetPuts, Target: AllNodes,
			For: g.between(duration/2, duration*3/4), Value: pick[int64](g.Rand, 30, 50, 100),
		})
	}
}

func (g *generator) images(kind AccidentKind) {
	a := Accident{Kind: kind, Stopped: g.IntN(2) == 0, Age: g.spread(100*time.Millisecond, 20*time.Second)}
	// The image of a node that is then removed may have all that the node ever wrote. It would be
	// the node's rightful successor.
	if g.IntN(2) == 0 && !g.Has(RemoveNode) {
		a.ImageAt, a.Stopped = g.between(time.Second, duration), false
	}
	if kind == Clone && g.IntN(8) == 0 {
		a.Age = 2 * time.Minute
	}
	g.Archive.Accident = a
}

// losses lets the store lose objects after the load, and also during the faults. The run ends with
// the restore of the stopped cluster, which must have mended its backup by then.
func (g *generator) losses() {
	mendable := []Objects{OneObject, NewestObject, Stretch, Stretch, WholeBackup, Lease, Claim}
	g.Archive.Accident = Accident{Kind: Loss, Lost: pick(g.Rand, slices.Concat(mendable, []Objects{OldSegment})...)}
	g.Archive.Restore.At, g.Archive.Restore.Topic = 0, ""
	if g.Calm() {
		return
	}
	for range g.IntN(3) {
		g.add(Step{
			At: g.between(duration/4, duration), Kind: LoseObjects, Target: AnyNode,
			For: g.between(time.Second, 15*time.Second), Lost: pick(g.Rand, mendable...),
		})
	}
}
