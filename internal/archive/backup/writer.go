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
	"balsa/raft"
	"balsa/server/cluster"
)

// Period is the time between two rounds. A restore leaves out the last round, which some nodes may
// not have finished. So it loses two periods and the time of an upload at most.
const Period = 3 * time.Second

// Retention is how far back a restore can go.
type Retention time.Duration

// snapshotAge is the age at which a snapshot is renewed, so that older objects can be deleted.
func (r Retention) snapshotAge() time.Duration { return min(time.Duration(r)/4, 24*time.Hour) }

// Keep returns how long a backup may refer to a segment after it has left its partition.
func (r Retention) Keep() time.Duration { return time.Duration(r) + 2*r.snapshotAge() }

// Config configures a Writer. All fields are required.
type Config struct {
	Store     store.Store
	Archive   uint64 // identifies the store's content; not 0
	Node      raft.NodeID
	Retention Retention
	// Leaders returns the replicas that this node leads.
	Leaders func() []replica.Leader
	PlanCut func(time.Time) // raft.Host.PlanCut
	// Metadata returns the latest metadata if this node leads its group, and else nil. With confirm it
	// first makes sure that there is no later leader.
	Metadata func(ctx context.Context, confirm bool) *cluster.Image
	Health   *health.Board
}

// Writer writes the backup of the groups that one node leads.
type Writer struct {
	Config

	// Used by the goroutine of Run only.
	chains   map[raft.GroupID]*chain
	last     int64 // the time of the last round
	metadata struct {
		version uint64
		time    int64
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
	return &Writer{Config: c, chains: map[raft.GroupID]*chain{}, finished: make(chan largeResult, largeConcurrency)}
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

// Run writes rounds until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	defer w.large.Wait()
	at := nextRound(time.Now())
	w.PlanCut(at)
	// The wait has a bound in case the clock is set back.
	for timers.Sleep(ctx, min(time.Until(at), Period)) {
		chains := w.follow(false)
		cut := at
		at = nextRound(time.Now())
		w.PlanCut(at)
		w.round(ctx, cut, chains)
	}
}

// Finish writes a last round after Run, so that the backup of a stopped cluster lacks nothing.
func (w *Writer) Finish(ctx context.Context) {
	defer w.large.Wait()
	w.PlanCut(time.Now().Add(time.Hour))
	w.round(ctx, time.Now(), w.follow(true))
	w.round(ctx, time.Now(), nil) // a reader leaves out the last round
}

// follow returns the chains of the groups that this node leads, cut at the planned time. A stopping
// node keeps those that it has led until now, because it may have no successor.
func (w *Writer) follow(stopping bool) []*chain {
	w.takeLarge()
	led := make(map[raft.GroupID]*chain, len(w.chains))
	if stopping {
		maps.Copy(led, w.chains)
	}
	for _, l := range w.Leaders() {
		c := w.chains[l.ID]
		if c == nil || c.Epoch != l.Epoch {
			c = newChain(l, w.Archive)
		}
		led[l.ID] = c
	}
	w.chains = led
	chains := slices.Collect(maps.Values(led))
	for _, c := range chains {
		c.cut = c.Group.Cut()
		c.check()
	}
	return chains
}

// round writes the objects of one round.
func (w *Writer) round(ctx context.Context, cut time.Time, chains []*chain) {
	// A reader takes the objects in the order of their times, so this clock must not fall behind that
	// of an earlier leader.
	at := max(cut.UnixMilli(), w.last+1)
	for _, c := range chains {
		at = max(at, c.mark.Time+1)
	}
	w.last = at
	var work sync.WaitGroup
	var entriesErr, metadataErr error
	small := w.planSnapshots(ctx, chains)
	work.Go(func() { entriesErr = w.writeEntries(ctx, at, chains, len(small) > 0) })
	work.Go(func() { metadataErr = w.writeMetadata(ctx, at) })
	taken, snapshotsErr := w.writeSmall(ctx, at, small)
	work.Wait()
	for _, s := range taken {
		s.chain.snapshotWritten(s, at)
	}
	err := errors.Join(entriesErr, metadataErr, snapshotsErr)
	w.Health.Report(health.Backup, "", err)
	waiting, complete := 0, err == nil
	for _, c := range chains {
		c.replicateMark(at)
		if !c.usable() {
			waiting++
		}
		complete = complete && c.usable() && c.last() >= c.cut
	}
	if w.waiting.Store(int64(waiting)); complete {
		w.current.Store(cut.UnixMilli())
	}
}

// writeMetadata writes the metadata if this node leads its group, and it has changed or is old.
func (w *Writer) writeMetadata(ctx context.Context, at int64) error {
	image, last := w.Metadata(ctx, false), &w.metadata
	if image == nil || image.Version == last.version && at-last.time < w.Retention.snapshotAge().Milliseconds() {
		return nil
	}
	if image = w.Metadata(ctx, true); image == nil {
		return nil
	}
	err := w.put(ctx, newName(at, w.Node, 0, kindMetadata), withTable(&metadataTable{w.Retention, image.Snapshot()}, nil))
	if err == nil {
		last.version, last.time = image.Version, at
	}
	return err
}

// put stores an object, which the next round lists. It tries twice, because the next round may be
// too late for the promise of ten seconds.
func (w *Writer) put(ctx context.Context, n name, parts []object.Part) error {
	err := object.Put(ctx, w.Store, n.path(), parts)
	if err != nil && ctx.Err() == nil {
		err = object.Put(ctx, w.Store, n.path(), parts)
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
