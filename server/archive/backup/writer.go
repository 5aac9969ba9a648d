package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// Period is the time between two rounds. A restore leaves out the last round, which some nodes may
// not have finished. So it loses two periods and the time of an upload at most.
const Period = lease.Period

// Config configures a Writer. All fields are required.
type Config struct {
	Store     *store.Opened
	Archive   uint64 // identifies the store's content and the timeline; not 0
	Timeline  Timeline
	Node      raft.NodeID
	Retention func() Retention
	Lease     Lease
	Led       replica.Source
	PlanCut   func(time.Time) // raft.Host.PlanCut
	// Metadata returns the latest metadata if this node leads its group, and else nil. With confirm
	// it first makes sure that there is no later leader.
	Metadata func(ctx context.Context, confirm bool) *metadata.Image
	Epoch    func() log.Epoch // of the metadata's group
	Journal  *Journal         // observes the same metadata
	IsTiered func(*metadata.Image, *metadata.Topic) bool
	// LacksSegments reports whether the store has lost segments of a partition that no disk has.
	LacksSegments func(raft.GroupID) bool
	// Idle reports whether all nodes are idle.
	Idle   func() bool
	Health *health.Board
	Logger *slog.Logger
}

// Lease keeps the end of a node's backup beyond the life of a Writer. A lease.Holder implements it.
type Lease interface {
	Progress() lease.Progress
	Publish(now bool, change func(*lease.Progress))
}

// Writer writes the backup of the groups that one node leads.
type Writer struct {
	Config

	// Used by the goroutine of Run only.
	watch     replica.Watch
	chains    map[raft.GroupID]*chain
	awake     map[raft.GroupID]*chain // the chains that take part in rounds; see follow.go
	wakeUps   timers.Heap             // of the others
	suspected int64                   // suspectUpTo when all chains were last woken
	controls  bool                    // the node was the controller in the last round
	epoch     log.Epoch               // of the metadata, in the last round
	last      int64                   // the time of the last round; see timeOf
	unsure    bool                    // the store may have later times than last
	vouched   int64                   // the time of the last round that vouched for all current groups
	listedAll int64                   // that of the last round that listed all groups; 0 if the node has lost one since
	failure   error                   // of the present round's snapshots
	metadata  storedMetadata
	proof     prover
	large     sync.WaitGroup // the goroutines that write large snapshots
	finished  chan largeResult
	copying   int // their number

	ledger      ledger
	prepare     chan chan struct{} // see PrepareStop
	suspectUpTo atomic.Int64       // see Suspect
	waiting     atomic.Int64
	ahead       atomic.Int64 // see Ahead
	report      atomic.Pointer[Report]
	audited     atomic.Pointer[Audit]
}

// NewWriter returns a Writer that goes on at the end which the lease has.
func NewWriter(c Config) *Writer {
	progress := c.Lease.Progress()
	w := &Writer{
		Config: c, chains: map[raft.GroupID]*chain{}, last: max(progress.Last, c.Timeline.Began), unsure: true,
		watch: replica.Watch{Source: c.Led}, awake: map[raft.GroupID]*chain{},
		finished: make(chan largeResult, largeConcurrency), prepare: make(chan chan struct{}),
	}
	for _, n := range parseNames(progress.Objects) {
		w.ledger.add(n, false)
	}
	w.ledger.busy = progress.Last
	if progress.Since == 0 {
		c.Lease.Publish(true, func(p *lease.Progress) { p.Since = time.Now().UnixMilli() - 1 })
	}
	return w
}

// Waiting returns the number of groups that have no usable snapshot yet.
func (w *Writer) Waiting() int { return int(w.waiting.Load()) }

// Suspect declares the objects up to a time unreliable, in ms since 1970. Each group whose snapshot
// is not later gets a new one, and so does the metadata. Until then they count as not whole.
func (w *Writer) Suspect(upTo int64) {
	for old := w.suspectUpTo.Load(); upTo > old && !w.suspectUpTo.CompareAndSwap(old, upTo); {
		old = w.suspectUpTo.Load()
	}
}

// nextRound returns the time of the first round after now. All nodes have the same times.
func nextRound(now time.Time) time.Time { return now.Truncate(Period).Add(Period) }

// snapshotLead is how long before a round its snapshots are taken. So they do not go beyond its
// cut.
const snapshotLead = Period / 3

// Run writes rounds until ctx ends. On the controller it also audits the backup.
func (w *Writer) Run(ctx context.Context) {
	var auditing sync.WaitGroup
	auditing.Go(func() { w.runAudit(ctx) })
	defer auditing.Wait()
	defer w.large.Wait()
	defer w.watch.Close()
	next := nextRound(time.Now())
	w.PlanCut(next)
	for w.sleepUntil(ctx, next.Add(-snapshotLead)) {
		w.snapshots(ctx, nextRound(time.Now()), w.follow())
		if !w.sleepUntil(ctx, next) {
			return
		}
		cut, chains := next, w.follow()
		next = nextRound(time.Now())
		w.PlanCut(next)
		w.Health.Report(health.Backup, "", w.round(ctx, cut, chains))
	}
}

// sleepUntil serves PrepareStop meanwhile. It returns false if ctx has ended.
func (w *Writer) sleepUntil(ctx context.Context, t time.Time) bool {
	timer := time.NewTimer(min(time.Until(t), Period)) // the clock may be set back
	defer timer.Stop()
	for ctx.Err() == nil {
		select {
		case <-timer.C:
			return ctx.Err() == nil
		case done := <-w.prepare:
			w.snapshots(ctx, nextRound(time.Now()), w.follow())
			close(done)
		case <-ctx.Done():
		}
	}
	return false
}

// PrepareStop has Run write the snapshots that are due, and waits for that while ctx lasts. A
// stopping node calls it before it hands its groups over: afterwards it can add only entries.
func (w *Writer) PrepareStop(ctx context.Context) {
	done := make(chan struct{})
	select {
	case w.prepare <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Finish writes a last round after Run, so that the backup of a stopped cluster lacks nothing. The
// error says why it does lack something.
func (w *Writer) Finish(ctx context.Context) error {
	defer w.watch.Close()
	w.wakeAll() // the watch has missed what happened since Run
	w.PlanCut(time.Now().Add(time.Hour))
	w.last = max(w.last, w.ledger.last()) // a snapshot belongs to a round that has not come
	now := time.UnixMilli(max(time.Now().UnixMilli(), w.last+1))
	w.snapshots(ctx, now, w.follow())
	w.large.Wait()
	chains := w.follow()
	err := w.round(ctx, now, chains)
	err = cmp.Or(err, w.round(ctx, time.UnixMilli(w.last+1), nil)) // a reader leaves out the last round
	w.endMetadata(ctx)
	if i := slices.IndexFunc(chains, func(c *chain) bool { return c.behind }); i >= 0 && err == nil {
		err = fmt.Errorf("the backup of %s has not caught up", chains[i].Name)
	}
	if err == nil {
		w.ledger.publishStop(w.Lease)
	}
	return err
}

// round writes the entries up to a cut, and the metadata.
func (w *Writer) round(ctx context.Context, cut time.Time, chains []*chain) error {
	epoch, image := w.Epoch(), w.Metadata(ctx, false)
	changed := w.Journal.Changed()
	if image != nil && (!w.controls || epoch != w.epoch) { // another controller may have written
		w.unsure, w.metadata = true, storedMetadata{}
	}
	w.controls, w.epoch = image != nil, epoch
	err := w.observe(ctx, cut)
	if err == nil {
		w.last = w.timeOf(cut)
		var work sync.WaitGroup
		var metadataErr error
		work.Go(func() { metadataErr = w.writeMetadata(ctx, w.last, image) })
		err = errors.Join(w.lateSnapshots(ctx, w.last, chains), w.writeEntries(ctx, w.last, chains))
		work.Wait()
		err = errors.Join(err, metadataErr, w.failure)
		w.ledger.publish(w.Lease)
		w.prove(cut.UnixMilli(), chains, image, changed)
	}
	waiting := 0
	for _, c := range chains {
		if c.givenUp {
			w.drop(c)
			continue
		}
		// The next leader relies on the objects behind a mark, so a round must have listed them.
		listed := w.ledger.isListed(c.previous.Time)
		if listed {
			c.replicateMark(c.previous, w.last)
		}
		settled := err == nil && listed && c.previous == c.mark
		if c.previous, c.current = c.mark, c.isCurrent(); c.current {
			c.Group.KeepFrom(c.last()+1, keepEntries)
		}
		if !c.usable() {
			waiting++
		}
		if damage := c.damage.Load(); damage != nil {
			w.Health.Report(health.Backup, c.Name, *damage)
		} else if settled {
			w.mayRest(c)
		}
	}
	w.waiting.Store(int64(waiting))
	w.wakeUps.Expire(time.UnixMilli(max(w.last, cut.UnixMilli())))
	return err
}

// keepEntries is how long a log keeps the entries for the next round from deletion and compaction.
// A backup that is behind keeps none, so it cannot fill the disk.
const keepEntries = 4 * Period

// paceTime is the longest time over which an upload is spread. The backup is that much further
// behind, and reading the object back may take as long again.
const paceTime = 250 * time.Millisecond

// put stores an object that a restore needs, and which the next round lists.
func (w *Writer) put(ctx context.Context, n name, parts []object.Part) error {
	err := w.upload(ctx, n, parts)
	if err == nil {
		w.ledger.add(n, true)
	}
	return err
}

// upload stores an object. It tries twice, because the next round may be too late for the promise
// of ten seconds.
func (w *Writer) upload(ctx context.Context, n name, parts []object.Part) error {
	paced, path := store.Paced(w.Store, object.Size(parts), paceTime), w.Timeline.path(n)
	err := object.Put(ctx, paced, path, parts)
	if err != nil && ctx.Err() == nil && !errors.Is(err, log.ErrCorrupt) {
		err = object.Put(ctx, paced, path, parts)
	}
	if errors.Is(err, store.ErrDamaged) {
		return errors.Join(err, w.Store.Delete(ctx, path))
	}
	return err
}
