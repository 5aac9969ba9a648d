package archiver

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/catalog"
	"balsa/internal/archive/store"
	"balsa/internal/archive/verdict"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/partition"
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
	tiered  map[cluster.TopicID]bool // see wereTiered
	rename  string                   // the new name of the only topic; empty: all keep their names
}

// rebuilt is one of them.
type rebuilt struct {
	*partition.Rebuild
	from   *backup.Group
	id     raft.GroupID
	voters []raft.NodeID
	tiered bool  // its segments stay in an archive
	bytes  int64 // that were appended to the log
	// outline gets the same entries as the log.
	outline *partition.Outline
	expiry  int64 // records before this time are beyond the retention, in ms since 1970
}

// Begin implements backup.Sink.
func (r *rebuilt) Begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	return errors.Join(r.outline.Begin(first, base, epoch), r.Rebuild.Begin(first, base, epoch))
}

// Append implements backup.Sink.
func (r *rebuilt) Append(batches []batch.Batch) error {
	for _, b := range batches {
		r.bytes += int64(len(b))
	}
	return errors.Join(r.outline.Append(batches), r.Rebuild.Append(batches))
}

// Truncate implements backup.Sink.
func (r *rebuilt) Truncate(from log.Index) error {
	return errors.Join(r.outline.Truncate(from), r.Rebuild.Truncate(from))
}

func newRestoredLogs(at RestoreSite, plan *backup.Plan, dir string) *restoredLogs {
	return &restoredLogs{
		RestoreSite: at, plan: plan, dir: dir, byGroup: map[*backup.Group]*rebuilt{}, tiered: wereTiered(plan),
		options: log.Options{FS: at.FS, Files: log.NewOpenFiles(restoreOpenFiles)},
	}
}

// add creates the log of a partition. One of which the backup has nothing gets none, and begins
// empty.
func (p *restoredLogs) add(
	from *backup.Group, id raft.GroupID, voters []raft.NodeID, config cluster.TopicConfig,
) (err error) {
	if from.Snapshot == nil {
		return nil
	}
	r := &rebuilt{from: from, id: id, voters: voters}
	r.tiered = p.Archive != nil && isTiered(&config, p.tiered[from.Topic.ID])
	if config.CleanupDelete && config.RetentionMs >= 0 {
		r.expiry = time.Now().UnixMilli() - config.RetentionMs
	}
	if r.outline, err = partition.NewOutline(from.State, from.Snapshot.Index, r.expiry); err != nil {
		return err
	}
	if r.Rebuild, err = partition.NewRebuild(path.Join(p.dir, id.String()), p.options, config); err != nil {
		return err
	}
	p.all, p.byGroup[from] = append(p.all, r), r
	return nil
}

// replay fills the logs. others returns the target of a group that has no log here.
func (p *restoredLogs) replay(ctx context.Context, others func(*backup.Group) backup.Target) error {
	var groups []*backup.Group
	for _, r := range p.all {
		groups = append(groups, r.from)
	}
	if err := p.plan.CheckSegments(ctx, groups); err != nil {
		return err
	}
	if err := p.checkLosses(); err != nil {
		return err
	}
	if err := p.checkTiered(ctx); err != nil {
		return err
	}
	if err := p.checkLosses(); err != nil {
		return err
	}
	err := p.plan.Replay(ctx, func(g *backup.Group) backup.Target {
		if r := p.byGroup[g]; r != nil {
			return backup.Target{Sink: r, Snapshot: true, Segments: !r.tiered}
		}
		return others(g)
	}, p.Progress)
	if err != nil {
		return err
	}
	return p.checkLosses()
}

func (p *restoredLogs) checkLosses() error {
	if p.Partial {
		return nil
	}
	return p.plan.Incomplete()
}

// finish copies the segments of tiered partitions, and completes the logs.
func (p *restoredLogs) finish(ctx context.Context, judge func(raft.GroupID) verdict.Judge) error {
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(restoreConcurrency)
	for _, r := range p.all {
		origin := partition.Origin{
			State: r.from.State, Index: r.from.Snapshot.Index, Catalog: new(catalog.Catalog), Judge: judge(r.id), Time: p.plan.Point, Voters: r.voters,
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
		_ = r.Close() // the restore has failed, or it is closed already
	}
}
