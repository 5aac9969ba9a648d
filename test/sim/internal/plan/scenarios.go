package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Scenario repeats one kind of fault under a heavy load, for real processes. The seed chooses the victims
// and the times.
type Scenario struct {
	Suite, Name string // the suite is the target of make
	// Goals are entries of director.Result.Covered. Runs that lack one prove nothing.
	Goals []string

	write func(*script)
}

// States that runs count as "reached".
const (
	LostPages     = "a power cut that lost pages"
	LostTombstone = "the removal of a tombstone"
)

// Scenarios lists all scenarios. README.md has a line for each.
func Scenarios() []Scenario {
	compacted := []string{"step at: " + string(Compacting), "reached: " + LostTombstone}
	worked := []string{"client: accept ok", "client: release ok", "client: extend ok", "client: dead ok"}
	return []Scenario{
		{"crash", "kill-one", nil, killOne},
		{"crash", "kill-all", nil, killAll},
		{"crash", "pause", nil, pauseOne},
		{"crash", "power-cut", []string{"reached: " + LostPages}, cutPower},
		{"crash", "power-cut-far", []string{"reached: " + LostPages}, cutPowerFarApart},
		{"crash", "bad-disks", nil, troubleDisks},
		{"crash", "lost-disk", nil, loseDisks},
		{"crash", "moves", nil, killDuringMoves},
		{"crash", "growth", nil, growAndShrink},
		{"crash", "compaction", compacted, killDuringCompaction},
		{"eos", "classic-group", []string{"client: abort ok"}, copyOnce(Cooperative)},
		{"eos", "consumer-group", []string{"client: abort ok"}, copyOnce(KIP848)},
		{"queue", "share-groups", append(worked, "client: reject ok"), workWithKafka},
		{"queue", "sqs", worked, workWithSQS},
		{"queue", "repeats", nil, repeatMessages},
	}
}

// Plan returns the plan of a seed. Most scenarios have as many rounds as asked for.
func (s *Scenario) Plan(seed uint64, rounds int) *Plan {
	c := &script{rounds: rounds}
	c.Rand = rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // must be repeatable
	c.Plan = Plan{Scenario: s.Name, Seed: seed, Nodes: 3, Replicas: 3, Settings: Settings{
		Latency: time.Millisecond, Fsync: time.Millisecond, SegmentBytes: 1 << 20,
		Housekeeping: 2 * time.Second, Session: 6 * time.Second,
	}}
	s.write(c)
	return &c.Plan
}

// script writes the plan of a scenario.
type script struct {
	generator
	rounds, round int
}

// upTo returns a random time below limit.
func (c *script) upTo(limit time.Duration) time.Duration { return c.between(0, limit) }

// eachRound calls write for each round. Its argument begins at a random number and counts up, so that
// scenarios which take their faults in turn also vary in short runs.
func (c *script) eachRound(write func(turn int)) {
	first := c.IntN(60)
	for i := range c.rounds {
		c.round++
		write(first + i)
	}
}

// step adds a step to the round. Its target is in any partition of the first work, unless it names a topic.
func (c *script) step(s Step) {
	if s.Round, s.Seed = c.round, 4*c.Uint64N(1<<30); s.Topic == "" {
		s.Topic = c.Work[0].Topic
	}
	c.Steps = append(c.Steps, s)
}

// work adds a strictly checked topic.
func (c *script) work(w Work) (topic string) {
	w.Topic, w.With = fmt.Sprintf("%s-%d", w.Kind, len(c.Work)+1), append(w.With, Strict)
	if w.Kind == FIFO {
		w.Topic += ".fifo"
	}
	c.Work = append(c.Work, w)
	return w.Topic
}

// stream adds a stream whose producers write 400 records a second each. With 16 partitions or more the nodes
// use their journals.
func (c *script) stream(partitions, producers int, with ...Option) {
	with = append(with, pick(c.Rand, Eager, Cooperative, KIP848))
	c.work(Work{Kind: Stream, Partitions: partitions, Pace: 50 * time.Millisecond, Crowd: producers, With: with})
}

// killNode returns a kill that lasts until the other nodes have taken over.
func (c *script) killNode(target Target) Step {
	return Step{At: c.upTo(time.Second), Kind: Kill, Target: target, UntilFailover: true, For: c.upTo(time.Second)}
}

// replica returns a target for each of three nodes.
func replica(turn int) Target { return []Target{FirstReplica, SecondReplica, LastReplica}[turn%3] }

func killOne(c *script) {
	c.stream(24, 4)
	c.eachRound(func(turn int) { c.step(c.killNode([]Target{Leader, AnyNode}[turn%2])) })
}

func killAll(c *script) {
	c.stream(24, 4)
	c.eachRound(func(int) { c.step(Step{At: c.upTo(2 * time.Second), Kind: Kill, Target: AllNodes}) })
}

// pauseOne stops a node, often until others lead. When it goes on, it must notice that. Every third time it
// is killed instead.
func pauseOne(c *script) {
	c.stream(24, 4)
	c.eachRound(func(turn int) {
		pause := Step{At: c.upTo(time.Second), Kind: Pause, Target: replica(c.IntN(3)), For: c.upTo(8 * time.Second)}
		if c.step(pause); turn%3 == 0 {
			c.step(Step{At: pause.At + pause.For*9/10, Kind: Kill, Target: pause.Target, For: pause.For / 5})
		}
	})
}

func cutPower(c *script) {
	c.stream(24, 4)
	c.eachRound(func(turn int) {
		c.step(Step{At: c.upTo(2 * time.Second), Kind: PowerCut, Target: []Target{AllNodes, Leader}[turn%2]})
	})
}

// cutPowerFarApart hits one, two or all nodes while each partition has several appends in flight.
func cutPowerFarApart(c *script) {
	c.Settings.Distance = 25 * time.Millisecond
	c.stream(24, 4)
	c.eachRound(func(turn int) {
		at, first := c.upTo(2*time.Second), c.IntN(3)
		for _, target := range [][]Target{{replica(first)}, {replica(first), replica(first + 1)}, {AllNodes}}[turn%3] {
			c.step(Step{At: at, Kind: PowerCut, Target: target, For: 100 * time.Millisecond})
		}
	})
}

// troubleDisks lets the disks of two nodes stall or fail, one after the other. In the end the power fails,
// because the page caches still have data that failed fsyncs did not write.
func troubleDisks(c *script) {
	c.stream(24, 4)
	kinds := []StepKind{SlowDisk, FailDisk}
	c.eachRound(func(turn int) {
		at, first := time.Duration(0), c.IntN(3)
		for i, kind := range []StepKind{kinds[turn%2], pick(c.Rand, kinds...)} {
			lasts := c.between(time.Second/2, 5*time.Second)
			c.step(Step{At: at, Kind: kind, Target: replica(first + i), For: lasts})
			at += lasts
		}
	})
	c.round++
	c.step(Step{Kind: PowerCut, Target: AllNodes})
}

// loseDisks empties one node after the other. In every second round another node is killed during the rebuild:
// the records that only these two had must not be lost.
func loseDisks(c *script) {
	c.Settings.FollowerReads = true
	c.stream(24, 4)
	c.eachRound(func(turn int) {
		if c.step(Step{Kind: LoseDisk, Target: replica(turn)}); turn%2 == 0 {
			c.step(Step{At: c.upTo(2 * time.Second), Kind: Kill, Target: replica(turn + 1), For: c.upTo(time.Second)})
		}
	})
}

// killDuringMoves kills a node that may have an old or a new replica, or lead. Every third round cancels its moves.
func killDuringMoves(c *script) {
	c.Nodes = 5
	c.stream(24, 4)
	c.eachRound(func(turn int) {
		kill := c.killNode(pick(c.Rand, Leader, AnyNode))
		kill.At /= 2 // most moves take less than half a second
		for range 12 {
			move := Step{Kind: Reassign}
			if turn%3 == 0 {
				move.Value, move.For = Cancelled, kill.At
			}
			c.step(move)
		}
		c.step(kill)
	})
}

// growAndShrink adds two nodes, removes the controller, and kills one of the four that are left.
func growAndShrink(c *script) {
	c.stream(24, 4)
	c.work(Work{Kind: Registers, Partitions: 3, Pace: 200 * time.Millisecond})
	add := Step{Kind: AddNode}
	for _, s := range []Step{add, add, {Kind: RemoveNode, Target: Controller}, c.killNode(Leader)} {
		c.round++
		c.step(s)
	}
}

// killDuringCompaction has few partitions, because only their second compaction removes tombstones. A node
// that was down has to catch up through gaps.
func killDuringCompaction(c *script) {
	c.Settings.FollowerReads, c.Settings.SegmentBytes, c.Settings.Housekeeping = true, 32<<10, 100*time.Millisecond
	c.stream(6, 2, Compaction)
	c.eachRound(func(turn int) {
		kill := Step{At: c.between(2*time.Second, 4*time.Second), When: Compacting, Kind: Kill, Target: AllNodes}
		if turn%5 > 0 {
			kill.Target, kill.For = Actor, c.upTo(2*time.Second)
		}
		c.step(kill)
	})
}

// copyOnce has the faults that could make a pipeline copy a record twice, or not at all. Each round has one
// of a copier and one of a node.
func copyOnce(protocol Option) func(*script) {
	return func(c *script) {
		w := Work{Kind: Pipeline, Partitions: 6, Pace: 20 * time.Millisecond, Crowd: 2}
		w.With = []Option{protocol, HalfStatic}
		output, session := CopyOf(c.work(w)), c.Settings.Session
		c.eachRound(func(turn int) {
			zombie := c.between(session, 3*session) // its transaction times out after two sessions
			c.step([]Step{
				{At: c.upTo(time.Second), Kind: Kill, Target: Client, Role: "copier"},
				{At: c.upTo(time.Second), Kind: Pause, Target: Client, Role: "copier", For: zombie, Value: Replaced},
			}[turn%2])
			s := []Step{
				{Kind: Kill, Target: GroupCoordinator, For: c.upTo(2 * time.Second)},
				{Kind: Kill, Target: TransactionCoordinator, For: c.upTo(2 * time.Second)},
				{Kind: Kill, Target: Leader, Topic: output, For: c.upTo(2 * time.Second)},
				{Kind: Pause, Target: TransactionCoordinator, For: c.between(2*time.Second, 8*time.Second)},
			}[turn%4]
			s.At, s.Role = c.upTo(2*time.Second), "copier"
			c.step(s)
		})
	}
}

// killNodesAndWorkers kills a node in each round. Of each role it kills a worker of the first queue, and pauses
// one until its locks have ended. The schedules tick during the first kill.
func (c *script) killNodesAndWorkers(roles ...string) {
	c.eachRound(func(int) {
		at := c.between(time.Second, 3*time.Second)
		c.step(Step{At: at, Kind: Kill, Target: AnyNode, For: c.upTo(2 * time.Second)})
		for _, role := range roles {
			c.step(Step{At: c.upTo(3 * time.Second), Kind: Kill, Target: Client, Role: role})
			lasts := c.between(2*time.Second, 4*time.Second)
			c.step(Step{At: c.upTo(time.Second), Kind: Pause, Target: Client, Role: role, For: lasts})
		}
	})
	if slices.ContainsFunc(c.Work, func(w Work) bool { return w.Has(Scheduled) }) {
		c.TickAt = c.Steps[0].At
	}
}

// limitedQueue adds a queue with rules. Its rate allows only a light load.
func (c *script) limitedQueue(with ...Option) {
	with = append(with, Fair, PerKey, Rated, Prioritised)
	c.work(Work{Kind: Queue, Partitions: 6, Pace: 300 * time.Millisecond, Crowd: 2, With: with})
}

// workWithKafka has 48 workers on its first queue.
func workWithKafka(c *script) {
	c.work(Work{Kind: Queue, Partitions: 6, Pace: 100 * time.Millisecond, Crowd: 16, With: []Option{
		ShareConsumer, Poisoned, Fair, Prioritised,
	}})
	c.limitedQueue(ShareConsumer, Scheduled)
	c.killNodesAndWorkers("share-consumer", "member")
}

// workWithSQS has locks that outlive their worker and the node that gave them.
func workWithSQS(c *script) {
	c.work(Work{Kind: Queue, Partitions: 3, Pace: 100 * time.Millisecond, Crowd: 8, With: []Option{SQS, Poisoned}})
	c.work(Work{Kind: FIFO, Partitions: 1, Pace: 200 * time.Millisecond, Crowd: 4})
	c.limitedQueue(SQS)
	c.killNodesAndWorkers("sqs-worker")
}

func repeatMessages(c *script) {
	c.work(Work{Kind: Queue, Partitions: 6, Pace: 30 * time.Millisecond, Crowd: 4, With: []Option{Deduplicated, Twins}})
	c.killNodesAndWorkers()
}
