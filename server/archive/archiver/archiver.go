// Package archiver runs the archive of one node: it makes sure that the store is this cluster's,
// takes the node's lease, and then runs the tier, the backup and the restores of topics. All methods
// of a nil Archiver do nothing, so a node without an archive has none of this.
//
// The files restore_*.go make logs from a backup: all logs of a node of a new cluster, or those of
// one topic for a running cluster. They only read the backup. The segments of tiered topics are
// copied to the archive of the cluster that gets them, so no object has two owners.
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

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/cache"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition/replica"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// dirName is the directory in the data directory that has everything of the archive. It may be
// deleted while the node is stopped.
const dirName = "archive"

// Config configures an Archiver. All fields are required.
type Config struct {
	Settings *config.Config
	Platform platform.Platform
	Budget   *throttle.Disk // for the cache; may be nil
	Machine  *metadata.Machine
	Resolver *metadata.Resolver
	// Replicas returns the replicas of the node. It is not called before Run or Status.
	Replicas func() replica.Source
	Logger   *slog.Logger
	// Joining says that the data directory is new, and its node joins a cluster.
	Joining bool
}

// Cluster is the running node, for Run. All fields are required.
type Cluster struct {
	Host     *raft.Host
	Metadata *raft.Group
	Peers    *peer.Peers
	Nodes    *nodes.Table
	// MayDelete allows the deletion of objects by their age. It may be nil.
	MayDelete timers.Agreement
	// Registered waits until the node has the cluster's present metadata.
	Registered func(context.Context) error
	// RaiseFeature switches metadata.FeatureArchive on.
	RaiseFeature func(context.Context) error
}

// Archiver is safe for concurrent use.
type Archiver struct {
	Config
	store     *store.Opened // for reading, and for the claim
	leased    *store.Opened // for all workers
	lease     *lease.Holder
	health    *health.Board
	cache     *cache.Cache
	topics    *topicRestorer
	deleted   *deletions
	journal   *backup.Journal
	pace      *timers.Pacer
	started   chan error    // gets the result of the check of the settings, once
	elected   chan struct{} // closed when the partitions have had time to elect leaders
	opened    time.Time
	running   atomic.Pointer[workers]   // nil without the lease
	acquiring atomic.Pointer[time.Time] // the start of the present attempt to take the lease
	proof     atomic.Pointer[proof]
	idle      atomic.Bool // all nodes were idle when they last answered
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
// of the data directory, and has not opened the metadata yet.
func Open(c Config) (*Archiver, error) {
	s := c.Settings
	if s.ArchiveLocation == "" {
		return nil, nil
	}
	opened, err := OpenStore(c.Platform, s.ArchiveLocation, &s.Archive)
	if err != nil {
		return nil, fmt.Errorf("archive: %w", err)
	}
	dir := filepath.Join(s.DataDir, dirName)
	a := &Archiver{
		Config: c, store: opened, health: health.NewBoard(c.Logger), pace: timers.NewPacer(0), opened: time.Now(),
		started: make(chan error, 1), elected: make(chan struct{}), deleted: newDeletions(c.Platform.FS, dir),
		journal: new(backup.Journal),
	}
	c.Machine.Observe(a.deleted)
	c.Machine.Observe(a.journal)
	if err := a.openLease(); err != nil {
		return nil, err
	}
	a.topics, err = newTopicRestorer(topicRestorerConfig{
		Node: raft.NodeID(s.NodeID), FS: c.Platform.FS, Dir: filepath.Join(dir, "restore"), Archive: a.leased,
		Resolver: c.Resolver, Image: c.Machine.Image, Health: a.health, Logger: c.Logger,
		DiskUsage: c.Platform.DiskUsage,
	})
	if err != nil {
		return nil, err
	}
	a.cache, err = cache.New(cache.Config{
		Store: opened, FS: c.Platform.FS, Dir: filepath.Join(dir, "cache"), Bytes: s.ArchiveCacheBytes,
		Health: a.health, Budget: c.Budget,
	})
	if err != nil {
		return nil, err
	}
	return a, nil
}

// Reader returns the reader of archived segments, or a nil interface if the node has no archive.
func (a *Archiver) Reader() replica.Archive {
	if a == nil {
		return nil
	}
	return a.cache
}

// Cache returns the cache of archived segments, or nil if the node has no archive.
func (a *Archiver) Cache() *cache.Cache {
	if a == nil {
		return nil
	}
	return a.cache
}

// RestoreTopic implements partition.ManagerConfig.Restore.
func (a *Archiver) RestoreTopic(t *metadata.Topic, partition int32, dir string) error {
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

// Run works until ctx ends. It writes to the store only while the node has its lease.
func (a *Archiver) Run(ctx context.Context, c Cluster) {
	if a == nil {
		return
	}
	peer.Handle(c.Peers, newsService, a.serveNews)
	if a.awaitCluster(ctx, c) != nil {
		return
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { a.watchCluster(ctx, c) })
	watching.Go(func() { a.followConfigs(ctx) })
	for {
		claimed, ok := a.awaitLease(ctx, c)
		if !ok {
			a.reportStop(lease.ErrNotHeld)
			return
		}
		w := a.newWorkers(c, claimed)
		a.running.Store(w)
		a.work(ctx, w)
		if ctx.Err() != nil {
			a.finish(ctx, w)
			return
		}
		a.running.Store(nil)
	}
}

// led returns the node's replicas without the exclusive queues.
func (a *Archiver) led() replica.Source {
	return a.Replicas().Without(func(l replica.Leader) bool {
		return backup.IsExclusive(a.Machine.Image(), l.ID.Topic)
	})
}

// ledMetadata returns the metadata if this node leads its group, and else nil. With confirm it
// first makes sure that there is no later leader.
func (a *Archiver) ledMetadata(ctx context.Context, c Cluster, confirm bool) *metadata.Image {
	l := c.Metadata.Leadership()
	if l.Leader != c.Metadata.Host() || !l.Ready {
		return nil
	}
	if confirm && c.Metadata.ConfirmLeadership(ctx, l.Epoch) != nil {
		return nil
	}
	return a.Machine.Image()
}
