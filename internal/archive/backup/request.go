package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"balsa/internal/archive/claim"
	"balsa/internal/archive/store"
	"balsa/server/cluster"
)

// Open returns a reader of the backup in an archive. It checks that the store's key is the
// archive's.
func Open(ctx context.Context, s *store.Opened) (*Reader, error) {
	err := Retry(ctx, func() error {
		_, err := claim.Read(ctx, s)
		return err
	})
	if errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("%w in %s: it has no %s, so it is no archive", ErrNoBackup, s.Location, claim.Name)
	}
	if err != nil {
		return nil, err
	}
	r, err := NewReader(ctx, s)
	if err == nil && len(r.hours) == 0 {
		err = fmt.Errorf("%w in %s: its cluster does not have the setting backup", ErrNoBackup, s.Location)
	}
	return r, err
}

// Request asks for the restore of a node of a new cluster.
type Request struct {
	Source *store.Opened
	At     int64    // ms since 1970, or Latest
	Topics []string // none: all
	// Partial restores the remaining records if the backup has lost something.
	Partial bool
	// Progress counts the bytes that were read or copied. It may be nil.
	Progress *atomic.Int64
	// Warn is told what does not come back, or will not stay. It may be nil.
	Warn func(string)
}

// Plan returns the plan for the request. It has the coordinator shards in any case.
func (q *Request) Plan(ctx context.Context) (*Plan, error) {
	r, err := Open(ctx, q.Source)
	if err != nil {
		return nil, err
	}
	point, err := r.Point(ctx, q.At)
	if errors.Is(err, ErrNoBackup) {
		return nil, r.explainNoPoint(ctx, q.At)
	}
	if err == nil && q.At == Latest {
		point, err = r.commonPoint(ctx, point)
	}
	if err != nil {
		return nil, err
	}
	p, err := r.Plan(ctx, point, func(t *cluster.Topic) bool {
		return t.Internal() || len(q.Topics) == 0 || slices.Contains(q.Topics, t.Name)
	})
	if err != nil {
		return nil, err
	}
	for _, name := range q.Topics {
		if p.Image.TopicsByName[name] == nil {
			return nil, fmt.Errorf("%w of a topic %q at %s", ErrNoBackup, name, FormatTime(point))
		}
	}
	return p, nil
}

// Span returns the oldest and the latest point that the backup promises, in ms since 1970.
func (r *Reader) Span(ctx context.Context) (from, to int64, err error) {
	if to, err = r.Point(ctx, Latest); errors.Is(err, ErrNoBackup) {
		return 0, 0, r.explainNoPoint(ctx, Latest)
	}
	if err != nil {
		return 0, 0, err
	}
	retention, err := ReadRetention(ctx, r.store)
	if err != nil {
		return 0, 0, err
	}
	if from, err = r.First(ctx); retention > 0 {
		from = max(from, to-time.Duration(retention).Milliseconds())
	}
	return from, to, err
}

func (r *Reader) explainNoPoint(ctx context.Context, at int64) error {
	if first, err := r.First(ctx); err == nil && first > at {
		return fmt.Errorf("%w at %s: it begins at %s", ErrNoBackup, FormatTime(at), FormatTime(first))
	}
	return fmt.Errorf("%w yet: its first round is not complete", ErrNoBackup)
}
