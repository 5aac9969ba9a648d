package tier

import (
	"context"
	"time"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/health"
	"balsa/internal/archive/object"
	"balsa/internal/archive/replica"
	"balsa/internal/archive/store"
)

// maxChecked bounds the segments that one step checks.
const maxChecked = 64

// evict applies local.retention.ms and local.retention.bytes to the records that the archive has.
// If the store is away, the files stay beyond these limits.
func (t *Tier) evict(p *tenure, v *replica.View) *step {
	if !v.Tiered || v.CopyDisabled || v.LocalAge < 0 && v.LocalBytes < 0 || v.Catalog.End() <= v.Catalog.LocalStart {
		return nil
	}
	point := p.Log.RetentionPoint(v.LocalAge, v.LocalBytes, min(v.Catalog.End(), p.Log.SealedOffset()), time.Now())
	below := v.Catalog.Below(point)
	due := below[min(len(v.Catalog.Below(max(v.Catalog.LocalStart, v.LogStart))), len(below)):]
	if len(due) == 0 {
		return nil
	}
	due = due[:min(len(due), maxChecked)]
	return &step{health.Upload, func(ctx context.Context) error {
		// The upload was checked, but that may be days ago.
		for i := range due {
			_, err := object.Stored{Store: t.Store, Folder: p.Folder(), Segment: &due[i]}.Table(ctx)
			if store.IsLoss(err) {
				return t.retract(ctx, p, &due[i], err)
			}
			if err != nil {
				return err
			}
		}
		return p.Change(ctx, catalog.Evict(due[len(due)-1].Next))
	}}
}

// retract has a segment that the store has lost uploaded again from the local files, and all
// segments behind it.
func (t *Tier) retract(ctx context.Context, p *tenure, lost *catalog.Segment, cause error) error {
	t.Logger.Warn("the archive has lost a segment: it is uploaded again", "partition", p.Name, "offset", lost.Base, "err", cause)
	return p.Change(ctx, catalog.Retract(lost.Base, time.Now().UnixMilli()))
}
