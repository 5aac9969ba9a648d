package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/histogram"
	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/log"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/clusterca"
	"balsa/server/controller"
	"balsa/server/coordinator"
	"balsa/server/internal/health"
	"balsa/server/internal/leadership"
	"balsa/server/internal/membership"
	"balsa/server/internal/queuestate"
	"balsa/server/internal/remote"
	"balsa/server/internal/resources"
	"balsa/server/partition"
	"balsa/server/peer"
)

// open creates the parts of the broker. Each step needs the steps before it. A part that must call
// a later one gets a method of Server, which it does not call before Run. Other brokers can call
// from openHost on. They get peer.ErrNoService until all steps have run.
func (s *Server) open() error {
	fs, leaders := s.platform.FS, leadership.NewTable(s.node)
	s.bounds = s.newBounds()
	if err := s.openDataDir(fs); err != nil {
		return err
	}
	if err := s.openArchive(); err != nil {
		return err
	}
	if err := s.markFirstStart(); err != nil {
		return err
	}
	if err := s.openListeners(); err != nil {
		return err
	}
	if err := s.openHost(); err != nil {
		return err
	}
	s.stage.opened = s.host.Opening()
	s.clocks = s.newClocks()
	if err := s.openReplicas(fs, leaders); err != nil {
		return err
	}
	if err := s.openMetadata(); err != nil {
		return err
	}
	s.storage.health = s.newMonitor()
	s.watchBrokers(leaders)
	s.openRecovery()
	s.lastHour = s.newHistory()
	if err := s.openKafka(); err != nil {
		return err
	}
	if err := s.openSQS(); err != nil {
		return err
	}
	if err := s.openAMQP(); err != nil {
		return err
	}
	if err := s.openManagement(); err != nil {
		return err
	}
	if err := s.openAdmin(); err != nil {
		return err
	}
	s.services.offer()
	return nil
}

// openDataDir locks the data directory, and checks that it is this node's. It creates nothing in an empty
// directory that may stand for a missing volume.
func (s *Server) openDataDir(fs vfs.FS) error {
	peerTLS, err := membership.PeerTLS(&s.config, s.logger)
	if err != nil {
		return err
	}
	if s.security != nil && peerTLS != nil {
		peerTLS.Protocols = map[string]func(context.Context, *tls.Conn){clusterca.Protocol: s.security.ServeJoin}
	}
	node := membership.NodeConfig{
		Settings: &s.config,
		FS:       fs,
		Dialer:   peer.Dialer{TLS: peerTLS, Connect: s.platform.Dial},
		Image:    s.machine.Image,
		Logger:   s.logger,
	}
	if node.Joins, err = membership.CheckEmpty(node); err != nil {
		return err
	}
	dir := s.config.DataDir
	if err := fs.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := fs.Lock(filepath.Join(dir, "lock"))
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	s.storage.lock = lock
	s.storage.disk = resources.NewDisk(dir, s.platform.DiskUsage, s.logger.With("node", s.config.NodeID))
	s.storage.budget = throttle.NewDisk(s.storage.disk.RunsFull)
	if _, ok := fs.(vfs.OS); ok {
		s.storage.trash = resources.OpenTrash(dir, s.storage.budget, s.logger)
	}
	if s.identity, err = membership.OpenNode(node); err != nil {
		return err
	}
	// Not earlier: an operator who moves the real folder back would put it inside this one.
	if err := fs.MkdirAll(filepath.Join(dir, membership.MetadataDir)); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	return nil
}

// syncConcurrency bounds the fsyncs under way. It is high enough for the file system to merge their
// journal commits, and low enough to avoid hundreds of threads.
var syncConcurrency = max(32, 8*runtime.NumCPU())

// openReplicas creates the hosts of this node's coordinator shards and partitions.
func (s *Server) openReplicas(fs vfs.FS, leaders *leadership.Table) error {
	reach := remote.Config{
		Peers:   s.peers,
		Image:   s.machine.Image,
		Leader:  leaders.Leader,
		Alive:   s.relay.Reaches,
		Control: s.control,
		Logger:  s.logger,
	}
	if err := s.openCoordinator(reach); err != nil {
		return err
	}
	if s.storage.trash != nil {
		fs = s.storage.trash
	}
	err := s.openJournal(fs)
	if err != nil {
		return err
	}
	s.storage.logs = health.Watch(fs)
	s.storage.syncer = raft.NewSyncer(syncConcurrency)
	s.storage.syncs = histogram.NewRecent(s.storage.syncer.Times(), s.storage.journal.SyncTimes())
	s.manager, err = partition.NewManager(partition.ManagerConfig{
		Node:      s.node,
		Dir:       s.config.DataDir,
		FS:        s.storage.logs,
		OpenFiles: log.NewOpenFiles(s.frontEnds.descriptors.Segments),
		Syncer:    s.storage.syncer,
		Journal:   s.storage.journal,
		Budget:    s.storage.budget,
		Host:      s.host,
		Call:      s.peers.CallEncoded,
		Resolver:  s.resolver,
		Shards:    s.coordinator,
		DeadLetters: &remote.DeadLetters{
			Config: reach, Recent: s.recentMetadata, Allows: s.guard.allows, Resolver: s.resolver,
		},
		RetentionCheck:    s.config.RetentionCheck,
		Rejoining:         s.identity.Joining(),
		QueueSegmentBytes: s.storage.disk.QueueSegment(),
		OnLeadership:      s.leadershipChanged,
		Leader:            leaders.Leader,
		Verdict:           s.guard.verdict,
		Latest:            s.machine.Image,
		Stale:             s.staleMetadata,
		Bounds:            s.bounds,
		Archive:           s.archive.Cache(),
		Restore:           s.archive.RestoreTopic,
		Now:               time.Now,
		ClockAgreed:       s.clockAgreed,
		CorrectTime:       s.clocks.Corrected,
		Logger:            s.logger,
	})
	if err != nil {
		return err
	}
	s.host.SetRepairer(s.manager)
	s.peers.HandleEncoded(partition.CleanedService, s.manager.ServeCleaned)
	s.remote = remote.Serve(reach, s.manager, s.coordinator)
	s.queueStates = queuestate.New(queuestate.Config{
		Peers: s.peers, Resolver: s.resolver, Partitions: s.manager, Leader: reach.Leader, Alive: reach.Alive,
		Leaders05: queuestate.Leaders05{Shares: s.remote.ShareStates, Extents: s.remote.Extents.All},
	})
	return nil
}

func (s *Server) openJournal(fs vfs.FS) (err error) {
	limit := memory.Limit()
	s.storage.journal, err = journal.Open(journal.Config{
		FS:   fs,
		Root: s.config.DataDir,
		Logs: &journal.Logs{Needed: func(dir string) bool {
			id, ok := raft.ParseGroupID(filepath.Base(dir))
			return ok && s.host.NeedsLog(id)
		}},
		FileBytes: s.storage.disk.JournalFile(),
		Growth: &journal.Growth{MostFiles: func() int {
			return s.storage.disk.JournalFiles(limit, s.frontEnds.descriptors.Journal)
		}},
		Logger: s.logger,
	})
	return err
}

func (s *Server) openCoordinator(reach remote.Config) (err error) {
	s.markers = remote.NewMarkers(reach)
	s.producerIDs = controller.NewProducerIDs(s.node, s.control)
	s.coordinator, err = coordinator.New(coordinator.Config{
		Node:          s.node,
		Group:         groupConfig(s.config.Groups, s.config.Log),
		Txn:           transactionConfig(s.config.Transactions),
		Image:         s.machine.Image,
		Resolver:      s.resolver,
		ProducerIDs:   s.producerIDs,
		Complete:      s.markers.Complete,
		Shares:        &remote.ShareStates{Config: reach},
		CreateTopics:  s.control,
		Keeps:         s.guard.keeps,
		Bounds:        s.bounds,
		ClockAgreed:   s.clockAgreed,
		CorrectTime:   s.clocks.Corrected,
		CommitTimeout: coordinator.DefaultCommitTimeout,
		Logger:        s.logger,
	})
	return err
}

// watchBrokers creates the parts that follow the leaders and the members of the cluster.
func (s *Server) watchBrokers(leaders *leadership.Table) {
	s.leaders = leadership.New(leadership.Config{
		Table:      leaders,
		Host:       s.host,
		Peers:      s.peers,
		Relay:      s.relay,
		Machine:    s.machine,
		Metadata:   s.metadata,
		Controller: s.controller,
		Replicas:   s.manager,
		Health:     s.storage.health,
		Logger:     s.logger,
	})
	s.members = membership.New(membership.Config{
		Node:     s.identity,
		Host:     s.host,
		Peers:    s.peers,
		Metadata: s.metadata,
		Replicas: s.manager,
		Outages:  s.leaders.Outages,
		Watch:    s.machine.Watch,
		Control:  s.controller.Do,
		Serving:  s.isReady,
	})
}

// control sends a request of the broker itself to the controller.
func (s *Server) control(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return s.leaders.Control.Do(ctx, req)
}

// recentMetadata is leadership.Contact.Recent.
func (s *Server) recentMetadata(ctx context.Context) error { return s.leaders.Contact.Recent(ctx) }

// staleMetadata says whether the node may have missed changes of the metadata.
func (s *Server) staleMetadata() bool { return !s.isReady() || s.leaders.Contact.Stale() }

// leadershipChanged tells the rest of the node that a local replica has another leader.
func (s *Server) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	s.leaders.Changed(id, l)
	s.members.LeadershipChanged(id, l)
}
