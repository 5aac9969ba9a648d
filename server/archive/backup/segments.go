package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// segmentLoss is the loss of a segment's object. A new snapshot of the backup does not mend it.
type segmentLoss struct {
	error
	path string
}

func (e segmentLoss) Unwrap() error { return e.error }

// IsSegmentLoss reports whether one of Plan.Losses is a missing or damaged segment.
func IsSegmentLoss(err error) bool {
	_, ok := errors.AsType[segmentLoss](err)
	return ok
}

// WereTiered returns the topics that the old cluster tiered. The backup names those of its point.
// The sizes of the segments tell of earlier times, and of backups without the list: only a tiered topic uploads
// the rest of a sealed file, and all others wait until they can fill an object.
func (p *Plan) WereTiered() map[metadata.TopicID]bool {
	const slack = 1 << 10 // a segment leaves out the internal entries at its ends
	isRest := func(s catalog.Segment) bool { return s.Bytes < object.MaxBytes-slack }
	tiered := map[metadata.TopicID]bool{}
	for _, id := range p.Tiered {
		tiered[id] = true
	}
	for _, g := range p.Groups {
		if slices.ContainsFunc(g.Catalog.Segments, isRest) {
			tiered[g.Topic.ID] = true
		}
	}
	return tiered
}

// IsTiered reports whether the segments of a restored topic belong in an archive: it is tiered by
// its present config, or it was tiered and its config does not rule that out.
func IsTiered(c *metadata.TopicConfig, was bool) bool {
	return c.Tiered || was && !c.CleanupCompact && !c.CleanupAck && !c.DeleteArchived
}

// CheckSegments is CheckSegmentsWith, and reads only the table of each segment.
func (p *Plan) CheckSegments(ctx context.Context, groups []*Group) error {
	return p.CheckSegmentsWith(ctx, groups, func(ctx context.Context, g *Group, s *catalog.Segment) error {
		_, err := p.Stored(g, s).Table(ctx)
		return err
	})
}

// CheckSegmentsWith calls check for each archived segment of the groups, concurrently, and adds the
// lost ones to Losses. A partition cannot have a hole, so it then begins behind its last lost segment.
func (p *Plan) CheckSegmentsWith(
	ctx context.Context, groups []*Group, check func(context.Context, *Group, *catalog.Segment) error,
) error {
	lost := make([][]error, len(groups))
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(aheadObjects)
	for i, g := range groups {
		lost[i] = make([]error, len(g.Catalog.Segments))
		for k := range g.Catalog.Segments {
			work.Go(func() error {
				err := check(working, g, &g.Catalog.Segments[k])
				if store.IsLoss(err) {
					lost[i][k], err = segmentLoss{err, p.Stored(g, &g.Catalog.Segments[k]).Path()}, nil
				}
				return err
			})
		}
	}
	if err := work.Wait(); err != nil {
		return err
	}
	for i, g := range groups {
		all := g.Catalog
		for k, err := range lost[i] {
			if next := all.Segments[k].Next; err != nil {
				err = fmt.Errorf("%s cannot be restored before offset %d: %w", g.Name(), next, err)
				p.Losses = append(p.Losses, datedLoss{err, g.Snapshot.in.time})
				g.Catalog = all.Part(next, math.MaxInt64)
			}
		}
	}
	return nil
}

// readSegments passes the chunks of a group's segments to take, in order. It passes the error of each
// segment to survive, and goes on if that returns nil.
func (p *Plan) readSegments(ctx context.Context, g *Group, take func(*object.Chunk, object.Entries) error, survive func(error) error) error {
	type table = read[object.Stored, *object.SegmentTable]
	segments := make([]object.Stored, len(g.Catalog.Segments))
	for i := range segments {
		segments[i] = p.Stored(g, &g.Catalog.Segments[i])
	}
	readTable := func(ctx context.Context, s object.Stored) (*object.SegmentTable, error) { return s.Table(ctx) }
	chunks := func(yield func(span[table]) bool) {
		for t := range readAhead(ctx, each(segments), segmentRequests, readTable) {
			s := span[table]{known: t, path: t.key.Path()}
			if t.err == nil {
				s.to = t.key.Segment.Bytes
			}
			if !yield(s) {
				return
			}
		}
	}
	return readSpans(ctx, p.reader.store, chunks, segmentRequests, func(t table, body io.Reader) error {
		err := t.err
		if err == nil {
			err = object.Scan(&object.Scanner{Body: body}, t.key.Path(), t.value.Chunks, take)
		}
		if store.IsLoss(err) {
			err = segmentLoss{err, t.key.Path()}
		}
		return survive(err)
	})
}
