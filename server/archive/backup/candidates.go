package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"balsa/internal/human"
	"balsa/server/metadata"
)

// Candidate is a topic that the backup has had. Times are in ms since 1970.
type Candidate struct {
	Outline // as it was last
	// Created is the time of the first metadata with the topic, as far as the search went back.
	// Deleted is that of the first metadata without it; 0 if there is none.
	Created, Deleted int64
	Last             int64 // the last point at which the backup has the topic
}

// Found is the result of a search for topics.
type Found struct {
	Topics []Candidate // the newest first
	// Unread is the longest time whose metadata the search has skipped, although it may have further
	// topics. Only a backup of many full copies has such times.
	Unread time.Duration
}

// Named returns the topics with a name.
func (f *Found) Named(name string) []Candidate {
	return slices.DeleteFunc(slices.Clone(f.Topics), func(c Candidate) bool { return c.Name != name })
}

// Caveat returns a warning if the search may have missed a topic, and else "".
func (f *Found) Caveat() string {
	if f.Unread == 0 {
		return ""
	}
	return fmt.Sprintf("the backup has too many full copies of the metadata to read them all. "+
		"A topic that existed for less than %s may be missed, and a deletion may be that much earlier "+
		"than shown. To find a topic for certain, restore it with an --at at which it existed", human.Roughly(f.Unread))
}

// Topics returns the topics that have existed between two points.
func (r *Reader) Topics(ctx context.Context, from, to int64) (Found, error) {
	found, err := (&search{Reader: r, focus: to}).run(ctx, from, to)
	found.Topics = slices.DeleteFunc(found.Topics, func(c Candidate) bool { return c.Last < from })
	return found, err
}

// Candidates returns the topics that have had these names between two points. For a name without one
// it returns the last earlier topic. A topic that existed at the time at is never missed.
func (r *Reader) Candidates(ctx context.Context, names []string, from, to, at int64) (Found, error) {
	found, err := (&search{Reader: r, wanted: names, focus: min(at, to)}).run(ctx, 0, to)
	seen := map[string]bool{}
	found.Topics = slices.DeleteFunc(found.Topics, func(c Candidate) bool {
		superfluous := c.Last < from && seen[c.Name]
		seen[c.Name] = true
		return superfluous
	})
	return found, err
}

// ImageWith returns the metadata at a time at which a topic existed. It fails if that lacks the topic.
func (r *Reader) ImageWith(ctx context.Context, c *Candidate, at int64) (*metadata.Image, error) {
	v, err := r.Version(ctx, at)
	if err == nil && v.Image.TopicByID(c.ID) == nil {
		err = fmt.Errorf("%w: the store has lost the metadata of topic %s at %s", ErrIncomplete, c.Name, FormatTime(at))
	}
	return v.Image, err
}
