package tier

import (
	"context"
	"encoding/binary"
	"time"

	"balsa/log/batch"
	"balsa/server/archive/health"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// release takes the segments out of the catalog that the partition no longer needs: those below the
// log start offset, or all if it does not use the archive any more.
func (t *Tier) release(p *term, v *replica.View) *step {
	c := v.Catalog
	below := v.LogStart
	switch allLocal := c.LocalStart <= v.LogStart; {
	case v.DeleteArchived && !allLocal:
		// As in Kafka, the records that only the archive has are deleted.
		return &step{health.Delete, func(ctx context.Context) error {
			return p.Group.ProposeIn(p.Epoch, batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(c.LocalStart))).Wait(ctx)
		}}
	case allLocal && !v.Tiered && !t.uploads(v):
		below = c.End()
	}
	if len(c.Below(below)) == 0 {
		return nil
	}
	return &step{health.Delete, func(ctx context.Context) error {
		return p.Change(ctx, catalog.Release(below, time.Now().UnixMilli()))
	}}
}

// unmark makes a partition forget a backup that was switched off. Its objects may be deleted by
// hand, so a later backup must begin anew.
func (t *Tier) unmark(p *term, v *replica.View) *step {
	if t.Backup || v.Catalog.Backup == (catalog.Mark{}) {
		return nil
	}
	return &step{health.Delete, func(ctx context.Context) error { return p.Change(ctx, catalog.SetMark(catalog.Mark{})) }}
}

// maxDeleted bounds the objects that one step deletes.
const maxDeleted = 256

// deleteReleased deletes the objects of released segments, when neither a reader nor a backup needs
// them any more.
func (t *Tier) deleteReleased(p *term, v *replica.View) *step {
	released := v.Catalog.Released
	if len(released) == 0 || time.Since(time.UnixMilli(released[0].Time)) < v.DeleteDelay ||
		time.Now().Before(p.deleteAt) || t.isFrozen(released[0].Time) {
		return nil
	}
	return &step{health.Delete, func(ctx context.Context) error {
		p.deleteAt = time.Now().Add(retryPause) // a store that refuses only deletions must not hold up uploads
		keep, err := t.Keep(ctx)
		if err != nil {
			return err
		}
		due := func(r catalog.Released) time.Time { return t.deletable(r.Time, max(keep, v.DeleteDelay)) }
		isDue := func(r catalog.Released) bool { return t.hasCome(due(r)) && !t.isFrozen(r.Time) }
		n := 0
		for ; n < min(len(released), maxDeleted) && isDue(released[n]); n++ {
			if err := t.Store.Delete(ctx, p.Folder().Path(released[n].Object)); err != nil {
				return err
			}
		}
		if n == 0 {
			// After a restart, the controller may be about to store a shorter retention.
			wait := min(max(time.Since(p.began), retryPause), longestSweepInterval)
			p.deleteAt = earlier(due(released[0]), time.Now().Add(wait))
			return nil
		}
		p.deleteAt = time.Time{}
		return p.Change(ctx, catalog.Forget(released[n-1].Object))
	}}
}
