package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/archive/health"
	"balsa/internal/archive/object"
	"balsa/internal/archive/replica"
	"balsa/internal/archive/store"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/cluster"
)

// Period is the time between two rounds. A restore leaves out the last round, which some nodes may
// not have finished. So it loses two periods and the time of an upload at most.
const Period = 3 * time.Second

// Config configures a Writer. All fields are required.
type Config struct {
	Store     store.Store
	Archive   uint64 // identifies the store's content; not 0
	Node      raft.NodeID
	Retention Retention
	// Leaders returns the replicas that this node leads.
	Leaders func() []replica.Leader
	PlanCut func(time.Time) // raft.Host.PlanCut
	// Metadata returns the latest metadata if this node leads its group, and else nil. With confirm
	// it first makes sure that there is no later leader.
	Metadata func(ctx context.Context, confirm bool) *cluster.Image
	Health   *health.Board
}

// Writer writes the backup of the groups that one node leads.
type Writer struct {
	Config

	// Used by the goroutine of Run only.
	chains   map[raft.GroupID]*chain
	last     int64 // the time of the last round; see timeOf
	unsure   bool  // the store may have later times than last
	vouched  int64 // the time of the last round that listed the current groups
	failure  error // of the present round's snapshots
	metadata struct {
		leads               bool
		version             uint64
		time, retentionTime int64
	}
	large    sync.WaitGroup // the goroutines that write large snapshots
	finished chan largeResult
	copying  int // their number

	mu      sync.Mutex // guards written
	written []name     // since the last list in an entriesTable

	current atomic.Int64 // see Status
	waiting atomic.Int64
}

// NewWriter returns a Writer.
func NewWriter(c Config) *Writer {
	return &Writer{Config: c, chains: map[raft.GroupID]*chain{}, finished: make(chan largeResult, largeConcurrency), unsure: true}
}

// Status returns the last time at which the backup had everything of this node; zero if it never
// had. waiting is the number of groups that have no usable snapshot yet.
func (w *Writer) Status() (current time.Time, waiting int) {
	if ms := w.current.Load(); ms > 0 {
		current = time.UnixMilli(ms)
	}
	return current, int(w.waiting.Load())
}

// nextRound returns the time of the first round after now. All nodes have the same times.
func nextRound(now time.Time) time.Time { return now.Truncate(Period).Add(Period) }

// snapshotLead is how long before a round its snapshots are taken. So they do not go beyond its
// cut.
const snapshotLead = Period / 3

// Run writes rounds until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	defer w.large.Wait()
	// The waits have a bound in case the clock is set back.
	sleepUntil := func(t time.Time) bool { return timers.Sleep(ctx, min(time.Until(t), Period)) }
	next := nextRound(time.Now())
	w.PlanCut(next)
	for sleepUntil(next.Add(-snapshotLead)) {
		w.snapshots(ctx, nextRound(time.Now()), w.follow())
		if !sleepUntil(next) {
			return
		}
		cut, chains := next, w.follow()
		next = nextRound(time.Now())
		w.PlanCut(next)
		w.round(ctx, cut, chains)
	}
}

// Finish writes a last round after Run, so that the backup of a stopped cluster lacks nothing.
func (w *Writer) Finish(ctx context.Context) {
	defer w.large.Wait()
	w.PlanCut(time.Now().Add(time.Hour))
	for _, n := range w.written { // a snapshot belongs to a round that has not come
		w.last = max(w.last, n.time)
	}
	now := time.UnixMilli(max(time.Now().UnixMilli(), w.last+1))
	w.snapshots(ctx, now, w.follow())
	w.round(ctx, now, w.follow())
	w.round(ctx, time.UnixMilli(w.last+1), nil) // a reader leaves out the last round
}

// follow returns the chains of the groups that this node leads, or has led since the last round.
// They are cut at the planned time.
func (w *Writer) follow() []*chain {
	w.takeLarge()
	for _, c := range w.chains {
		c.givenUp = true
	}
	for _, l := range w.Leaders() {
		c := w.chains[l.ID]
		if c == nil || c.Epoch != l.Epoch {
			c = newChain(l, w.Archive)
			w.last, w.unsure, w.vouched = max(w.last, c.mark.Time), true, 0
		}
		w.chains[l.ID], c.givenUp = c, false
	}
	chains := slices.Collect(maps.Values(w.chains))
	for _, c := range chains {
		c.cut = c.Group.Cut()
		c.check()
	}
	return chains
}

// round writes the entries up to a cut, and the metadata.
func (w *Writer) round(ctx context.Context, cut time.Time, chains []*chain) {
	image := w.Metadata(ctx, false)
	w.unsure, w.metadata.leads = w.unsure || image != nil && !w.metadata.leads, image != nil
	err := w.observe(ctx, cut)
	if err == nil {
		w.last = w.timeOf(cut)
		var work sync.WaitGroup
		var metadataErr error
		work.Go(func() { metadataErr = w.writeMetadata(ctx, w.last, image) })
		err = w.writeEntries(ctx, w.last, chains)
		work.Wait()
		err = errors.Join(err, metadataErr, w.failure)
	}
	w.Health.Report(health.Backup, "", err)
	waiting, complete := 0, err == nil
	for _, c := range chains {
		if c.givenUp {
			delete(w.chains, c.ID)
			continue
		}
		c.replicateMark(w.last)
		if c.current = c.isCurrent(); c.current {
			c.Group.KeepFrom(c.last()+1, keepEntries)
		}
		if !c.usable() {
			waiting++
		}
		if damage := c.damage.Load(); damage != nil {
			w.Health.Report(health.Backup, c.Name, *damage)
		}
		complete = complete && c.current
	}
	if w.waiting.Store(int64(waiting)); complete {
		w.current.Store(cut.UnixMilli())
	}
}

// keepEntries is how long a log keeps the entries for the next round from deletion and compaction.
// A backup that is behind keeps none, so it cannot fill the disk.
const keepEntries = 4 * Period

// writeMetadata writes the metadata if this node leads its group, and it has changed or is old.
func (w *Writer) writeMetadata(ctx context.Context, at int64, image *cluster.Image) error {
	last := &w.metadata
	old := at-last.time >= w.Retention.snapshotAge().Milliseconds()
	if image == nil || image.Version == last.version && !old {
		return nil
	}
	if image = w.Metadata(ctx, true); image == nil {
		return nil
	}
	err := w.put(ctx, newName(at, w.Node, 0, kindMetadata), withTable(&metadataTable{image.Snapshot()}, nil))
	if err == nil && at-last.retentionTime >= w.Retention.snapshotAge().Milliseconds() {
		if err = w.Retention.write(ctx, w.Store); err == nil {
			last.retentionTime = at
		}
	}
	if err == nil {
		last.version, last.time = image.Version, at
	}
	return err
}

// paceTime is the longest time over which an upload is spread. The backup is that much further
// behind, and reading the object back may take as long again.
const paceTime = 250 * time.Millisecond

// put stores an object, which the next round lists. It tries twice, because the next round may be
// too late for the promise of ten seconds.
func (w *Writer) put(ctx context.Context, n name, parts []object.Part) error {
	paced := store.Paced(w.Store, object.Size(parts), paceTime)
	err := object.Put(ctx, paced, n.path(), parts)
	if err != nil && ctx.Err() == nil && !errors.Is(err, log.ErrCorrupt) {
		err = object.Put(ctx, paced, n.path(), parts)
	}
	if errors.Is(err, store.ErrDamaged) {
		return errors.Join(err, w.Store.Delete(ctx, n.path()))
	}
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.written = append(w.written, n)
	}
	return err
}
