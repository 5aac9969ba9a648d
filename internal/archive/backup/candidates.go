package backup

import (
	"context"
	"errors"
	"fmt"

	"balsa/server/cluster"
)

// LastOf returns the last topic with a name up to a time, and the last point at which it existed.
func (r *Reader) LastOf(ctx context.Context, name string, at int64) (*cluster.Topic, int64, error) {
	point, err := r.Point(ctx, at)
	if errors.Is(err, ErrNoBackup) {
		return nil, 0, r.explainNoPoint(ctx, at)
	}
	if err != nil {
		return nil, 0, err
	}
	for v, err := range r.Versions(ctx, point) {
		if err != nil {
			return nil, 0, err
		}
		if t := v.Image.TopicsByName[name]; t != nil && !t.Internal() {
			return t, point, nil
		}
		point = v.Time - 1
	}
	return nil, 0, fmt.Errorf("%w of a topic %q", ErrNoBackup, name)
}
