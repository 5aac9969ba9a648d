package archiver

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"balsa/server/archive/backup"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// takeEvicted adds the segments to the plan that the old replicas evicted after the snapshot. The
// rounds have these records too. So a lost segment is no loss: the records from there on go to the disk.
func (p *restoredLogs) takeEvicted(ctx context.Context) error {
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(restoreConcurrency)
	lost := make([]error, len(p.all))
	for k, r := range p.all {
		evicted := r.preview.Evicted()
		// Only the backup decides, because the nodes may have different settings.
		if !r.tiered || !p.tiered[r.from.Topic.ID] || evicted == nil {
			continue
		}
		work.Go(func() error {
			known := r.from.Catalog.End()
			later, end := evicted.From(known), known
			for i := range later {
				if err := p.check(working, r, &later[i]); store.IsLoss(err) {
					lost[k] = fmt.Errorf("%s goes to the disk from offset %d on. Leave the backup as it is "+
						"until all nodes are restored: %w", r.from.Name(), later[i].Base, err)
					break
				} else if err != nil {
					return err
				}
				end = later[i].Next
			}
			if end > known {
				r.from.Catalog, r.checked = evicted.Part(0, end), known
			}
			return nil
		})
	}
	err := work.Wait()
	p.plan.Missing = append(p.plan.Missing, slices.DeleteFunc(lost, func(err error) bool { return err == nil })...)
	return err
}

// checkTiered reads the segments that finish will copy, because a copy within a store checks no
// byte. A partition begins behind its last damaged segment, on every replica.
func (p *restoredLogs) checkTiered(ctx context.Context) error {
	var groups []*backup.Group
	for _, r := range p.all {
		if r.tiered {
			groups = append(groups, r.from)
		}
	}
	return p.plan.CheckSegmentsWith(ctx, groups, func(ctx context.Context, g *backup.Group, s *catalog.Segment) error {
		if r := p.byGroup[g]; s.Next <= r.checked {
			return p.check(ctx, r, s)
		}
		return nil
	})
}

// check reads a segment, unless another replica or an earlier attempt has checked and copied it.
func (p *restoredLogs) check(ctx context.Context, r *rebuilt, s *catalog.Segment) error {
	if _, err := p.copyOf(r, s).Table(ctx); err == nil {
		return nil
	}
	from := p.plan.Stored(r.from, s)
	table, err := from.Table(ctx)
	if err != nil {
		return err
	}
	return from.Read(ctx, table.Chunks, nil, func(c *object.Chunk, _ object.Entries) error {
		p.Progress.Add(int64(c.Bytes))
		return nil
	})
}

func (p *restoredLogs) copyOf(r *rebuilt, s *catalog.Segment) object.Stored {
	return object.Stored{Store: p.Archive, Folder: catalog.FolderOf(r.id.Topic, r.id.Partition), Segment: s}
}

// copy copies a segment, unless another replica or an earlier attempt has.
func (p *restoredLogs) copy(ctx context.Context, r *rebuilt, s *catalog.Segment) error {
	defer p.Progress.Add(s.Bytes)
	return p.copySegment(ctx, p.plan.Stored(r.from, s).Path(), p.copyOf(r, s))
}

// copySegment repeats each read by itself, because a flaky store seldom answers all in a row.
func (p *RestoreSite) copySegment(ctx context.Context, from string, to object.Stored) error {
	source, archive := backup.RetryingOpened(p.Source), backup.RetryingOpened(p.Archive)
	to.Store = archive
	if _, err := to.Table(ctx); !store.IsLoss(err) {
		return err
	}
	return backup.Retry(ctx, func() error { // for the write
		if err := store.Copy(ctx, source, from, archive, to.Path()); err != nil {
			return err
		}
		_, err := to.Table(ctx)
		return err
	})
}
