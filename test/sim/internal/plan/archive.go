package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// BackupLag is the promise of the backup: a healthy cluster loses only the records of this last
// span.
const BackupLag = 10 * time.Second

// DeleteDelay is the setting archive-delete-delay.
const DeleteDelay = 5 * time.Second

// Archive describes the archive of a cluster. All topics that can be tiered are.
type Archive struct {
	Latency        time.Duration // of a request to the store
	SegmentBytes   int           // replaces Settings.SegmentBytes
	LocalRetention time.Duration
	ByDefault      bool // the brokers have archive-after; otherwise the topics have Kafka's configs
	// Warmup passes between the creation of the topics and the load. A leader first sweeps after 30
	// to 60 s.
	Warmup time.Duration
	// BackupRetention is 0 without a backup. With a backup the run ends with a Restore or a
	// Rollback.
	BackupRetention time.Duration
	Restore         Restore
	Conditional     bool `json:",omitempty"` // the store has conditional writes
	// KnowsBoot lets a node prove that it restarts in the same boot, so that it waits for no lease.
	KnowsBoot bool     `json:",omitempty"`
	Accident  Accident `json:",omitzero"`
}

// Restore describes how a run uses its backup.
type Restore struct {
	// Topic is deleted and brought back after the load. Empty: no topic is.
	Topic string
	// At is the time after the start of the load at which the cluster is lost. 0: after it has
	// stopped.
	At      time.Duration
	Nodes   int   // of the new cluster
	Failing int64 // the percentage of requests that fail while its data is written
}

// HasBackup reports whether the cluster keeps a backup.
func (p *Plan) HasBackup() bool { return p.Archive != nil && p.Archive.BackupRetention > 0 }

// CanBeTiered reports whether the work writes records to topics that may use the archive.
func (w *Work) CanBeTiered() bool {
	return (w.Kind == Stream || w.Kind == Transactions || w.Kind == Pipeline) && !w.Has(Compaction)
}

// KeepsAll reports whether a topic removes no record and compresses none.
func (p *Plan) KeepsAll(topic string) bool {
	return topic == WitnessTopic || !p.Has(Truncate) && slices.ContainsFunc(p.Work, func(w Work) bool {
		return w.Topic == topic && w.CanBeTiered() && !w.Has(Retention) && !w.Has(Compressed)
	})
}

// Disturbs reports whether the backup may fall behind during the step.
func (s Step) Disturbs() bool {
	return s.Kind == Flap || s.Kind.IsFault() && s.Kind != DropAnswers && s.Target != Client
}

// Restored returns the plan of the cluster that is restored from the backup.
func (p *Plan) Restored() *Plan {
	nodes := p.Archive.Restore.Nodes
	return &Plan{Seed: p.Seed, Order: p.Order, Nodes: nodes, Replicas: min(3, nodes), Settings: p.Settings, Archive: p.Archive, Work: p.Work}
}

// archive gives one plan in four an archive. It has random numbers of its own, so the rest of a
// plan does not depend on it.
func (g *generator) archive() {
	if g.Rand = rand.New(rand.NewPCG(g.Seed, 1)); g.IntN(4) != 0 { //nolint:gosec // must be repeatable
		return
	}
	g.Archive = &Archive{
		Latency:        g.spread(time.Millisecond, 50*time.Millisecond),
		SegmentBytes:   pick(g.Rand, 1<<10, 1<<10, 4<<10),
		LocalRetention: pick(g.Rand, time.Millisecond, 500*time.Millisecond, 2*time.Second),
		ByDefault:      g.IntN(3) == 0,
	}
	if w := &g.Work[0]; w.Has(Inherited) && w.Has(Compaction) {
		g.Archive.ByDefault = false // the old topic would be tiered, and could not become compacted
	}
	if !slices.ContainsFunc(g.Work, func(w Work) bool { return w.CanBeTiered() }) {
		w := Work{Kind: Transactions, Partitions: pick(g.Rand, 1, 2), Pace: g.spread(200*time.Millisecond, 500*time.Millisecond)}
		w.Topic = fmt.Sprintf("%s-%d", w.Kind, len(g.Work)+1)
		g.Work = append(g.Work, w)
	}
	if !g.Calm() {
		g.storeFaults(pick(g.Rand, slices.DeleteFunc(slices.Clone(g.Work), func(w Work) bool { return !w.CanBeTiered() })...).Topic)
	}
	if g.IntN(4) > 0 {
		g.backup()
	}
}

func (g *generator) backup() {
	// The least retention renews the snapshots during the load, so that they refer to segments.
	g.Archive.BackupRetention = pick(g.Rand, time.Minute, time.Minute, 24*time.Hour)
	r := &g.Archive.Restore
	r.Nodes, r.Failing = pick(g.Rand, g.Nodes, g.Nodes, 1, 3, 4), pick[int64](g.Rand, 0, 0, 10)
	if g.IntN(4) > 0 {
		r.At, g.Archive.Warmup = g.between(duration/4, duration+duration/4), max(g.Archive.Warmup, BackupLag)
		// The backup promises the most while the cluster is healthy, and few plans stay so for long.
		healthy := duration
		for _, s := range g.Steps {
			if s.Disturbs() {
				healthy = min(healthy, s.At)
			}
		}
		if healthy > duration/4 && g.IntN(3) > 0 {
			r.At = healthy - g.between(time.Millisecond, time.Second)
		}
	}
	if w := pick(g.Rand, g.Work...); (w.Kind == Stream || w.Kind == Transactions) && g.IntN(2) == 0 {
		r.Topic = w.Topic
	}
}

// storeFaults adds faults of the store, and some steps that matter to a tiered topic.
func (g *generator) storeFaults(topic string) {
	for range 1 + g.IntN(4) {
		s := Step{At: g.between(0, duration), Kind: pick(g.Rand, StoreFaults()...), Topic: topic, For: g.between(time.Second, 8*time.Second)}
		switch s.Target = pick(g.Rand, Leader, Leader, AnyNode, AllNodes, AllNodes); s.Kind {
		case SlowStore:
			s.Value = int64(g.spread(100*time.Millisecond, 5*time.Second))
		case LatePuts:
			s.Value = int64(g.spread(100*time.Millisecond, 15*time.Second))
		case FailStore, LoseStoreAnswers, DropPuts, ChangePuts:
			s.Value = pick[int64](g.Rand, 10, 50, 100)
		}
		g.add(s)
	}
	at := g.between(duration/4, duration)
	switch g.IntN(6) {
	case 0: // a replica is added behind the archived records
		g.add(Step{At: at, Kind: pick(g.Rand, AddNode, Reassign), Topic: topic})
	case 1: // a leader is deposed during a request, and goes on after its successor has worked
		g.add(Step{At: at, When: Upload, Kind: pick(g.Rand, Pause, Isolate), Target: Actor, Topic: topic, For: g.between(4*time.Second, 10*time.Second)})
	case 2: // an upload leaves an orphan
		g.add(Step{At: at, When: Upload, Kind: pick(g.Rand, Kill, PowerCut), Target: Actor, Topic: topic, For: time.Second})
	case 3: // a topic is deleted while its segments go up
		g.add(Step{At: at, Kind: CreateTopic, Topic: topic, For: g.between(time.Second, 4*time.Second)})
		g.Steps[len(g.Steps)-1].Seed |= 1
	case 4: // a deposed leader sweeps, and finds the uploads of its successor
		g.Archive.Warmup = 32 * time.Second
		g.add(Step{At: time.Second, When: Sweep, Kind: Pause, Target: Actor, Topic: topic, For: g.between(6*time.Second, 10*time.Second)})
	}
}

// Goal is something that a batch of runs must cover.
type Goal string

// The goals of the archive.
const (
	StreamRead       Goal = "a consumer's read of a stream"
	TransactionsRead Goal = "a consumer's read of transactions"
	Joined           Goal = "a new replica behind archived records"
	TopicRestored    Goal = "restore of a deleted topic"
	RestoredStopped  Goal = "restore of a stopped cluster"
	RestoredHealthy  Goal = "restore of a cluster that was lost under load"
	RestoredFaulty   Goal = "restore of a cluster that was lost during faults"

	RestoredVouched   Goal = "restore to the time of a report"
	RestoredEarlier   Goal = "restore to the time of an earlier report"
	RestoredAbandoned Goal = "restore to a time that a rollback has abandoned"
	Cloned            Goal = "a clone beside the cluster"
	RolledBack        Goal = "a rollback and its promotion"
	LostLater         Goal = "a loss of objects in a healthy cluster"
)

// ArchiveGoals lists the goals of the archive.
func ArchiveGoals() []Goal {
	return []Goal{
		StreamRead, TransactionsRead, Joined, TopicRestored, RestoredStopped, RestoredHealthy, RestoredFaulty,
		RestoredVouched, RestoredEarlier, RestoredAbandoned, Cloned, RolledBack, LostLater,
	}
}
