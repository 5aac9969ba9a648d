package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sort"

	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// search finds out when topics existed. It sees the objects with metadata as a sequence of versions.
// The step from one version to the next is in an index, or in the changes of a series. Other steps
// lead to a full copy, and show only by a comparison: see search_copies.go.
type search struct {
	*Reader
	wanted []string // the names of the topics; nil: all
	focus  int64    // the time that matters most

	versions []name
	stepped  []bool // by version: the step to it is known
	known    []bool // by version: lives is right about it
	lives    map[metadata.TopicID]*life
}

// life has the first and the last version in which a topic was seen.
type life struct {
	Outline
	first, last int
}

// run searches from the last full copy up to from, and ends at to.
func (s *search) run(ctx context.Context, from, to int64) (Found, error) {
	for n, err := range s.backward(ctx, kindMetadata, to) {
		if err != nil {
			return Found{}, err
		}
		if s.versions = append(s.versions, n); n.time <= from && n.isCopy() {
			break
		}
	}
	slices.Reverse(s.versions)
	first := slices.IndexFunc(s.versions, name.isCopy) // the copy of earlier changes has expired
	if first < 0 {
		return Found{}, nil
	}
	s.versions, s.lives = s.versions[first:], map[metadata.TopicID]*life{}
	s.stepped, s.known = make([]bool, len(s.versions)), make([]bool, len(s.versions))
	if err := s.readIndexes(ctx); err != nil {
		return Found{}, err
	}
	if err := s.readChanges(ctx); err != nil {
		return Found{}, err
	}
	unread, err := s.readCopies(ctx)
	return Found{s.candidates(to), unread}, err
}

// versionAt returns the last version up to a time; -1 if there is none.
func (s *search) versionAt(at int64) int {
	return sort.Search(len(s.versions), func(i int) bool { return s.versions[i].time > at }) - 1
}

// see notes that a version has a topic.
func (s *search) see(version int, t Outline) {
	if t.ID == metadata.CoordinatorTopic || s.wanted != nil && !slices.Contains(s.wanted, t.Name) {
		return
	}
	l := s.lives[t.ID]
	if l == nil {
		l = &life{t, version, version}
		s.lives[t.ID] = l
	}
	if l.first = min(l.first, version); version > l.last {
		l.Outline, l.last = t, version
	}
}

// seeChange notes a change in the step to a version.
func (s *search) seeChange(version int, c *topicChange) {
	if c.deleted {
		version--
	}
	s.see(version, c.Outline)
}

// readIndexes takes the steps that the indexes have.
func (s *search) readIndexes(ctx context.Context) error {
	var indexes []name
	for _, hour := range s.hours {
		for _, n := range s.listed[hour] {
			if n.kind == kindIndex && n.time > s.versions[0].time {
				indexes = append(indexes, n)
			}
		}
	}
	get := func(ctx context.Context, n name) (table indexTable, err error) {
		_, _, err = s.table(ctx, n, &table)
		return table, err
	}
	for read := range readAhead(ctx, each(indexes), aheadObjects, get) {
		if read.err == nil {
			s.takeIndex(read.key, &read.value)
		} else if !store.IsLoss(read.err) {
			return read.err
		}
	}
	return nil
}

// takeIndex ignores an index if the store has other objects in its time than it describes. One may
// be lost, or a second controller has written.
func (s *search) takeIndex(index name, table *indexTable) {
	objects := int32(0)
	for _, n := range s.listed[hourOf(index.time)] {
		if n.kind == kindMetadata && table.after < n.time && n.time <= index.time {
			objects++
		}
	}
	before, last := s.versionAt(table.after), s.versionAt(index.time)
	if objects != table.objects ||
		before >= 0 && (s.versions[before].time != table.after || last-before > int(objects)) {
		return
	}
	for i := max(before+1, 1); i <= last; i++ {
		s.stepped[i] = true
	}
	for i := range table.changes {
		c := &table.changes[i]
		if version := s.versionAt(c.time); version > 0 && s.versions[version].time == c.time {
			s.seeChange(version, &c.topicChange)
		}
	}
}

// readChanges takes the steps within a series that no index has.
func (s *search) readChanges(ctx context.Context) error {
	var due []int
	for i := 1; i < len(s.versions); i++ {
		if !s.stepped[i] && s.versions[i].follows(s.versions[i-1]) {
			due = append(due, i)
		}
	}
	get := func(ctx context.Context, i int) (table changesTable, err error) {
		_, _, err = s.table(ctx, s.versions[i], &table)
		return table, err
	}
	for read := range readAhead(ctx, each(due), aheadObjects, get) {
		if read.err != nil && !store.IsLoss(read.err) {
			return read.err
		}
		s.stepped[read.key] = read.err == nil
		for i := range read.value.topics {
			s.seeChange(read.key, &read.value.topics[i])
		}
	}
	return nil
}

// seeVersion notes the topics that a restore to the time of a version would have.
func (s *search) seeVersion(ctx context.Context, version int) error {
	v, err := s.Version(ctx, s.versions[version].time)
	if err == nil {
		for _, t := range v.Image.Topics() {
			s.see(version, outlineOf(t))
		}
	} else if !errors.Is(err, ErrNoBackup) {
		return err
	}
	return nil
}

// newestFirst returns the lives in the order of their ends.
func (s *search) newestFirst() []*life {
	return slices.SortedFunc(maps.Values(s.lives), func(a, b *life) int {
		return cmp.Or(cmp.Compare(b.last, a.last), a.ID.Compare(b.ID))
	})
}

func (s *search) candidates(to int64) (found []Candidate) {
	for _, l := range s.newestFirst() {
		c := Candidate{Outline: l.Outline, Created: s.versions[l.first].time, Last: to}
		if later := slices.Index(s.known[l.last+1:], true); later >= 0 {
			c.Deleted, c.Last = s.versions[l.last+1+later].time, s.versions[l.last+1].time-1
		}
		found = append(found, c)
	}
	return found
}
