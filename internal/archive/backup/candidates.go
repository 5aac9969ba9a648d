package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"balsa/server/cluster"
)

// Candidate is one of the topics that have had a name. Times are in ms since 1970.
type Candidate struct {
	Topic *cluster.Topic // as it was last
	// Created is the time of the first metadata with the topic, as far as the search went back.
	// Deleted is that of the first metadata without it; 0 if there is none.
	Created, Deleted int64
	Last             int64 // the last point at which the backup has the topic
}

// Candidates returns the topics that have had these names between two points, the newest first. It
// goes back further while a name has none.
func (r *Reader) Candidates(ctx context.Context, names []string, from, to int64) (map[string][]Candidate, error) {
	found, later := map[string][]Candidate{}, int64(0)
	for v, err := range r.Versions(ctx, to) {
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			t, known := v.Image.TopicsByName[name], found[name]
			switch {
			case t == nil || t.Internal():
			case len(known) > 0 && known[len(known)-1].Topic.ID == t.ID:
				known[len(known)-1].Created = v.Time
			case later == 0:
				found[name] = append(known, Candidate{Topic: t, Created: v.Time, Last: to})
			default:
				found[name] = append(known, Candidate{Topic: t, Created: v.Time, Deleted: later, Last: later - 1})
			}
		}
		if later = v.Time; v.Time <= from &&
			!slices.ContainsFunc(names, func(name string) bool { return found[name] == nil }) {
			break
		}
	}
	return found, nil
}

// LastOf returns the last topic with a name up to a time, and the last point at which it existed.
func (r *Reader) LastOf(ctx context.Context, name string, at int64) (*cluster.Topic, int64, error) {
	point, err := r.Point(ctx, at)
	if errors.Is(err, ErrNoBackup) {
		return nil, 0, r.explainNoPoint(ctx, at)
	}
	if err != nil {
		return nil, 0, err
	}
	found, err := r.Candidates(ctx, []string{name}, point, point)
	if err != nil {
		return nil, 0, err
	}
	if found[name] == nil {
		return nil, 0, fmt.Errorf("%w of a topic %q", ErrNoBackup, name)
	}
	return found[name][0].Topic, found[name][0].Last, nil
}
