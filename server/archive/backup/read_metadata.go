package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// Version is the cluster's metadata from a time on, without exclusive queues.
type Version struct {
	Image *metadata.Image
	Time  int64 // ms since 1970
	// Tiered are the topics that were tiered. A stored copy may lack them.
	Tiered []metadata.TopicID

	copyTime int64 // of the full copy that it rests on
}

// series is a full copy of the metadata, and those of its changes that have been read.
type series struct {
	name    name
	image   *metadata.Image
	tiered  []metadata.TopicID
	changes []changes
}

// changes is a changesTable with its records.
type changes struct {
	changesTable
	metadata.Entry
	name name
}

// cachedSeries is the number of series that a Reader keeps. A restore asks for a few times again and again.
const cachedSeries = 3

// First returns the time of the oldest metadata, in ms since 1970. No restore goes further back.
func (r *Reader) First(ctx context.Context) (int64, error) {
	n, err := r.oldest(ctx, 0, name.isCopy)
	return n.time, err
}

// Version returns the metadata at a time: the last full copy, with the changes after it. If one of
// these objects is lost, it returns the version before that. The error may be ErrNoBackup.
//
// The last upload of a deposed controller may have a later time than its successor's copy. So if the
// newest object belongs to an earlier series, that is read too, and the higher version counts.
func (r *Reader) Version(ctx context.Context, at int64) (best Version, _ error) {
	var later []name // the newest first
	passed := false  // the place of the newest object's copy
	for n, err := range r.backward(ctx, kindMetadata, at) {
		if err != nil {
			return Version{}, err
		}
		if later = append(later, n); !n.isCopy() {
			continue
		}
		if best.Image == nil || n.inSeriesOf(later[0]) {
			v, err := r.readSeries(ctx, n, later)
			if err != nil && !r.skipDamaged(n, err) {
				return Version{}, err
			}
			if err == nil && (best.Image == nil || v.Image.Version > best.Image.Version) {
				best = v
			}
		}
		if passed = passed || n.node == later[0].node; passed && best.Image != nil {
			break
		}
	}
	if best.Image == nil {
		return Version{}, ErrNoBackup
	}
	return best, nil
}

// firstVersion returns the oldest metadata that can be read, if it is not after a time.
func (r *Reader) firstVersion(ctx context.Context, to int64) (Version, error) {
	for after := int64(-1); ; {
		n, err := r.oldest(ctx, after+1, func(n name) bool { return n.isCopy() && n.time <= to })
		if err != nil {
			return Version{}, err
		}
		if v, err := r.Version(ctx, n.time); !errors.Is(err, ErrNoBackup) {
			return v, err
		}
		after = n.time
	}
}

// series returns the series that begins with a full copy.
func (r *Reader) series(ctx context.Context, n name) (*series, error) {
	if i := slices.IndexFunc(r.cached, func(s *series) bool { return s.name == n }); i >= 0 {
		s := r.cached[i]
		r.cached = append(slices.Delete(r.cached, i, i+1), s)
		return s, nil
	}
	body, whole, err := r.store.Get(ctx, r.timeline.path(n), 0, store.ToEnd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	var table metadataTable
	var tiered tieredTable
	_, size, err := object.ReadTable(body, &table)
	if err == nil && size < whole {
		_, _, err = object.ReadTable(body, &tiered)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", r.timeline.path(n), err)
	}
	image, err := metadata.RestoreImage(table.image)
	if err != nil {
		return nil, err
	}
	s := &series{name: n, image: image, tiered: tiered.topics}
	r.cached = append(slices.Delete(r.cached, 0, max(len(r.cached)+1-cachedSeries, 0)), s)
	return s, nil
}

// readSeries returns the version after a full copy, and after those of the later objects that continue
// it without a hole.
func (r *Reader) readSeries(ctx context.Context, first name, later []name) (Version, error) {
	s, err := r.series(ctx, first)
	if err != nil {
		return Version{}, err
	}
	names, last := []name(nil), s.name
	for _, n := range slices.Backward(later) {
		if n.follows(last) {
			names, last = append(names, n), n
		}
	}
	for read := range readAhead(ctx, each(names[min(len(s.changes), len(names)):]), aheadObjects, r.changes) {
		version := s.image.Version
		if k := len(s.changes); k > 0 {
			version = s.changes[k-1].version
		}
		if read.err == nil && read.value.Base != version {
			read.err = fmt.Errorf("%w: %s follows version %d of the metadata, not %d",
				store.ErrDamaged, r.timeline.path(read.key), read.value.Base, version)
		}
		if r.skipDamaged(read.key, read.err) {
			break
		}
		if read.err != nil {
			return Version{}, read.err
		}
		s.changes = append(s.changes, read.value)
	}
	return s.versionAfter(min(len(s.changes), len(names))), nil
}

func (r *Reader) changes(ctx context.Context, n name) (c changes, err error) {
	c.name = n
	if _, _, err = r.table(ctx, n, &c.changesTable); err != nil {
		return c, err
	}
	if c.Entry, err = metadata.DecodeEntry(c.entry); err != nil {
		return c, fmt.Errorf("read %s: %w", r.timeline.path(n), err)
	}
	return c, nil
}

// versionAfter returns the version after so many changes.
func (s *series) versionAfter(count int) Version {
	v := Version{Image: s.image, Time: s.name.time, Tiered: s.tiered, copyTime: s.name.time}
	if count > 0 {
		var records []metadata.Record
		tiered := map[metadata.TopicID]bool{}
		for _, id := range s.tiered {
			tiered[id] = true
		}
		for _, c := range s.changes[:count] {
			records = append(records, c.Records...)
			for _, t := range c.topics {
				if delete(tiered, t.ID); t.tiered {
					tiered[t.ID] = true
				}
			}
		}
		last := &s.changes[count-1]
		v.Image, v.Time = s.image.Apply(last.version, records), last.name.time
		v.Tiered = slices.SortedFunc(maps.Keys(tiered), metadata.TopicID.Compare)
	}
	v.Image = WithoutExclusive(v.Image)
	return v
}
