package tier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/server/archive/health"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

const (
	// pagePause paces the sweeps: a node lists one page in that time, for all its partitions
	// together. In an idle cluster it takes idlePagePause.
	pagePause, idlePagePause = 10 * time.Second, 4 * time.Minute
	pageNames                = 1000
	// Each partition is swept at least once in longestSweepInterval.
	longestSweepInterval = 24 * time.Hour
	// retryPause is the time after a failed sweep, upload or deletion until the next sweep or
	// deletion.
	retryPause = 30 * time.Second
)

// listingPages returns the cost of a partition's sweep; 0 if it has no objects.
func listingPages(v replica.View) int64 {
	objects := int64(len(v.Catalog.Segments) + len(v.Catalog.Released))
	return (objects + pageNames - 1) / pageNames
}

func (t *Tier) sweepInterval() time.Duration {
	pause := pagePause
	if t.Idle() {
		pause = idlePagePause
	}
	return min(time.Duration(max(t.pages.Load(), 1))*pause, longestSweepInterval)
}

// sweep compares the partition's folder with its catalog. It finds orphans, and segments that the
// store has lost.
func (t *Tier) sweep(p *term, v *replica.View) *step {
	thawed := p.frozen != 0 && !t.isFrozen(p.frozen)
	if p.inDoubt || time.Now().Before(p.sweepAt) && !thawed || !p.unswept && listingPages(*v) == 0 {
		return nil
	}
	return &step{health.Check, func(ctx context.Context) error {
		p.sweepAt, p.frozen = time.Now().Add(retryPause), 0 // after a failure; the other steps go on meanwhile
		names, err := t.Store.List(ctx, string(p.Folder()))
		if err != nil {
			return err
		}
		v := p.View()
		unknown, absent := compare(v.Catalog, names)
		err = errors.Join(t.checkReleased(ctx, p, &v, absent), t.checkLost(ctx, p, &v, absent))
		next, sweepErr := t.sweepOrphans(ctx, p, &v, unknown, time.Now().Add(t.sweepInterval()))
		if err = errors.Join(err, sweepErr); err == nil {
			// A second at least, so that a store which drops markers is not listed without a pause.
			p.sweepAt, p.unswept = time.Now().Add(max(time.Until(next), interval)), len(unknown) > 0
		}
		return err
	}}
}

// compare returns the names that the catalog lacks, and the catalog's names that are absent.
func compare(c *catalog.Catalog, names []string) (unknown []string, absent map[string]bool) {
	absent = make(map[string]bool, len(c.Segments)+len(c.Released))
	for i := range c.Segments {
		absent[c.Segments[i].Name()] = true
	}
	for _, r := range c.Released {
		absent[r.Name()] = true
	}
	for _, name := range names {
		if !absent[name] {
			unknown = append(unknown, name)
		}
		delete(absent, name)
	}
	return unknown, absent
}

// probe asks for a segment that a listing lacks, because listings may lag.
func (t *Tier) probe(ctx context.Context, p *term, o catalog.Object) error {
	return store.ReadAt(ctx, t.Store, p.Folder().Path(o), 0, make([]byte, 1))
}

// checkReleased tells the backup of a lost segment that has left the log. The snapshots from before
// still refer to it.
func (t *Tier) checkReleased(ctx context.Context, p *term, v *replica.View, absent map[string]bool) error {
	for _, r := range slices.Backward(v.Catalog.Released) {
		if !t.Backup || !absent[r.Name()] || r.Time <= p.suspected {
			continue
		}
		if err := t.probe(ctx, p, r.Object); store.IsLoss(err) {
			p.suspected = r.Time
			t.Suspect(r.Time)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkLost has a lost segment uploaded again if the local files have it. Otherwise it is an error.
func (t *Tier) checkLost(ctx context.Context, p *term, v *replica.View, absent map[string]bool) (gone error) {
	for i := range v.Catalog.Segments {
		s := &v.Catalog.Segments[i]
		if !absent[s.Name()] || s.Next <= v.LogStart || gone != nil && s.Next <= v.Catalog.LocalStart {
			continue
		}
		switch err := t.probe(ctx, p, s.Object); {
		case err == nil:
		case !store.IsLoss(err):
			return errors.Join(gone, err)
		case s.Next > v.Catalog.LocalStart:
			return errors.Join(gone, t.retract(ctx, p, s, err))
		default:
			t.lacking.Store(p.ID, true)
			p.Bell.Ring() // for the backup
			gone = fmt.Errorf("the archive has lost offsets %d to %d: put the object back, "+
				"or delete the records before offset %d: %w", s.Base, s.Next-1, s.Next, err)
		}
	}
	if gone == nil {
		t.lacking.Delete(p.ID)
	}
	return gone
}
