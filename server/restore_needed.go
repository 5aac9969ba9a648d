package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/lease"
	"balsa/internal/platform"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/internal/archiver"
	"balsa/server/internal/membership"
)

// RestoreNeededOn decides about `balsa restore --if-needed`, which runs before each start of a
// node. It returns the reason why the node is to start without a restore, or "". from is the
// normalised location of the backup, which is not read: it may be gone.
//
// If the new cluster has run, its nodes have gone on from the backup. An empty data directory is
// then marked as that of a node which joins.
func RestoreNeededOn(ctx context.Context, p platform.Platform, c config.Config, from string) (string, error) {
	if c.ArchiveLocation == "" {
		return "", errors.New("--if-needed needs the setting archive: only that shows whether the new cluster has run")
	}
	if has, err := membership.HasData(p.FS, c.DataDir); err != nil {
		return "", err
	} else if has {
		return c.DataDir + " has the data of a node", nil
	}
	if len(c.Peers) < 2 { // a single node has nobody to join
		return "", nil
	}
	archive, err := archiver.OpenStore(p, c.ArchiveLocation, &c.Archive)
	if err != nil {
		return "", fmt.Errorf("archive: %w", err)
	}
	if archive.Location == from {
		return "", ErrSameArchive
	}
	var started bool
	err = backup.Retry(ctx, func() (err error) {
		started, err = lease.HasStarted(ctx, archive)
		return err
	})
	if err != nil || !started {
		return "", err
	}
	whyNot := "a cluster has run with " + archive.Location + ", so this node will join its peers"
	return whyNot, prepareJoin(p, c.DataDir, raft.NodeID(c.NodeID))
}

func prepareJoin(p platform.Platform, dir string, node raft.NodeID) error {
	if err := p.FS.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := p.FS.Lock(filepath.Join(dir, "lock"))
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	return errors.Join(membership.JoinInstead(p.FS, dir, node), lock.Close())
}
