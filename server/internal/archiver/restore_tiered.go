package archiver

import (
	"context"
	"slices"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/catalog"
	"balsa/internal/archive/object"
	"balsa/internal/archive/store"
	"balsa/server/cluster"
)

// wereTiered returns the topics that the old cluster tiered. The backup names those of its point.
// The sizes of the segments tell of earlier times and earlier releases: only a tiered topic uploads
// the rest of a sealed file, and all others wait until they can fill an object.
func wereTiered(plan *backup.Plan) map[cluster.TopicID]bool {
	const slack = 1 << 10 // a segment leaves out the internal entries at its ends
	isRest := func(s catalog.Segment) bool { return s.Bytes < object.MaxBytes-slack }
	tiered := map[cluster.TopicID]bool{}
	for _, id := range plan.Tiered {
		tiered[id] = true
	}
	for _, g := range plan.Groups {
		if slices.ContainsFunc(g.Catalog.Segments, isRest) {
			tiered[g.Topic.ID] = true
		}
	}
	return tiered
}

// isTiered reports whether the segments of a restored topic belong in an archive: it is tiered by
// its present config, or it was tiered and its config does not rule that out.
func isTiered(c *cluster.TopicConfig, was bool) bool {
	return c.Tiered || was && !c.CleanupCompact && !c.CleanupAck && !c.DeleteArchived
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
		return p.check(ctx, p.byGroup[g], s)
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
