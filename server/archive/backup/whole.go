package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"balsa/server/partition/catalog"
)

// datedLoss is a loss that does not concern the points before a time.
type datedLoss struct {
	error
	from int64 // ms since 1970
}

func (e datedLoss) Unwrap() error { return e.error }

// wholeAttempts bounds the points that LastWhole tries. Each lost object of the rounds tells the next
// one to try, so few are needed.
const wholeAttempts = 12

// LastWhole returns the last point up to the plan's at which the backup of the plan's topics has lost
// nothing, or 0 if it finds none. It reads the snapshots and the rounds of that point, and the tables
// of its segments.
//
// A copy that file tools have made of a live archive has such a point. Its folders are of different
// times, so the leases may name rounds that it lacks, and the snapshots segments.
func (p *Plan) LastWhole(ctx context.Context) (int64, error) {
	at, known := min(p.Point, before(p.Losses)), p.Losses
	for range wholeAttempts {
		earlier, err := p.at(ctx, at)
		if errors.Is(err, ErrNoBackup) {
			return 0, nil
		}
		if err == nil {
			err = earlier.findLosses(ctx, known)
		}
		if err != nil {
			return 0, err
		}
		if len(earlier.Losses) == 0 {
			return earlier.Point, nil
		}
		if at = before(earlier.Losses); at >= earlier.Point {
			break
		}
		known = slices.Concat(known, earlier.Losses)
	}
	return 0, nil
}

// before returns the last time that none of the dated losses concerns; Latest if there are none.
func before(losses []error) int64 {
	at := int64(Latest)
	for _, loss := range losses {
		if dated, ok := errors.AsType[datedLoss](loss); ok {
			at = min(at, dated.from-1)
		}
	}
	return at
}

// at returns the plan for the same topics at another time. The error may be ErrNoBackup.
func (p *Plan) at(ctx context.Context, at int64) (*Plan, error) {
	point, err := p.reader.Point(ctx, at)
	if err != nil {
		return nil, err
	}
	earlier, err := p.reader.Plan(ctx, point, p.wanted)
	if err != nil {
		return nil, err
	}
	if len(earlier.Groups) == 0 {
		return nil, ErrNoBackup
	}
	return earlier, earlier.require(p.required)
}

// findLosses fills Losses, and stops at the first check that finds one. known are the losses of other
// plans: the table of a segment does not show that its records are damaged.
func (p *Plan) findLosses(ctx context.Context, known []error) error {
	if err := p.checkListed(ctx); err != nil || len(p.Losses) > 0 {
		return err
	}
	damaged := map[string]error{}
	for _, loss := range known {
		if segment, ok := errors.AsType[segmentLoss](loss); ok {
			damaged[segment.path] = segment.error
		}
	}
	err := p.CheckSegmentsWith(ctx, p.Groups, func(ctx context.Context, g *Group, s *catalog.Segment) error {
		stored := p.Stored(g, s)
		if err := damaged[stored.Path()]; err != nil {
			return err
		}
		_, err := stored.Table(ctx)
		return err
	})
	if err != nil || len(p.Losses) > 0 {
		return err
	}
	return p.Replay(ctx, func(*Group) Target { return Target{Snapshot: true} }, new(atomic.Int64))
}

// Refusal is Incomplete, and also names the result of LastWhole.
func (p *Plan) Refusal(ctx context.Context) error {
	err := p.Incomplete()
	if err == nil {
		return nil
	}
	if whole, _ := p.LastWhole(ctx); whole > 0 { // the loss matters more than a failed search
		return fmt.Errorf("%w. It is last whole with --at %s", err, FormatTime(whole))
	}
	return err
}
