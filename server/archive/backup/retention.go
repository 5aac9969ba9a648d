package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/internal/wire"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// Retention is how far back a restore can go.
type Retention time.Duration

// snapshotAge is the age at which a snapshot is renewed, so that older objects can be deleted.
func (r Retention) snapshotAge() time.Duration { return min(time.Duration(r)/4, 24*time.Hour) }

// Keep returns how long a backup may refer to a segment after it has left its partition.
func (r Retention) Keep() time.Duration { return time.Duration(r) + 2*r.snapshotAge() }

// retentionName is the object with the controller's retention. So a node that was started without
// the setting backup deletes nothing that the backup needs.
const retentionName = Root + "/retention"

// Fields implements wire.Message.
func (r *Retention) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.Int(f, r)
}

// storedRetention is the object retentionName.
type storedRetention struct {
	retention Retention
	// expired is the time up to which an earlier, shorter retention has allowed Expire to delete, in ms
	// since 1970; 0 if there was none.
	expired int64
}

// expiredTable may follow the retention in its object.
type expiredTable struct{ upTo *int64 }

// Fields implements wire.Message.
func (t expiredTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.Int(f, t.upTo)
}

// replacedBy returns the object after a change to another retention at a time.
func (s storedRetention) replacedBy(r Retention, at int64) storedRetention {
	if 0 < s.retention && s.retention < r {
		s.expired = max(s.expired, at-time.Duration(s.retention).Milliseconds())
	}
	return storedRetention{r, s.expired}
}

// write stores the retention, unless the store has it: some buckets limit the versions of an object.
func (r Retention) write(ctx context.Context, s store.Store, at int64) error {
	stored, err := readRetention(ctx, s)
	if err != nil && !store.IsLoss(err) || stored.retention == r {
		return err
	}
	stored = stored.replacedBy(r, at)
	return object.Put(ctx, s, retentionName, withTable(&r, withTable(expiredTable{&stored.expired}, nil)))
}

// ReadRetention returns the retention of the backup in a store; 0 if there is no backup.
func ReadRetention(ctx context.Context, s store.Store) (Retention, error) {
	stored, err := readRetention(ctx, s)
	return stored.retention, err
}

func readRetention(ctx context.Context, s store.Store) (stored storedRetention, err error) {
	const maxBytes = 1 << 10
	b, err := store.ReadAll(ctx, s, retentionName, maxBytes)
	if errors.Is(err, store.ErrNotFound) {
		return stored, nil
	}
	tables := bytes.NewReader(b)
	if err == nil {
		_, _, err = object.ReadTable(tables, &stored.retention)
	}
	if err == nil && tables.Len() > 0 {
		_, _, err = object.ReadTable(tables, expiredTable{&stored.expired})
	}
	if err != nil {
		return storedRetention{}, fmt.Errorf("read %s: %w", retentionName, err)
	}
	return stored, nil
}

// ExpiryInterval returns how often one node of the cluster should call Expire.
func (r Retention) ExpiryInterval() time.Duration { return r.snapshotAge() }

// Expire deletes the hours that no restore within the retention needs. It counts back from the last
// round and not from the clock, and keeps the snapshots of that time however old they are. So the
// last backup of a partition is never deleted, even if it got no newer one for long.
func (r Retention) Expire(ctx context.Context, s store.Store, present Timeline, freezes lease.Freezes) error {
	reader, err := newReader(ctx, retrying{s}, present)
	if err != nil {
		return err
	}
	point, err := reader.Point(ctx, time.Now().UnixMilli())
	oldest := freezes.OldestPoint(time.Duration(r), point-time.Duration(r).Milliseconds())
	var plan *Plan
	if err == nil {
		plan, err = reader.Plan(ctx, oldest, func(*metadata.Topic) bool { return true })
	}
	if errors.Is(err, ErrNoBackup) {
		return nil // it is younger than the retention
	}
	if err != nil {
		return err
	}
	needed := min(plan.since, plan.copyTime) - clockSlack.Milliseconds()
	expired, _ := slices.BinarySearch(reader.hours, hourOf(needed))
	if err := reader.deleteHours(ctx, reader.hours[:expired]); err != nil {
		return err
	}
	return deleteAbandoned(ctx, s, present)
}

// deleteAbandoned deletes the timelines before the present one, which covers the whole retention.
func deleteAbandoned(ctx context.Context, s store.Store, present Timeline) error {
	timelines, err := listTimelines(ctx, s, present)
	for i := 0; err == nil && timelines[i].Number < present.Number; i++ {
		var reader *Reader
		if reader, err = newReader(ctx, s, timelines[i]); err == nil {
			err = reader.deleteHours(ctx, reader.hours)
		}
	}
	return err
}

func (r *Reader) deleteHours(ctx context.Context, hours []string) error {
	for _, hour := range hours {
		if err := store.DeleteFolder(ctx, r.store, r.timeline.hour(hour)); err != nil {
			return err
		}
	}
	return nil
}
