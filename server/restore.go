package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"

	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/archiver"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/node/protection"
	"balsa/server/platform"
)

// Errors of RestoreOn.
var (
	// ErrHasData means that the data directory is not empty. A restore overwrites nothing.
	ErrHasData = membership.ErrHasData
	// ErrSameArchive means that the new cluster has the archive of the old one.
	ErrSameArchive = errors.New("a restored cluster needs an archive of its own, so that the backup stays as it is")
)

// RestoreOn writes the data directory of a node of a new cluster from a backup, for `balsa
// restore`. Each node in c.Peers needs the same request. It returns the plan that it has carried
// out, and the id of the new cluster. After an error a server refuses the directory, and RestoreOn
// may be called again.
//
// If q.At is backup.Latest and another node has restored with c's archive, RestoreOn sets q.At to
// that node's point, because the backup may have grown since.
func RestoreOn(ctx context.Context, p platform.Platform, c config.Config, q *backup.Request) (plan *backup.Plan, clusterID string, err error) {
	if err := c.Validate(); err != nil {
		return nil, "", err
	}
	if c.Join != "" && len(c.Peers) == 0 {
		return nil, "", errors.New("a node that joins a cluster gets its data from that cluster: restore the nodes in peers, and start this one empty")
	}
	at := archiver.RestoreSite{
		FS: p.FS, Source: q.Source, Partial: q.Partial, Progress: cmp.Or(q.Progress, new(atomic.Int64)),
	}
	if !q.IgnoreSpace {
		at.DiskUsage = p.DiskUsage
	}
	if err := checkArchivePlace(p, &c); err != nil {
		return nil, "", err
	}
	if c.ArchiveLocation != "" {
		if at.Archive, err = archiver.OpenStore(p, c.ArchiveLocation, &c.Archive); err != nil {
			return nil, "", fmt.Errorf("archive: %w", err)
		}
		if at.Archive.Location == q.Source.Location {
			return nil, "", ErrSameArchive
		}
	}
	if _, err := followOrigin(ctx, at, &c, q); err != nil {
		return nil, "", err
	}
	if plan, clusterID, err = restoreNode(ctx, p, at, &c, q); err != nil {
		// Nodes that begin together find no origin, and may take different points. One of them wins.
		if followed, _ := followOrigin(ctx, at, &c, q); followed && plan != nil && plan.Point != q.At {
			return restoreNode(ctx, p, at, &c, q)
		}
	}
	return plan, clusterID, err
}

// followOrigin gives a request for the latest state the point of the first node's restore.
func followOrigin(ctx context.Context, at archiver.RestoreSite, c *config.Config, q *backup.Request) (bool, error) {
	if q.At != backup.Latest || at.Archive == nil || len(c.Peers) < 2 {
		return false, nil
	}
	origin, err := lease.ReadOrigin(ctx, backup.RetryingOpened(at.Archive))
	if origin != nil {
		q.At, q.Exact = origin.Point, true
	}
	return origin != nil, err
}

func restoreNode(
	ctx context.Context, p platform.Platform, at archiver.RestoreSite, c *config.Config, q *backup.Request,
) (*backup.Plan, string, error) {
	plan, err := q.Plan(ctx)
	if err != nil {
		return nil, "", err
	}
	node, err := archiver.PlanNodeRestore(ctx, at, plan, c, q)
	if err != nil {
		return plan, "", err
	}
	if err = writeRestored(ctx, p, c, node); err == nil && q.Warn != nil {
		for _, warning := range node.Warnings() {
			q.Warn(warning)
		}
	}
	return plan, node.Image.ClusterID, err
}

func writeRestored(ctx context.Context, p platform.Platform, c *config.Config, node *archiver.NodeRestore) (err error) {
	if err := p.FS.MkdirAll(c.DataDir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := p.FS.Lock(filepath.Join(c.DataDir, "lock"))
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", c.DataDir, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := membership.BeginRestore(p.FS, c.DataDir); err != nil {
		return err
	}
	if err := node.WriteLogs(ctx); err != nil {
		return err
	}
	image := node.Image
	if err := raft.SeedMetadata(filepath.Join(c.DataDir, membership.MetadataDir), node.Nodes, log.Index(image.Version), image.Snapshot()); err != nil {
		return err
	}
	if err := protection.Restore(p.FS, c, image); err != nil {
		return err
	}
	return membership.FinishRestore(p.FS, c.DataDir, raft.NodeID(c.NodeID), image.ClusterID, node.SharesArchive())
}

// markFirstStart tells the archive that a restored data directory is about to run.
func (s *Server) markFirstStart() error {
	return s.identity.FirstStart(func(cluster, token string) error {
		return s.archive.MarkFirstStart(context.Background(), cluster, token)
	})
}
