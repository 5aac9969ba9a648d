package backup

import (
	"context"
	"fmt"
	"math"

	"golang.org/x/sync/errgroup"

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
