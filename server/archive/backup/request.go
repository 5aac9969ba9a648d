package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"balsa/server/archive/lease"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// Open is NewReader, but fails with ErrNoBackup if the timeline has no objects.
func Open(ctx context.Context, s *store.Opened, at int64) (*Reader, error) {
	r, err := NewReader(ctx, s, at)
	switch {
	case err != nil || len(r.hours) > 0:
		return r, err
	case r.isOn && slices.ContainsFunc(slices.Collect(maps.Values(r.heads)), hasObjects):
		return nil, fmt.Errorf("%w: %s has lost the folder %s", ErrIncomplete, s.Location, r.timeline.folder())
	case r.isOn || len(r.timelines) > 1:
		return nil, r.explainNoPoint(ctx, at)
	case slices.Contains(r.missing, errNoClaim):
		return nil, fmt.Errorf("%w in %s: it has neither a folder %s nor a %s",
			ErrNoBackup, s.Location, Root, lease.ClaimName)
	}
	return nil, fmt.Errorf("%w in %s: its cluster does not have the setting backup", ErrNoBackup, s.Location)
}

func hasObjects(head *lease.Progress) bool { return len(head.Objects) > 0 }

// Request asks for the restore of a node of a new cluster.
type Request struct {
	Source *store.Opened
	At     int64    // ms since 1970, or Latest
	Topics []string // none: all
	// KeepExpired names topics that come back without a retention.
	KeepExpired []string
	// DropExpired restores the other topics even if their retention deletes records at once.
	DropExpired bool
	// Partial restores the remaining records if the backup has lost something, or if its last
	// transactions are partial.
	Partial bool
	// Exact keeps the point even if its last transactions are partial.
	Exact bool
	// IgnoreSpace writes even if the disk seems too small. Its file system may compress.
	IgnoreSpace bool
	// Progress counts the bytes that were read or copied. It may be nil.
	Progress *atomic.Int64
	// Warn gets a warning for each thing that is not restored, or will soon be deleted. It may be nil.
	Warn func(string)
}

// Plan returns the plan for the request. It has the coordinator shards in any case.
func (q *Request) Plan(ctx context.Context) (*Plan, error) {
	r, err := Open(ctx, q.Source, q.At)
	if err != nil {
		return nil, err
	}
	point, err := r.Point(ctx, q.At)
	if errors.Is(err, ErrNoBackup) {
		return nil, r.explainNoPoint(ctx, q.At)
	}
	wanted := func(t *metadata.Topic) bool {
		return t.Protected() || len(q.Topics) == 0 || slices.Contains(q.Topics, t.Name)
	}
	if err == nil && q.At == Latest {
		point, err = r.commonPoint(ctx, point, wanted)
	}
	asked := point
	if err == nil && !q.Partial && !q.Exact {
		point, err = r.WholeTransactions(ctx, point, wanted)
	}
	var p *Plan
	if err == nil {
		p, err = r.Plan(ctx, point, wanted)
	}
	if errors.Is(err, ErrNoBackup) {
		return nil, r.explainNoPoint(ctx, q.At)
	}
	if err == nil {
		p.Asked, err = asked, p.require(q.Topics)
	}
	if err != nil {
		return nil, err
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
	stored, err := readRetention(ctx, r.store)
	if err != nil {
		return 0, 0, err
	}
	if next, ok := r.nextTimeline(); ok { // a rival may have written for some seconds more
		to = min(to, next.Began-1)
	}
	if from, err = r.First(ctx); stored.retention > 0 {
		from = max(from, to-time.Duration(stored.retention).Milliseconds(), min(stored.expired, to))
	}
	return from, to, err
}

func (r *Reader) explainNoPoint(ctx context.Context, at int64) error {
	first, err := r.First(ctx)
	switch {
	case err != nil && !errors.Is(err, ErrNoBackup):
		return err
	case err == nil && first > at:
		return fmt.Errorf("%w at %s: it begins at %s%s", ErrNoBackup, FormatTime(at), FormatTime(first), r.EarlierHint())
	case err != nil && slices.ContainsFunc(slices.Collect(maps.Values(r.heads)), wasConfirmed):
		return fmt.Errorf("%w: the store has lost the cluster's metadata", ErrIncomplete)
	}
	return fmt.Errorf("%w yet: its first round is not complete%s", ErrNoBackup, r.EarlierHint())
}

func wasConfirmed(head *lease.Progress) bool { return len(head.Confirmed) > 0 }
