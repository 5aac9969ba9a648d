// Package archiver runs the archive of one node: it makes sure that the store is this cluster's,
// and then runs the tier, the backup and the restores of topics. All methods of a nil Archiver do
// nothing, so a node without an archive has none of this.
package archiver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/cache"
	"balsa/internal/archive/health"
	"balsa/internal/archive/replica"
	"balsa/internal/archive/store"
	"balsa/internal/archive/tier"
	"balsa/internal/platform"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/config"
	"balsa/server/internal/restore"
)

// dirName is the directory in the data directory that has everything of the archive. It may be
// deleted while the node is stopped.
const dirName = "archive"

// Config configures an Archiver. All fields are required.
type Config struct {
	Settings *config.Config
	Platform platform.Platform
	Machine  *cluster.Machine
	Resolver *cluster.Resolver
	Logger   *slog.Logger
}

// Cluster is the running node, for Run. All fields are required.
type Cluster struct {
	Host     *raft.Host
	Metadata *raft.Group
	Leaders  func() []replica.Leader
	// Registered waits until the node has the cluster's present metadata.
	Registered func(context.Context) error
	// RaiseFeature switches cluster.FeatureArchive on.
	RaiseFeature func(context.Context) error
}

// Archiver is safe for concurrent use.
type Archiver struct {
	Config
	store   *store.Opened
	health  *health.Board
	cache   *cache.Cache
	topics  *restore.Topics
	pace    *timers.Pacer
	started chan error // gets the verdict on the settings, once
	opened  time.Time
	running atomic.Pointer[workers]
}

// workers are the parts that write to the store.
type workers struct {
	Cluster
	tier   *tier.Tier
	backup *backup.Writer // nil without the setting backup
}

// OpenStore returns the store at a location, with the endpoint and the key of the settings. It
// makes no request.
func OpenStore(p platform.Platform, location string, a *config.Archive) (*store.Opened, error) {
	if p.Archive != nil {
		s, err := store.Wrap(p.Archive(location), a.ArchiveKeyFile)
		if err == nil {
			s.Location = location
		}
		return s, err
	}
	return store.Open(store.Config{
		Location: location, Endpoint: a.ArchiveEndpoint, Region: a.ArchiveRegion, PathStyle: a.ArchivePathStyle, KeyFile: a.ArchiveKeyFile,
	})
}

// Open returns nil if the settings name no archive. It makes no request. The caller holds the lock
// of the data directory.
func Open(c Config) (*Archiver, error) {
	s := c.Settings
	if s.ArchiveLocation == "" {
		return nil, nil
	}
	opened, err := OpenStore(c.Platform, s.ArchiveLocation, &s.Archive)
	if err != nil {
		return nil, fmt.Errorf("archive: %w", err)
	}
	a := &Archiver{Config: c, store: opened, health: health.NewBoard(c.Logger), pace: timers.NewPacer(0), started: make(chan error, 1), opened: time.Now()}
	dir := filepath.Join(s.DataDir, dirName)
	a.topics, err = restore.NewTopics(restore.TopicsConfig{
		Node: raft.NodeID(s.NodeID), FS: c.Platform.FS, Dir: filepath.Join(dir, "restore"), Archive: opened,
		Resolver: c.Resolver, Image: c.Machine.Image, Health: a.health, Logger: c.Logger,
	})
	if err != nil {
		return nil, err
	}
	a.cache, err = cache.New(cache.Config{Store: opened, FS: c.Platform.FS, Dir: filepath.Join(dir, "cache"), Bytes: s.ArchiveCacheBytes, Health: a.health})
	if err != nil {
		return nil, err
	}
	return a, nil
}

// Cache returns the reader of archived segments.
func (a *Archiver) Cache() *cache.Cache {
	if a == nil {
		return nil
	}
	return a.cache
}

// RestoreTopic implements partition.ManagerConfig.Restore.
func (a *Archiver) RestoreTopic(t *cluster.Topic, partition int32, dir string) error {
	if a == nil {
		return errors.New("the topic is to be restored from the backup, and this node has no setting archive")
	}
	return a.topics.Take(t, partition, dir)
}

// Close ends all reads.
func (a *Archiver) Close() error {
	if a == nil {
		return nil
	}
	return a.cache.Close()
}

// Run works until ctx ends. It writes to the store only while that has this cluster's claim.
func (a *Archiver) Run(ctx context.Context, c Cluster) {
	if a == nil || c.Registered(ctx) != nil {
		return
	}
	for {
		claimed, ok := a.awaitClaim(ctx, c)
		if !ok {
			return
		}
		w := a.newWorkers(c, uint64(claimed.Archive))
		a.running.Store(w)
		working, stop := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() { w.tier.Run(working) })
		wg.Go(func() { a.topics.Run(working) })
		wg.Go(func() { a.clean(working, w) })
		if w.backup != nil {
			wg.Go(func() { w.backup.Run(working) })
		}
		a.watchClaim(ctx, claimed)
		stop()
		wg.Wait()
		if ctx.Err() != nil {
			w.finish(ctx)
			return
		}
	}
}

func (a *Archiver) newWorkers(c Cluster, archive uint64) *workers {
	w := &workers{Cluster: c}
	tiering := tier.Config{Store: a.store, Leaders: c.Leaders, Pace: a.pace, Health: a.health, Logger: a.Logger, Backup: a.Settings.Backup, Keep: a.keep}
	if retention := backup.Retention(a.Settings.BackupRetention); a.Settings.Backup {
		w.backup = backup.NewWriter(backup.Config{
			Store: a.store, Archive: archive, Node: raft.NodeID(a.Settings.NodeID), Retention: retention,
			Leaders: c.Leaders, PlanCut: c.Host.PlanCut, Health: a.health,
			Metadata: func(ctx context.Context, confirm bool) *cluster.Image { return a.ledMetadata(ctx, c, confirm) },
		})
	}
	w.tier = tier.New(tiering)
	return w
}

// keep implements tier.Config.Keep. The longer one of this node's retention and the backup's
// counts.
func (a *Archiver) keep(ctx context.Context) (time.Duration, error) {
	retention, err := backup.ReadRetention(ctx, a.store)
	if a.Settings.Backup {
		retention = max(retention, backup.Retention(a.Settings.BackupRetention))
	}
	return retention.Keep(), err
}

// lastRoundPatience bounds the time that a stopping node spends on the backup.
const lastRoundPatience = 5 * time.Second

func (w *workers) finish(ctx context.Context) {
	if w.backup != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastRoundPatience)
		defer cancel()
		w.backup.Finish(ctx)
	}
}

// ledMetadata returns the metadata if this node leads its group, and else nil. With confirm it
// first makes sure that there is no later leader.
func (a *Archiver) ledMetadata(ctx context.Context, c Cluster, confirm bool) *cluster.Image {
	l := c.Metadata.Leadership()
	if l.Leader != c.Metadata.Host() || !l.Ready {
		return nil
	}
	if confirm && c.Metadata.ConfirmLeadership(ctx, l.Epoch) != nil {
		return nil
	}
	return a.Machine.Image()
}
