package backup

import (
	"context"
	"errors"
	"time"

	"balsa/internal/archive/store"
	"balsa/server/cluster"
)

// ExpiryInterval returns how often one node of the cluster should call Expire.
func (r Retention) ExpiryInterval() time.Duration { return r.snapshotAge() }

// Expire deletes the hours that no restore within the retention needs. It counts back from the last
// round and not from the clock, and keeps the snapshots of that time however old they are. So the last
// backup of a partition is never deleted, even if it got no newer one for long.
func (r Retention) Expire(ctx context.Context, s store.Store) error {
	reader, err := NewReader(ctx, s)
	if err != nil {
		return err
	}
	point, err := reader.Point(ctx, time.Now().UnixMilli())
	var plan *Plan
	if err == nil {
		plan, err = reader.Plan(ctx, point-time.Duration(r).Milliseconds(), func(*cluster.Topic) bool { return true })
	}
	if errors.Is(err, ErrNoBackup) {
		return nil // it is younger than the retention
	}
	if err != nil {
		return err
	}
	for _, hour := range reader.hours {
		if hour >= hourOf(plan.since-clockSlack.Milliseconds()) {
			break
		}
		if err := store.DeleteFolder(ctx, s, Root+"/"+hour); err != nil {
			return err
		}
	}
	return nil
}
