package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/log"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/server/control/controller"
	"balsa/server/control/leadership"
	"balsa/server/control/membership"
	"balsa/server/control/remote"
	"balsa/server/coordinator"
	"balsa/server/monitor/status"
	"balsa/server/node/health"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition"
	"balsa/server/platform/resources"
	"balsa/server/stats/history"
	"balsa/server/stats/queuestate"
)

// open creates the parts of the broker. Each step needs only the steps before it, apart from the calls in
// later.go. Other brokers can connect from openHost on, but get raft.ErrNoService until all steps have run.
func (s *Server) open() error {
	for _, step := range []func() error{
		// What the node holds.
		s.openDataDir, s.openArchive, s.markFirstStart, s.openListeners, s.openHost, s.openJournal,
		// The cluster.
		s.openMetadata, s.openPeers, s.openController,
		// Partitions, groups and transactions, and the work that follows them.
		s.openCoordinator, s.openGuard, s.openReplicas, s.openBackground,
		// Clients.
		s.openKafka, s.openSQS, s.openAMQP, s.openRegistry,
		// Observers.
		s.openStatus, s.openManagement, s.openAdmin,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	s.transport.Offer()
	return nil
}

// openDataDir locks the data directory, and checks that it is this node's. It creates nothing in an empty
// directory that may stand for a missing volume.
func (s *Server) openDataDir() error {
	fs := s.platform.FS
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
	if err := s.liftDirectories(); err != nil {
		return err
	}
	s.storage.disk = resources.NewDisk(dir, s.platform.DiskUsage, s.logger.With("node", s.config.NodeID))
	s.storage.budget = throttle.NewDisk(s.storage.disk.RunsFull)
	s.storage.fs = fs
	if _, ok := fs.(vfs.OS); ok {
		s.storage.trash = resources.OpenTrash(dir, s.storage.budget, s.logger)
		s.storage.fs = s.storage.trash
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

// liftDirectories prepares the directories that the node renames when it deletes them.
func (s *Server) liftDirectories() error {
	layered := s.platform.Layered
	if layered == nil {
		return nil
	}
	data, logs := s.config.DataDir, filepath.Join(s.config.DataDir, partition.LogsDir)
	liftJournal, liftLogs := layered(data), layered(logs)
	return errors.Join(
		resources.Lift(s.platform.FS, data, func(name string) bool { return liftJournal && name == journal.Dir }),
		resources.Lift(s.platform.FS, logs, func(string) bool { return liftLogs }))
}

// syncConcurrency bounds the fsyncs under way. It is high enough for the file system to merge their
// journal commits, and low enough to avoid hundreds of threads.
var syncConcurrency = max(32, 8*runtime.NumCPU())

// reach returns what the parts of package remote need to find the leader of a partition.
func (s *Server) reach() remote.Config {
	return remote.Config{
		Peers:   s.peers,
		Image:   s.machine.Image,
		Leader:  s.leaderTable.Leader,
		Alive:   s.nodes.Reaches,
		Control: asNode(s.control.Do),
		Logger:  s.logger,
	}
}

// openReplicas creates the manager of this node's partitions and coordinator shards.
func (s *Server) openReplicas() (err error) {
	reach := s.reach()
	s.storage.logs = health.Watch(s.storage.fs)
	s.storage.syncer = raft.NewSyncer(syncConcurrency)
	s.manager, err = partition.NewManager(partition.ManagerConfig{
		Node:      s.node,
		Dir:       s.config.DataDir,
		FS:        s.storage.logs,
		OpenFiles: log.NewOpenFiles(s.frontEnds.descriptors.Segments),
		Syncer:    s.storage.syncer,
		Journal:   s.storage.journal,
		Budget:    s.storage.budget,
		Host:      s.host,
		Peers:     s.peers,
		Resolver:  s.resolver,
		Shards:    s.coordinator,
		DeadLetters: &remote.DeadLetters{
			Config: reach, Recent: s.contact.Recent, Allows: s.guard.allows, Resolver: s.resolver,
		},
		RetentionCheck:    s.config.RetentionCheck,
		Rejoining:         s.identity.Joining(),
		QueueSegmentBytes: s.storage.disk.QueueSegment(),
		OnLeadership:      s.leadershipChanged,
		Leader:            reach.Leader,
		Verdict:           s.guard.verdict,
		Latest:            s.machine.Image,
		Stale:             s.mayNotDelete,
		Bounds:            s.bounds,
		Archive:           s.archive.Reader(),
		Restore:           s.archive.RestoreTopic,
		Now:               time.Now,
		ClockAgreed:       s.nodes.ClockAgreed,
		MayDelete:         s.mayDeleteByAge,
		CorrectTime:       s.nodes.CorrectTime,
		Logger:            s.logger,
	})
	if err != nil {
		return err
	}
	s.host.SetRepairer(s.manager)
	s.remote = remote.Serve(reach, s.manager, s.coordinator)
	s.queueStates = queuestate.New(queuestate.Config{
		Peers: s.peers, Resolver: s.resolver, Partitions: s.manager, Leader: reach.Leader, Alive: reach.Alive,
	})
	return nil
}

// mayNotDelete reports whether the configs in this node's metadata may keep less than the cluster's, or than
// those that the node is about to set.
func (s *Server) mayNotDelete() bool { return !isClosed(s.stage.joined) || s.contact.Stale() }

func (s *Server) openJournal() (err error) {
	if len(s.host.OlderFolders()) > 0 {
		return nil // the node appends nothing, and the latest logs need the journal when they are back
	}
	limit := memory.Limit()
	s.storage.journal, err = journal.Open(journal.Config{
		FS:   s.storage.fs,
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

func (s *Server) openCoordinator() (err error) {
	reach := s.reach()
	s.markers = remote.NewMarkers(reach)
	s.producerIDs = controller.NewProducerIDs(s.node, asNode(s.control.Do))
	s.coordinator, err = coordinator.New(coordinator.Config{
		Node:          s.node,
		Group:         groupConfig(s.config.Groups, s.config.Log),
		Txn:           transactionConfig(s.config.Transactions),
		Image:         s.machine.Image,
		Resolver:      s.resolver,
		ProducerIDs:   s.producerIDs,
		Complete:      s.markers.Complete,
		Shares:        &remote.ShareStates{Config: reach},
		CreateTopics:  asNode(s.control.Do),
		Keeps:         s.keepsRecords,
		Bounds:        s.bounds,
		ClockAgreed:   s.nodes.ClockAgreed,
		MayDelete:     s.mayDeleteByAge,
		CorrectTime:   s.nodes.CorrectTime,
		CommitTimeout: coordinator.DefaultCommitTimeout,
		Logger:        s.logger,
	})
	return err
}

// openBackground creates the parts that follow the leaders, the members and the disk, and those that work
// without a client.
func (s *Server) openBackground() error {
	s.leaders = leadership.New(leadership.Config{
		Table:    s.leaderTable,
		Nodes:    s.nodes,
		Host:     s.host,
		Peers:    s.peers,
		Machine:  s.machine,
		Metadata: s.metadata,
		Replicas: s.manager,
		Logger:   s.logger,
	})
	s.members = membership.New(membership.Config{
		Node:      s.identity,
		Host:      s.host,
		Peers:     s.peers,
		Metadata:  s.metadata,
		Replicas:  s.manager,
		Nodes:     s.nodes,
		Watch:     s.machine.Watch,
		Control:   asNode(s.controller.Do),
		Serving:   s.stage.isReady,
		JoinsWith: s.joinsWith,
	})
	s.reporter = nodes.NewReporter(nodes.Config{
		Table: s.nodes, Peers: s.peers, Replicas: s.leaders.OwnReplicas, LeadsAny: s.leaders.LeadsAny,
		Now: time.Now, Logger: s.logger,
	})
	s.storage.health, s.scheduler = s.newMonitor(), s.newScheduler()
	s.lastHour = history.New(history.Config{
		Peers: s.peers, Image: s.machine.Image, Controller: s.leaders.Controller, Alive: s.nodes.Reaches,
		Bounds: s.bounds, Trusted: s.trustsPeers(), Commits: s.coordinator.EachCommit, Sessions: s.workers,
		Partitions: func() []history.Partition { return status.LedPartitions(s.manager) },
	})
	s.openRecovery()
	return nil
}
