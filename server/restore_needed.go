package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"balsa/raft"
	"balsa/server/archive/archiver"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// RestoreNeededOn decides about `balsa restore --if-needed`, which runs before each start of a
// node. It returns the reason why the node is to start without a restore, or "". from is the
// normalised location of the backup, which is not read: it may be gone.
//
// A node that may have run in the new cluster has gone on from the backup. Its empty data directory
// is marked as that of a node which joins, and so is that of a node that was added later. A node that
// is only late needs the restore. So does a marked one that has not joined, once it has a new archive.
func RestoreNeededOn(ctx context.Context, p platform.Platform, c config.Config, from string) (string, error) {
	if c.ArchiveLocation == "" {
		return "", errors.New("--if-needed needs the setting archive: only that shows whether the new cluster has run")
	}
	has, err := membership.HasData(p.FS, c.DataDir)
	if err != nil {
		return "", err
	}
	skippedFor := membership.SkippedFor(p.FS, c.DataDir)
	if has && skippedFor == "" {
		return c.DataDir + " has the data of a node", nil
	}
	if len(c.Peers) < 2 && !has { // a single node has nobody to join
		return "", nil
	}
	archive, err := archiver.OpenStore(p, c.ArchiveLocation, &c.Archive)
	if err != nil {
		return "", fmt.Errorf("archive: %w", err)
	}
	if archive.Location == from {
		return "", ErrSameArchive
	}
	why, err := whyToJoin(ctx, backup.RetryingOpened(archive), c.NodeID)
	switch {
	case err != nil:
		return "", err
	case has && (why != "" || skippedFor == archive.Location):
		why = cmp.Or(why, "the other nodes have all records")
	case has: // it has waited in vain for the cluster of another archive
		return "", whileLocked(p, c.DataDir, func() error { return membership.UndoSkip(p.FS, c.DataDir) })
	case why == "":
		return "", nil
	default:
		err = prepareJoin(p, &c, archive.Location)
	}
	return why + ", so it will join its peers. If they have lost their data too, restore all with another, " +
		"empty archive", err
}

// whyToJoin returns why a node must get its data from its peers, or "" if it needs the restore.
func whyToJoin(ctx context.Context, archive *store.Opened, node int32) (string, error) {
	if ran, err := lease.MayHaveRun(ctx, archive, node); err != nil {
		return "", err
	} else if ran {
		return fmt.Sprintf("node %d has run with %s, or may have", node, archive.Location), nil
	}
	origin, err := lease.ReadOrigin(ctx, archive)
	if origin != nil && len(origin.Nodes) > 0 && !slices.Contains(origin.Nodes, node) {
		return fmt.Sprintf("node %d was added after the restore of %s", node, archive.Location), nil
	}
	return "", err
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
	err = prepareJoin(p, &c, archive.Location)
	return err == nil, err
}

func prepareJoin(p platform.Platform, c *config.Config, archive string) error {
	return whileLocked(p, c.DataDir, func() error {
		return membership.JoinInstead(p.FS, c.DataDir, raft.NodeID(c.NodeID), archive)
	})
}

func whileLocked(p platform.Platform, dir string, change func() error) error {
	if err := p.FS.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := p.FS.Lock(filepath.Join(dir, "lock"))
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	return errors.Join(change(), lock.Close())
}
