package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// story adds steps that belong together, and that chance would seldom combine.
func (g *generator) story(at time.Duration, topic string) {
	// then adds a step some time after the one before.
	then := func(after time.Duration, s Step) {
		at += after
		s.At, s.Topic = at, topic
		g.add(s)
	}
	soon := func() time.Duration { return g.spread(10*time.Millisecond, 2*time.Second) }
	const long = 15 * time.Second // more than a partition may lack a leader
	switch g.IntN(13) {
	case 0: // a node stays away, and the others have to do without it
		if g.IntN(2) == 0 {
			then(0, Step{Kind: ClockJump, Target: AllNodes, For: long + 2*time.Second})
		}
		then(soon(), Step{Kind: pick(g.Rand, Kill, PowerCut, Isolate, Pause, CutIn, CutOut), Target: Leader, For: long})
	case 1: // a replica comes back, and catches up slowly while its leader changes
		down := g.between(time.Second, 3*time.Second)
		then(0, Step{Kind: pick(g.Rand, Kill, LoseDisk, Damage), Target: LastReplica, For: down})
		then(down, Step{Kind: SlowDisk, Target: LastReplica, For: 8 * time.Second, Value: int64(g.spread(20*time.Millisecond, time.Second)), When: Opening})
		then(0, Step{Kind: Flap, For: 8 * time.Second})
	case 2: // as many disks are lost as the cluster can spare
		then(0, Step{Kind: LoseDisk, Target: Leader, For: 2 * time.Second})
		then(soon()/4, Step{Kind: LoseDisk, Target: Follower, For: 2 * time.Second})
	case 3: // fsyncs fail, and later the power
		then(0, Step{Kind: FailDisk, Target: pick(g.Rand, Leader, AllNodes), For: soon(), When: Fsync})
		then(g.between(time.Second, 8*time.Second), Step{Kind: PowerCut, Target: AllNodes, For: soon()})
	case 4: // answers get lost, and their requests are refused the next time
		then(0, Step{Kind: DropAnswers, Target: AllNodes, For: 8 * time.Second, Value: 30})
		then(0, Step{Kind: LimitSize, For: 8 * time.Second})
	case 5: // the members change while a disk refuses writes
		then(0, Step{Kind: pick(g.Rand, Reassign, AddNode, RemoveNode)})
		then(0, Step{Kind: pick(g.Rand, FullDisk, FailDisk, Isolate), Target: Actor, For: soon(), When: Membership})
		then(soon(), Step{Kind: pick(g.Rand, Kill, PowerCut), Target: pick(g.Rand, Leader, AllNodes), For: soon()})
	case 6: // a leader loses its uncommitted entries, and leads again
		then(0, Step{Kind: Isolate, Target: Leader, For: g.between(2*time.Second, 5*time.Second)})
		then(0, Step{Kind: Flap, For: time.Second, When: Conflict})
	case 7: // work of one term is still under way in the next, in several sets of functions
		then(0, Step{Kind: Flap, For: 5 * time.Second, Value: int64(50 * time.Millisecond)})
		for range 3 {
			then(0, Step{Kind: Stall, Target: AllNodes, For: 5 * time.Second, Value: int64(g.spread(50*time.Millisecond, 500*time.Millisecond))})
		}
	case 8: // there is no room for dead letters while the leader changes
		then(0, Step{Kind: FullDisk, Target: AllNodes, For: 8 * time.Second, Value: 40})
		then(0, Step{Kind: Flap, For: 8 * time.Second, Value: int64(200 * time.Millisecond)})
	case 9: // a deposed leader returns, and reaches only a replica that has forgotten its successor
		then(0, Step{Kind: pick(g.Rand, Pause, Pause, Isolate), Target: Leader, For: g.between(7*time.Second, 10*time.Second)})
		then(4*time.Second, Step{Kind: LoseDisk, Target: Follower, For: soon() / 2})
		then(0, Step{Kind: Isolate, Target: Leader, For: 10 * time.Second})
	case 10: // requests reach new leaders that take long to get ready
		then(0, Step{Kind: SlowDisk, Target: AllNodes, For: 8 * time.Second, Value: int64(g.spread(10*time.Millisecond, 100*time.Millisecond))})
		then(0, Step{Kind: Flap, For: 8 * time.Second, Value: int64(500 * time.Millisecond)})
	case 11, 12: // a request of one term is still under way some terms later
		const turn = 2 * time.Second
		at = min(at, duration-5*turn)
		for range 5 {
			then(0, Step{Kind: Flap, For: turn, Value: int64(50 * time.Millisecond)})
			then(0, Step{Kind: StallRequests, Target: AllNodes, For: turn, Value: int64(g.between(150*time.Millisecond, 400*time.Millisecond))})
			at += turn
		}
	}
}

// fittingStories adds stories that need a certain work or cluster.
func (g *generator) fittingStories() {
	at := func() time.Duration { return g.between(0, duration-5*time.Second) }
	for _, w := range g.Work {
		switch {
		case w.Kind == Stream && g.IntN(10) == 0:
			g.lateProposals(at(), w.Topic)
		case w.Has(Rushes) && g.IntN(2) == 0: // messages come back while a fetch reads on
			g.add(Step{Kind: StallFetches, Target: AllNodes, For: duration, Value: int64(g.spread(10*time.Millisecond, 100*time.Millisecond))})
		}
	}
	if g.Nodes > g.Replicas && g.IntN(5) == 0 {
		g.refusedMembers(at())
	}
	if g.IntN(30) == 0 {
		g.failedOpening(at())
	}
}

// lateProposals lets a leader propose batches that it has checked in an earlier term.
func (g *generator) lateProposals(at time.Duration, topic string) {
	g.add(Step{At: at, Kind: Flap, Topic: topic, For: 5 * time.Second, Value: int64(50 * time.Millisecond)})
	g.add(Step{At: at, Kind: StallProposals, Target: AllNodes, For: 5 * time.Second, Value: int64(g.between(150*time.Millisecond, 400*time.Millisecond))})
}

// refusedMembers lets all disks refuse a change of members for a moment, so that the same replica
// may lead again.
func (g *generator) refusedMembers(at time.Duration) {
	g.Settings.CopyOnWrite = true
	g.add(Step{At: at, Kind: FullDisk, Target: AllNodes, For: g.spread(50*time.Millisecond, time.Second), When: Membership})
	g.Steps[len(g.Steps)-1].Value = 0 // no byte is left
	g.add(Step{At: at + time.Millisecond, Kind: Drain, For: time.Second})
}

// failedOpening creates a topic while a disk fails, so that a replica cannot be opened.
func (g *generator) failedOpening(at time.Duration) {
	g.add(Step{At: at, Kind: FailDisk, Target: AnyNode, For: g.between(time.Second, 3*time.Second), Value: 100})
	for range 2 { // every second topic is deleted again
		g.add(Step{At: at + 10*time.Millisecond, Kind: CreateTopic, For: time.Second})
	}
}

// conflictingTails lets a leader die with uncommitted entries, in one of five plans with faults. Its
// successor's first request to it ends before these entries. If that request is late, later entries
// are committed by then. The story has random numbers of its own, so the rest of a plan does not
// depend on it.
func (g *generator) conflictingTails() {
	if g.Rand = rand.New(rand.NewPCG(g.Seed, 4)); g.Calm() || g.IntN(5) != 0 { //nolint:gosec // must be repeatable
		return
	}
	const turn, down = 3 * time.Second, time.Second
	const cut = 1300 * time.Millisecond // ends before the others elect a leader
	// The clients of a stream write the most steadily.
	w := g.Work[max(slices.IndexFunc(g.Work, func(w Work) bool { return w.Kind == Stream }), 0)]
	for at := g.between(time.Second, turn); at < duration-turn; at += turn {
		isolation := g.add(Step{At: at, Kind: Isolate, Target: Leader, Topic: w.Topic, For: cut})
		end := at + cut - time.Millisecond
		g.add(Step{At: end, Kind: Kill, Target: Leader, Topic: w.Topic, For: down})
		g.Steps[len(g.Steps)-1].Seed = isolation.Seed // the same partition
		// The successor prepares its requests while it writes its first entry.
		g.add(Step{At: end, Kind: SlowDisk, Target: AllNodes, For: down, Value: int64(time.Millisecond)})
		g.add(Step{At: end, Kind: StallAppends, Target: AllNodes, For: down, Value: int64(300 * time.Millisecond)})
	}
}

// returningMachine replaces a node, in one of five plans whose faults lose no data. Later one replica
// misses some entries. Then another fails, and the replaced machine returns: with the replica that lags it
// would be a majority. The story has random numbers of its own.
func (g *generator) returningMachine() {
	g.Rand = rand.New(rand.NewPCG(g.Seed, 9)) //nolint:gosec // must be repeatable
	if g.Calm() || g.lossesOfData() > 0 || g.IntN(5) != 0 {
		return
	}
	const away, down = 3 * time.Second, 5 * time.Second
	first, back := len(g.Steps), g.between(10*time.Second, duration-down)
	g.add(Step{At: g.between(0, 2*time.Second), Kind: LoseDisk, Target: LastReplica, For: time.Second})
	g.add(Step{At: back - away, Kind: pick(g.Rand, Kill, Isolate), Target: FirstReplica, For: away})
	g.add(Step{At: back - 2*time.Millisecond, Kind: OldMachine, Target: LastReplica, For: down})
	g.add(Step{At: back - time.Millisecond, Kind: Kill, Target: SecondReplica, For: down})
	for i := first; i < len(g.Steps); i++ {
		g.Steps[i].Seed = g.Steps[first].Seed // the same partition
	}
}

// distantNodes puts the nodes of one plan in five so far apart that a partition has several appends in
// flight. Unless the plan is calm, some of those appends are lost, delayed or refused. The story has random
// numbers of its own.
func (g *generator) distantNodes() {
	if g.Rand = rand.New(rand.NewPCG(g.Seed, 11)); g.IntN(5) != 0 { //nolint:gosec // must be repeatable
		return
	}
	g.Settings.Distance = g.between(5*time.Millisecond, 40*time.Millisecond)
	w := &g.Work[0]
	if w.Kind == Stream || w.Kind == Queue {
		w.Pace = min(w.Pace, g.between(40*time.Millisecond, 80*time.Millisecond))
	}
	if g.Calm() {
		return
	}
	for at := g.between(0, 4*time.Second); at < duration; at += g.between(2*time.Second, 6*time.Second) {
		g.add(Step{
			At: at, Kind: pick(g.Rand, Reset, Reset, Silence, Delay, FailDisk, FullDisk, PowerCut), Topic: w.Topic,
			Target: pick(g.Rand, Follower, Follower, Leader), For: g.spread(50*time.Millisecond, time.Second),
		})
	}
}
