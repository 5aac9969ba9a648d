package tier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/health"
	"balsa/internal/archive/replica"
	"balsa/internal/archive/store"
)

const (
	// A new leader sweeps after one to two times firstSweep, and so does one whose upload has
	// failed.
	firstSweep = 30 * time.Second
	// sweepInterval is the time between further sweeps.
	sweepInterval = 24 * time.Hour
)

// sweep compares the partition's folder with its catalog. It deletes orphans, and reports segments
// that the store has lost.
func (t *Tier) sweep(p *tenure, v *replica.View) *step {
	if p.inDoubt || time.Now().Before(p.sweepAt) || !p.uploaded && len(v.Catalog.Segments) == 0 && !v.Tiered {
		return nil
	}
	return &step{health.Check, func(ctx context.Context) error {
		p.sweepAt = time.Now().Add(2 * firstSweep) // after a failure; the other steps go on meanwhile
		names, err := t.Store.List(ctx, string(p.Folder()))
		if err != nil {
			return err
		}
		v := p.View()
		orphans, lost := compare(v.Catalog, names, p.Leader)
		for _, name := range orphans {
			if err := t.Store.Delete(ctx, string(p.Folder())+"/"+name); err != nil {
				return err
			}
			t.Logger.Info("deleted an orphan in the archive", "partition", p.Name, "object", name)
		}
		if err := t.checkLost(ctx, p, &v, lost); err != nil {
			return err
		}
		p.sweepAt = time.Now().Add(sweepInterval)
		return nil
	}}
}

// compare returns the names that are orphans, and the segments that have no name.
//
// The proof that no catalog will ever name an orphan: the entry of an object is written only in the
// object's epoch. This leader has applied all entries of earlier epochs that will ever be
// committed. In its own epoch it has no upload under way, and knows the outcome of each entry.
// Objects of later epochs are left alone, so even a deposed leader deletes nothing that is needed.
func compare(c *catalog.Catalog, names []string, l replica.Leader) (orphans []string, lost []catalog.Segment) {
	unlisted := make(map[string]bool, len(c.Segments)+len(c.Released))
	for i := range c.Segments {
		unlisted[c.Segments[i].Name()] = true
	}
	for _, r := range c.Released {
		unlisted[r.Name()] = true
	}
	for _, name := range names {
		if o, ok := catalog.ParseObject(name); ok && o.Epoch <= l.Epoch && !unlisted[name] {
			orphans = append(orphans, name)
		}
		delete(unlisted, name)
	}
	for _, s := range c.Segments {
		if unlisted[s.Name()] {
			lost = append(lost, s)
		}
	}
	return orphans, lost
}

// checkLost asks for segments that a listing lacks, because listings may lag. A lost one is
// uploaded again if the local files have it. Otherwise it is an error.
func (t *Tier) checkLost(ctx context.Context, p *tenure, v *replica.View, lost []catalog.Segment) (gone error) {
	for i := range lost {
		s := &lost[i]
		err := store.ReadAt(ctx, t.Store, p.Folder().Path(s.Object), 0, make([]byte, 1))
		switch {
		case err == nil, s.Next <= v.LogStart:
		case !errors.Is(err, store.ErrNotFound):
			return err
		case s.Next > v.Catalog.LocalStart:
			return errors.Join(gone, t.retract(ctx, p, s, err))
		case gone == nil:
			gone = fmt.Errorf("the archive has lost offsets %d to %d: put the object back, or delete the records before offset %d: %w",
				s.Base, s.Next-1, s.Next, err)
		}
	}
	return gone
}
