package tier

import (
	"cmp"
	"context"
	"strings"
	"time"

	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// orphanInfix stands between the name of an orphan and the rest of its marker's name.
const orphanInfix = ".orphan-"

// isOrphan reports whether an object that the catalog does not name is certainly not needed.
//
// No catalog will ever name it: the entry of an object is written only in the object's epoch. This
// leader has applied all entries of earlier epochs that will ever be committed. In its own epoch it
// has no upload under way, and knows the outcome of each entry. Objects of later epochs are left
// alone, so even a deposed leader deletes nothing that is needed.
//
// And the replicated state has passed it: another segment has its first record, or the log starts
// behind that.
func isOrphan(name string, v *replica.View, l replica.Leader) bool {
	o, ok := catalog.ParseObject(name)
	return ok && o.Epoch <= l.Epoch && o.Base < max(v.Catalog.End(), v.LogStart)
}

// sweepOrphans marks the orphans among the names that the catalog lacks, and deletes those whose
// grace time has passed. It returns when the next is due, but no time after limit.
func (t *Tier) sweepOrphans(
	ctx context.Context, p *term, v *replica.View, unknown []string, limit time.Time,
) (next time.Time, err error) {
	orphans, markers := map[string]int64{}, map[string]string{} // the times of markers; their objects
	for _, name := range unknown {                              // a marker sorts behind its object
		object, text, _ := strings.Cut(name, orphanInfix)
		m, isMarker := parseMarker(text)
		if since, orphan := orphans[object]; isMarker && orphan && m.timeline == t.Timeline {
			orphans[object] = max(since, m.time)
		}
		if isMarker {
			markers[name] = object
		} else if isOrphan(name, v, p.Leader) {
			orphans[name] = 0
		}
	}
	if len(orphans)+len(markers) == 0 {
		return limit, nil
	}
	folder := string(p.Folder()) + "/"
	grace, err := t.grace(ctx)
	next = limit
	var refused error
	undated := p.undated
	p.undated = map[string]int64{}
	for name, since := range orphans {
		if since == 0 {
			since = cmp.Or(undated[name], time.Now().UnixMilli())
			if err == nil && refused == nil {
				refused = marker{since, t.Timeline}.put(ctx, t.Store, folder+name+orphanInfix)
			}
			if refused == nil { // a later sweep finds the marker, and deletes both
				next = earlier(next, t.deletable(since, grace))
				continue
			}
			p.undated[name] = since
		}
		switch due := t.deletable(since, grace); {
		case err != nil:
		case !t.hasCome(due):
			next = earlier(next, due)
		case t.isFrozen(since):
			p.frozen = min(cmp.Or(p.frozen, since), since)
		default:
			if err = t.Store.Delete(ctx, folder+name); err == nil {
				delete(orphans, name)
				t.Logger.Info("deleted an orphan in the archive", "partition", p.Name, "object", name)
			}
		}
	}
	for name, object := range markers {
		if _, waits := orphans[object]; !waits && err == nil {
			err = t.Store.Delete(ctx, folder+name)
		}
	}
	return next, cmp.Or(err, refused)
}
