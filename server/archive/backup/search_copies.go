package backup

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"math"
	"slices"
	"time"

	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// A backup may have a partAlone for each change of the metadata, and no index. A week can have
// 200,000 of them. So a search reads the copies at both ends of such a span, and bisects it only for a
// reason: a topic begins or ends in it, or it may hide a whole topic. A topic that can be restored has a
// snapshot, so a span without snapshots hides none.

const (
	// searchBytes bounds the bytes that a search reads in spans that may hide a topic. Each request
	// counts as leastRequest at least.
	searchBytes, leastRequest = 64 << 20, 64 << 10
	// exactNamesakes is the number of the latest topics of a name whose times are always exact.
	exactNamesakes = 10
)

// copySpan lies between two known versions, and has unknown ones.
type copySpan struct {
	first, last int
	width       int64 // ms
	urgency     float64
}

// readCopies reads the versions that the steps do not tell. It returns Found.Unread.
func (s *search) readCopies(ctx context.Context) (time.Duration, error) {
	var snapshots []int64
	for _, hour := range s.hours {
		for _, n := range s.listed[hour] {
			if n.kind == kindSnapshots {
				snapshots = append(snapshots, n.time)
			}
		}
	}
	for due, left := s.firstCopies(), int64(searchBytes); ; {
		bytes, err := s.readVersions(ctx, due)
		if err != nil {
			return 0, err
		}
		left -= bytes
		var doubtful []copySpan
		due, doubtful = s.spans(snapshots)
		slices.SortFunc(doubtful, func(a, b copySpan) int { return cmp.Compare(b.urgency, a.urgency) })
		for i := 0; i < min(len(doubtful), aheadObjects) && left > 0; i++ {
			due = append(due, (doubtful[i].first+doubtful[i].last)/2)
		}
		if len(due) == 0 {
			var unread int64
			for _, span := range doubtful {
				unread = max(unread, span.width)
			}
			return time.Duration(unread) * time.Millisecond, nil
		}
	}
}

// firstCopies returns the versions at the ends of the known steps, and around the focus. It marks the
// versions within known steps as known.
func (s *search) firstCopies() (due []int) {
	last, focus := len(s.versions)-1, s.versionAt(s.focus)
	for i, n := range s.versions {
		into, out := s.stepped[i], i < last && s.stepped[i+1]
		switch {
		case into && out:
			s.known[i] = true
		case into, out, i == 0, i == last, i == focus, i == focus-1, n.part != partAlone:
			due = append(due, i)
		}
	}
	return due
}

// spans returns the middles of the spans in which a wanted topic begins or ends, and the other spans
// that may have a change of interest. snapshots has the times of the objects with snapshots.
func (s *search) spans(snapshots []int64) (due []int, doubtful []copySpan) {
	ends, exactEnds, exactBegins := map[int]bool{}, map[int]bool{}, map[int]bool{}
	for _, l := range s.lives {
		ends[l.last] = true
	}
	if s.wanted != nil {
		namesakes, focused := map[string]int{}, map[string]bool{}
		for _, l := range s.newestFirst() {
			atFocus := !focused[l.Name] && s.versions[l.first].time <= s.focus
			if namesakes[l.Name]++; namesakes[l.Name] <= exactNamesakes || atFocus {
				exactEnds[l.last], exactBegins[l.first], focused[l.Name] = true, true, focused[l.Name] || atFocus
			}
		}
	}
	for first, last := 0, 1; last < len(s.versions); last++ {
		if !s.known[last] {
			continue
		}
		if last > first+1 {
			from, to := s.versions[first+1].time, s.versions[last].time
			next, _ := slices.BinarySearch(snapshots, from-Period.Milliseconds())
			if exactEnds[first] || exactBegins[last] {
				due = append(due, (first+last)/2)
			} else if ends[first] || next < len(snapshots) && snapshots[next] <= to+Period.Milliseconds() {
				// The search is denser near the focus, where a topic of a few seconds may be meant.
				distance := max(from-s.focus, s.focus-to, 0) + Period.Milliseconds()
				doubtful = append(doubtful,
					copySpan{first, last, to - from, float64(to-from) / math.Sqrt(float64(distance))})
			}
		}
		first = last
	}
	return due, doubtful
}

// copyTopics are the topics of a full copy.
type copyTopics struct {
	topics []metadata.Topic // nil: the copy must be read whole
	bytes  int64            // that were read
}

// readVersions notes the topics of some versions, and returns the cost in bytes.
func (s *search) readVersions(ctx context.Context, versions []int) (bytes int64, err error) {
	for read := range readAhead(ctx, each(versions), aheadObjects, s.readTopics) {
		if read.err != nil {
			return bytes, read.err
		}
		for i := range read.value.topics {
			s.see(read.key, outlineOf(&read.value.topics[i]))
		}
		if read.value.topics == nil {
			if err := s.seeVersion(ctx, read.key); err != nil {
				return bytes, err
			}
		}
		s.known[read.key], bytes = true, bytes+max(read.value.bytes, leastRequest)
	}
	return bytes, nil
}

// readTopics reads only the start of a copy. That does not work for the copy of a series, because
// only its end tells the exclusive queues.
func (s *search) readTopics(ctx context.Context, version int) (copyTopics, error) {
	n := s.versions[version]
	if n.part != partAlone {
		return copyTopics{}, nil
	}
	body, size, err := s.store.Get(ctx, s.timeline.path(n), 0, store.ToEnd)
	if store.IsLoss(err) {
		return copyTopics{}, nil
	} else if err != nil {
		return copyTopics{}, err
	}
	defer func() { _ = body.Close() }()
	rest := &io.LimitedReader{R: body, N: size}
	start := bufio.NewReaderSize(rest, 1<<10)
	_, _ = start.Discard(len(object.AppendTable(nil, new(metadataTable))))
	topics, _ := metadata.ReadSnapshotTopics(start) // the reading of the whole copy reports an error
	return copyTopics{topics, size - rest.N}, nil
}
