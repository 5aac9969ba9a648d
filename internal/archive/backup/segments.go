package backup

import (
	"context"
	"fmt"
	"io"
	"math"

	"golang.org/x/sync/errgroup"

	"balsa/internal/archive/object"
	"balsa/internal/archive/store"
)

// CheckSegments reads the table of each archived segment of the groups. A partition cannot have a
// hole, so it then begins behind its last segment that is lost.
func (p *Plan) CheckSegments(ctx context.Context, groups []*Group) error {
	lost := make([][]error, len(groups))
	work, working := errgroup.WithContext(ctx)
	work.SetLimit(aheadObjects)
	for i, g := range groups {
		lost[i] = make([]error, len(g.Catalog.Segments))
		for k := range g.Catalog.Segments {
			work.Go(func() error {
				_, err := p.Stored(g, &g.Catalog.Segments[k]).Table(working)
				if store.IsLoss(err) {
					lost[i][k], err = err, nil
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
				p.Losses = append(p.Losses, fmt.Errorf("%s cannot be restored before offset %d: %w", g.Name(), next, err))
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
		if t.err != nil {
			return survive(t.err)
		}
		return survive(object.Scan(&object.Scanner{Body: body}, t.key.Path(), t.value.Chunks, take))
	})
}
