package tier

import (
	"context"
	"time"

	"balsa/log"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// maxChecked bounds the segments that one step checks.
const maxChecked = 64

// evict applies local.retention.ms and local.retention.bytes to the records that the archive has.
// If the store is away, the files stay beyond these limits.
func (t *Tier) evict(p *term, v *replica.View) *step {
	if !v.Tiered || v.CopyDisabled || v.LocalAge < 0 && v.LocalBytes < 0 || v.Catalog.End() <= v.Catalog.LocalStart {
		return nil
	}
	point := p.Log.RetentionPoint(v.LocalAge, v.LocalBytes, min(v.Catalog.End(), p.Log.SealedOffset()), time.Now())
	below := v.Catalog.Below(max(roundUp(p, v, point), min(uploadedLongAgo(v), p.Log.SealedOffset())))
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

// uploadedLongAgo returns the end of the local segments that were uploaded local.retention.ms ago.
// Their records are at least that old, even if a producer has dated them in the future.
func uploadedLongAgo(v *replica.View) (end log.Offset) {
	for _, s := range v.Catalog.From(v.Catalog.LocalStart) {
		if v.LocalAge < 0 || time.Since(time.UnixMilli(s.Uploaded)) <= v.LocalAge {
			break
		}
		end = s.Next
	}
	return end
}

// excessParts: the local files may exceed local.retention.bytes by one of this many parts of it,
// because a segment is evicted whole.
const excessParts = 4

// roundUp moves a retention point that lies inside an archived segment to the segment's end, if
// keeping that segment would exceed local.retention.bytes by much. After a burst one segment holds
// many local files, and no further record may come to push the point past it. A point that
// local.retention.ms sets passes the segment with time.
func roundUp(p *term, v *replica.View, point log.Offset) log.Offset {
	rest := v.Catalog.From(point)
	if v.LocalBytes < 0 || len(rest) == 0 {
		return point
	}
	from := max(rest[0].Base, p.Log.FirstOffset())
	if from >= point {
		return point
	}
	// If the log cannot be read, its files stay.
	if kept, err := p.Log.SizeFrom(from); err != nil || kept-v.LocalBytes <= v.LocalBytes/excessParts {
		return point
	}
	return rest[0].Next
}

// retract has a segment that the store has lost uploaded again from the local files, and all
// segments behind it.
func (t *Tier) retract(ctx context.Context, p *term, lost *catalog.Segment, cause error) error {
	t.Logger.Warn("the archive has lost a segment: it is uploaded again", "partition", p.Name, "offset", lost.Base, "err", cause)
	return p.Change(ctx, catalog.Retract(lost.Base, time.Now().UnixMilli()))
}
