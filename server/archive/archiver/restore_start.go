package archiver

import (
	"context"
	"errors"
	"fmt"

	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
)

// MarkFirstStart notes in the archive that a restored data directory is about to run. The node must
// not vote before that has succeeded: a later restore would take it for one that has never run.
func (a *Archiver) MarkFirstStart(ctx context.Context, cluster, token string) error {
	if a == nil {
		return errors.New("the data directory was restored with an archive: give the server that setting archive")
	}
	archive := backup.RetryingOpened(a.store)
	err := backup.Retry(ctx, func() error {
		claim, _, err := lease.ReadOrRecoverClaim(ctx, archive)
		if errors.Is(err, store.ErrNotFound) || err == nil && claim.Cluster != cluster {
			return fmt.Errorf("%w: the data directory was restored with another archive than %s: "+
				"give the server the archive of its restore", store.ErrSettings, archive.Location)
		}
		if err == nil {
			err = lease.MarkFirstStart(ctx, archive, a.Settings.NodeID, token)
		}
		if errors.Is(err, store.ErrExists) {
			return fmt.Errorf("%w: node %d has already run with %s, from another data directory: "+
				"use that one, or empty this one and start with --join",
				store.ErrSettings, a.Settings.NodeID, archive.Location)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("first start after a restore: %w", err)
	}
	return nil
}

// IsSpare reports whether a restored cluster runs, and has a majority of each partition without the
// nodes that have not started yet.
func IsSpare(ctx context.Context, archive *store.Opened, nodes []int32) (bool, error) {
	archive = backup.RetryingOpened(archive)
	origin, err := lease.ReadOrigin(ctx, archive)
	if origin == nil {
		return false, err
	}
	missing := 0
	for _, node := range nodes {
		if started, err := lease.HasFirstStart(ctx, archive, node); err != nil {
			return false, err
		} else if !started {
			missing++
		}
	}
	return missing <= origin.Spare, nil
}
