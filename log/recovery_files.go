package log

import (
	"path"
	"sort"
	"strings"
)

// classify parses the names of the files in the directory. It returns the segments, sorted, and
// their indexes. Temporary files, which a crash left half written, are marked for removal.
func (r *recovery) classify(names []string) (found []segmentName, indexes map[segmentName]bool) {
	indexes, r.txns = map[segmentName]bool{}, map[segmentName]bool{}
	for _, name := range names {
		ext := path.Ext(name)
		if ext == tempSuffix {
			r.remove = append(r.remove, path.Join(r.dir, name))
			continue
		}
		n, ok := parseName(strings.TrimSuffix(name, ext))
		switch {
		case !ok:
		case ext == dataSuffix:
			found = append(found, n)
		case ext == indexSuffix:
			indexes[n] = true
		case ext == txnSuffix:
			r.txns[n] = true
		}
	}
	sort.Slice(found, func(i, k int) bool { return found[i].less(found[k]) })
	return found, indexes
}

// matchSegments compares the segment files with the checkpoint's list, and takes base indexes and
// sizes from it. The two differ without a fault in these cases:
//
//   - Segments before the checkpoint's first were about to be deleted. They are deleted now.
//   - The first segments of the checkpoint may be missing: they were deleted since it was written.
//   - Segments behind the checkpoint's last were created since.
//
// Any other segment that is missing makes the log corrupt.
func (r *recovery) matchSegments(found []segmentName, indexes map[segmentName]bool) error {
	known := []checkpointSegment{{name: segmentName{}, baseIndex: 1, size: -1}}
	if r.checkpoint != nil {
		known = r.checkpoint.segments
	}
	found, err := r.dropCompactionFiles(found, indexes, known)
	if err != nil {
		return err
	}
	for len(found) > 0 && found[0].less(known[0].name) {
		r.removeSegment(found[0], indexes)
		found = found[1:]
	}
	if len(found) == 0 {
		return corrupt(known[0].name.dataFile(r.dir), 0, "segment is missing")
	}
	for len(known) > 0 && known[0].name != found[0] {
		delete(r.txns, known[0].name) // it stays, because it cannot be rebuilt if the segment comes back
		known = known[1:]
	}
	if len(known) == 0 {
		k := r.checkpoint
		if k == nil || found[0].offset != k.nextOffset || found[0].index != 0 && found[0].index != k.Index+1 {
			return corrupt(found[0].dataFile(r.dir), 0, "segments before it are missing")
		}
		known = []checkpointSegment{{name: found[0], baseIndex: k.Index + 1, size: -1}}
	}
	for i, name := range found {
		s := newSegment(r.fs, r.dir, name, 0)
		s.size = -1
		if i < len(known) {
			if known[i].name != name {
				return corrupt(known[i].name.dataFile(r.dir), 0, "segment is missing")
			}
			s.baseIndex, s.size = known[i].baseIndex, known[i].size
		}
		r.segments = append(r.segments, s)
	}
	if len(found) < len(known) {
		return corrupt(known[len(found)].name.dataFile(r.dir), 0, "segment is missing")
	}
	r.matchIndexes(indexes)
	return nil
}

// matchIndexes removes indexes without a segment, and notes which segments have a transaction
// index.
func (r *recovery) matchIndexes(indexes map[segmentName]bool) {
	for _, s := range r.segments {
		s.txns.exists = r.txns[s.name]
		delete(r.txns, s.name)
		delete(indexes, s.name)
	}
	for name := range indexes {
		r.remove = append(r.remove, name.indexFile(r.dir))
	}
	for name := range r.txns {
		r.remove = append(r.remove, name.txnFile(r.dir))
	}
}

// removeSegment marks a segment and its index for removal. matchIndexes does the same for its
// transaction index.
func (r *recovery) removeSegment(name segmentName, indexes map[segmentName]bool) {
	r.remove = append(r.remove, name.dataFile(r.dir), name.indexFile(r.dir))
	delete(indexes, name)
}

// dropCompactionFiles removes the files of an interrupted compaction: new segments that do not
// belong to the log yet, or old ones that were replaced. known is the checkpoint's list, which
// decides that. All other segments are returned, so that a missing one is noticed.
func (r *recovery) dropCompactionFiles(found []segmentName, indexes map[segmentName]bool, known []checkpointSegment) ([]segmentName, error) {
	listed := map[segmentName]bool{}
	for _, k := range known {
		listed[k.name] = true
	}
	kept := found[:0:0]
	for _, name := range found {
		// k is the listed segment whose range of the log name lies in.
		k := sort.Search(len(known), func(k int) bool { return name.before(known[k].name) }) - 1
		replaced := k >= 0 && known[k].name.generation > 0 && k+1 < len(known)
		if listed[name] || name.generation == 0 && !replaced {
			kept = append(kept, name)
			continue
		}
		if r.checkpoint == nil {
			return nil, corrupt(checkpointPath(r.dir), 0, "checkpoint is missing, but there is a compacted segment %s", name)
		}
		r.removeSegment(name, indexes)
	}
	return kept, nil
}
