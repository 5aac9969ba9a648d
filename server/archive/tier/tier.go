// Package tier moves segments to the archive, and deletes the objects that are no longer needed.
// The leader of each partition does this, one step at a time. The order of the steps makes a crash
// harmless:
//
//	upload, read back, add to the catalog     a crash leaves an orphan, which a sweep finds
//	check the object, evict the local files   a crash leaves both copies
//	release in the catalog, delete, forget    a crash leaves a deletion to repeat
//
// An object is deleted only on evidence that its records have left the log or have another object,
// and after a grace time. An object that the cluster merely does not know stays.
//
// Each node also keeps an inventory in the store, by which a reader finds that a segment is missing
// (inventory*.go).
package tier

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// Config configures a Tier. All fields are required.
type Config struct {
	Store store.Store
	Led   replica.Source
	// Backup makes the segments of all topics go up, not only those of tiered ones.
	Backup bool
	// Keep returns how long the backup in the store may refer to a segment that has left its
	// partition. It is asked before each deletion, because this node's settings may not be the
	// cluster's.
	Keep func(context.Context) (time.Duration, error)
	// DeleteDelay is the grace time of orphans and deleted topics if there is no backup.
	DeleteDelay func() time.Duration
	// Timeline is the archive's. No segment is deleted before KeepUntil, because an abandoned timeline
	// may need it.
	Timeline  int
	KeepUntil time.Time
	// Freezes returns the running freezes, which delay deletions too.
	Freezes func() lease.Freezes
	// ClockAgreed allows deletions after a time, and the dates from which such times count. It may be nil.
	ClockAgreed timers.Agreement
	// Idle reports whether all nodes are idle. They then look for lost segments less often.
	Idle func() bool
	// Suspect tells the backup that its snapshots up to a time may refer to a lost segment. The time
	// is in ms since 1970.
	Suspect func(upTo int64)
	Pace    *timers.Pacer // of the uploads
	Health  *health.Board
	Logger  *slog.Logger
}

const (
	// interval is how often the partitions that have changed are looked at.
	interval = time.Second
	// longestIdle bounds the rest of a partition that waits for a wall time, because the clock may be set.
	longestIdle = 5 * time.Minute
	// concurrency bounds the partitions of a node that work with the store at once. So a new
	// archive gets the old data little by little.
	concurrency = 4
	// A partition waits firstPause after a failure, and twice as long after each further one.
	firstPause, longestPause = time.Second, 15 * time.Second
)

// Tier does the work of one node.
type Tier struct {
	Config
	pending atomic.Int64 // see Pending
	pages   atomic.Int64 // of the listings of all partitions that are swept
	lacking sync.Map     // of raft.GroupID; see LacksSegments
	// graceEnds has the ends of the grace times of deleted topics. It belongs to the caller of SweepTopics.
	graceEnds map[string]time.Time
}

// New returns a Tier.
func New(c Config) *Tier { return &Tier{Config: c} }

// Pending returns the bytes of this node's partitions that are due for the archive and not there
// yet.
func (t *Tier) Pending() int64 { return t.pending.Load() }

// LacksSegments reports whether the last sweep of a partition found a segment lost that no disk
// has.
func (t *Tier) LacksSegments(id raft.GroupID) bool {
	_, lacks := t.lacking.Load(id)
	return lacks
}

// term is one epoch in which this node leads a partition.
type term struct {
	replica.Leader
	began time.Time
	// The fields up to busy belong to the goroutine of Run.
	timer   timers.Timer // of the next look, if the partition does not change
	pending int64        // bytes
	pages   int64        // see listingPages
	// busy is set while a goroutine works for the partition. The fields below are its own
	// meanwhile.
	busy      atomic.Bool
	pause     time.Duration
	retryAt   time.Time
	sweepAt   time.Time
	deleteAt  time.Time
	unswept   bool  // the folder may have objects that the catalog lacks
	frozen    int64 // the marker's time of the oldest orphan that the last sweep has kept only for a freeze; or 0
	suspected int64 // the last argument of Suspect
	// undated has the dates of the orphans whose markers the store has refused.
	undated map[string]int64
	// inDoubt is set if the entry of a segment may be committed without this node knowing it yet.
	inDoubt bool
}

// step is a piece of work for a partition.
type step struct {
	activity health.Activity
	run      func(context.Context) error
}

// next returns the step that is due, or nil. Steps that free space come first.
func (t *Tier) next(p *term) *step {
	v := p.View()
	type finder = func(*term, *replica.View) *step
	steps := []finder{t.release, t.unmark, t.evict, t.deleteReleased, t.sweep, t.upload}
	if !t.ClockAgreed.Holds(time.Now()) {
		steps, v.LocalAge = []finder{t.unmark, t.evict, t.upload}, -1
	}
	for _, due := range steps {
		if s := due(p, &v); s != nil {
			return s
		}
	}
	return nil
}

// work takes the steps of a partition until none is due. It takes a slot for each, so that the
// partitions are served round-robin.
func (t *Tier) work(ctx context.Context, p *term, slots chan struct{}) {
	defer p.busy.Store(false)
	for {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		var err error
		s := t.next(p)
		if l := p.Group.Leadership(); l.Epoch != p.Epoch || !l.Ready {
			s = nil
		}
		if s != nil {
			err = s.run(ctx)
		}
		if <-slots; s == nil {
			return
		}
		if !replica.MovedOn(err) {
			t.Health.Report(s.activity, p.Name, err)
		}
		if err != nil {
			p.pause = min(max(2*p.pause, firstPause), longestPause)
			p.retryAt = time.Now().Add(p.pause)
			return
		}
		p.pause = 0
	}
}
