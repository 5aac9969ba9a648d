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
// A node that may have run in the new cluster has gone on from the backup. Its empty data directory
// is marked as that of a node which joins. A node that is only late needs the restore.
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
	if ran, err := lease.MayHaveRun(ctx, backup.RetryingOpened(archive), c.NodeID); err != nil || !ran {
		return "", err
	}
	whyNot := fmt.Sprintf("node %d has run with %s, or may have, so it will join its peers. "+
		"If they have lost their data too, restore all with another, empty archive", c.NodeID, archive.Location)
	return whyNot, prepareJoin(p, c.DataDir, raft.NodeID(c.NodeID))
}

// JoinIfSpareOn is the way out for a late node whose restore has failed, for example because the
// backup is gone. If the other nodes have started and can rebuild all its replicas, it marks the data
// directory as that of a node which joins, and returns true.
func JoinIfSpareOn(ctx context.Context, p platform.Platform, c config.Config) (bool, error) {
	archive, err := archiver.OpenStore(p, c.ArchiveLocation, &c.Archive)
	if err != nil {
		return false, fmt.Errorf("archive: %w", err)
	}
	if spare, err := archiver.IsSpare(ctx, archive, c.Brokers()); err != nil || !spare || len(c.Peers) < 2 {
		return false, err
	}
	err = prepareJoin(p, c.DataDir, raft.NodeID(c.NodeID))
	return err == nil, err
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
