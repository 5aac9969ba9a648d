package archiver

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"balsa/internal/human"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/coordinator"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/partition/catalog"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// RestoreSite is where logs are restored, and from where.
type RestoreSite struct {
	FS     vfs.FS
	Source *store.Opened
	// Archive is that of the cluster that gets the logs. If it is nil, all records go to the disk.
	Archive *store.Opened
	// Partial restores the remaining records if the backup has lost something.
	Partial bool
	// Progress counts the bytes that were read or copied.
	Progress *atomic.Int64
	// DiskUsage measures FS. If it is nil, the restore does not check for space before it writes.
	DiskUsage platform.DiskUsage
}

const (
	// restoreOpenFiles bounds the files that are kept open between two appends.
	restoreOpenFiles = 512
	// restoreConcurrency bounds the segments that are copied, and the logs that are finished, at
	// once.
	restoreConcurrency = 16
)

// restoredLogs are the partitions that one node restores.
type restoredLogs struct {
	RestoreSite
	plan    *backup.Plan
	dir     string // gets a directory for each log
	options log.Options
	all     []*rebuilt
	byGroup map[*backup.Group]*rebuilt
	tiered  map[metadata.TopicID]bool // see backup.Plan.WereTiered
	commits *commits                  // of all partitions in the plan, after replay
	expiry  *backup.Expiry            // refuses the restore after the first pass; may be nil
	rename  string                    // the new name of the only topic; empty: all keep their names
}

// rebuilt is one of them.
type rebuilt struct {
	*partition.Rebuild // nil until the second pass
	preview            *partition.Preview
	config             metadata.TopicConfig
	from               *backup.Group
	id                 raft.GroupID
	voters             []raft.NodeID
	tiered             bool       // its segments stay in an archive
	checked            log.Offset // takeEvicted has read the segments from this offset on
	bytes              int64      // in the log, after replay
	finder             *commitFinder
}

// Begin implements backup.Sink.
func (r *rebuilt) Begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	r.Follow(r.preview, r.archivedTo()) // a loss may have emptied the catalog
	return r.Rebuild.Begin(first, base, epoch)
}

// Append implements backup.Sink.
func (r *rebuilt) Append(batches []batch.Batch) error {
	return errors.Join(r.finder.Append(batches), r.Rebuild.Append(batches))
}

// Truncate implements backup.Sink.
func (r *rebuilt) Truncate(from log.Index) error {
	return errors.Join(r.finder.Truncate(from), r.Rebuild.Truncate(from))
}

// archivedTo returns the offset before which the records stay in an archive.
func (r *rebuilt) archivedTo() log.Offset {
	if !r.tiered {
		return 0
	}
	return r.from.Catalog.End()
}

func newRestoredLogs(at RestoreSite, plan *backup.Plan, dir string) *restoredLogs {
	return &restoredLogs{
		RestoreSite: at, plan: plan, dir: dir, byGroup: map[*backup.Group]*rebuilt{}, tiered: plan.WereTiered(),
		options: log.Options{FS: at.FS, Files: log.NewOpenFiles(restoreOpenFiles)}, commits: newCommits(plan.Point),
	}
}

// add notes a partition to restore. One of which the backup has nothing gets no log, and begins
// empty.
func (p *restoredLogs) add(from *backup.Group, id raft.GroupID, voters []raft.NodeID, config metadata.TopicConfig) {
	if from.Snapshot == nil {
		return
	}
	r := &rebuilt{from: from, id: id, voters: voters, config: config, checked: math.MaxInt64}
	r.tiered = p.Archive != nil && backup.IsTiered(&config, p.tiered[from.Topic.ID])
	p.all, p.byGroup[from] = append(p.all, r), r
}

// replay fills the logs in two passes. The first finds the entries that the logs need, and writes
// nothing. shards get the entries of the coordinator shards, if the plan has those.
func (p *restoredLogs) replay(ctx context.Context, shards []*coordinator.Rebuild) error {
	write := func(ctx context.Context) error { return p.write(ctx, shards) }
	for _, step := range []func(context.Context) error{
		p.checkSegments, p.preview, p.checkExpiry, p.takeEvicted, p.checkSpace, p.checkTiered, write,
	} {
		if err := step(ctx); err != nil {
			return err
		}
		if !p.Partial && len(p.plan.Losses) > 0 {
			return p.plan.Refusal(ctx)
		}
	}
	return nil
}

func (p *restoredLogs) checkSegments(ctx context.Context) error {
	var groups []*backup.Group
	for _, r := range p.all {
		groups = append(groups, r.from)
	}
	return p.plan.CheckSegments(ctx, groups)
}

// preview is the first pass. It also takes the deleted segments out of the plan.
func (p *restoredLogs) preview(ctx context.Context) (err error) {
	for _, r := range p.all {
		g := r.from
		if r.preview, err = partition.NewPreview(ctx, partition.PreviewConfig{
			State: g.State, Catalog: g.Catalog, Index: g.Snapshot.Index, Next: g.Snapshot.Next,
			Bytes: g.SnapshotBytes(), Queue: r.config.CleanupAck,
		}); err != nil {
			return fmt.Errorf("restore %s: %w", g.Name(), err)
		}
	}
	losses, err := p.plan.Rehearse(ctx, func(g *backup.Group) backup.Target {
		r := p.byGroup[g]
		if r == nil {
			return p.expiry.Watch(g, backup.Target{})
		}
		queue := r.config.CleanupAck
		target := backup.Target{Sink: r.preview, Snapshot: queue, Segments: queue && !r.tiered, Archive: true}
		return p.expiry.Watch(g, target)
	}, p.Progress)
	if !p.Partial { // otherwise the second pass finds them again
		p.plan.Losses = append(p.plan.Losses, losses...)
	}
	for _, r := range p.all {
		r.from.Catalog = r.from.Catalog.Part(r.preview.Start(), math.MaxInt64)
	}
	return err
}

func (p *restoredLogs) checkExpiry(context.Context) error {
	if found := p.expiry.Found(); len(found) > 0 {
		return found
	}
	return nil
}

// checkSpace fails only if the logs surely do not fit. It ignores a disk that cannot be measured, and a
// partial restore, which may lose objects that the first pass has not read.
func (p *restoredLogs) checkSpace(context.Context) error {
	if err := p.FS.MkdirAll(p.dir); err != nil || p.DiskUsage == nil || p.Partial {
		return err
	}
	var least, about int64
	for _, r := range p.all {
		l, a := r.preview.Space(r.archivedTo())
		least, about = least+l, about+a
	}
	if _, free, err := p.DiskUsage(p.dir); err == nil && least > free {
		return fmt.Errorf("%w: the restore needs about %s in %s, and %s are free",
			vfs.ErrNoSpace, human.Bytes(about), p.dir, human.Bytes(free))
	}
	return nil
}

// write is the second pass.
func (p *restoredLogs) write(ctx context.Context, shards []*coordinator.Rebuild) error {
	for _, r := range p.all {
		plog, err := partition.NewRebuild(path.Join(p.dir, r.id.String()), p.options, r.config)
		if err != nil {
			return fmt.Errorf("restore %s: %w", r.from.Name(), err)
		}
		r.Rebuild, r.finder = plog, p.commits.finder(r.from)
	}
	err := p.plan.Replay(ctx, func(g *backup.Group) backup.Target {
		if r := p.byGroup[g]; r != nil {
			return backup.Target{Sink: r, Snapshot: true, Segments: !r.tiered}
		}
		if g.Topic.Internal() {
			return backup.Target{Sink: shards[g.ID.Partition]}
		}
		return backup.Target{Sink: p.commits.finder(g)}
	}, p.Progress)
	for _, r := range p.all {
		r.bytes = r.Size()
	}
	return err
}

// finish copies the segments of tiered partitions, and completes the logs. judge decides about an
// open transaction that no partition has committed.
func (p *restoredLogs) finish(ctx context.Context, judge func(raft.GroupID) verdict.Judge) error {
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(restoreConcurrency)
	for _, r := range p.all {
		origin := partition.Origin{
			State: r.from.State, Index: r.from.Snapshot.Index, Catalog: new(catalog.Catalog),
			Judge: p.commits.before(judge(r.id)), Time: p.plan.Point, Voters: r.voters,
		}
		if p.rename != "" {
			origin.OldName, origin.NewName = r.from.Topic.Name, p.rename
		}
		if r.tiered {
			origin.Catalog = r.from.Catalog
		}
		for i := range origin.Catalog.Segments {
			work.Go(func() error { return p.copy(working, r, &origin.Catalog.Segments[i]) })
		}
		work.Go(func() error {
			if err := errors.Join(r.Finish(working, &origin), r.Close()); err != nil {
				return fmt.Errorf("restore %s: %w", r.from.Name(), err)
			}
			return nil
		})
	}
	return work.Wait()
}

// close closes the logs that finish has not.
func (p *restoredLogs) close() {
	for _, r := range p.all {
		if r.Rebuild != nil {
			_ = r.Close() // the restore has failed, or it is closed already
		}
	}
}
