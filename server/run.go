package server

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/cluster"
)

// leaderWait is how long a starting broker waits for its partitions to have leaders before it
// serves clients. A new cluster elects them within this time; a cluster without a majority never
// does.
const leaderWait = 5 * time.Second

// ErrClusterStops is the cause with which the context of Run ends if all brokers of the cluster stop.
// Then Run hands no leaderships over, because the others could not take them.
var ErrClusterStops = errors.New("all brokers of the cluster stop")

// Run serves clients until ctx ends. Then it hands leaderships over, answers the requests that it
// has received, and closes the logs. It returns nil after a clean stop. It releases all resources
// in any case.
func (s *Server) Run(ctx context.Context) error {
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	wg.Go(func() { s.followMetadata(background) })
	wg.Go(func() { s.controller.Run(background) })
	wg.Go(func() { s.manager.Run(background) })
	wg.Go(func() { s.manager.RunCleaner(background) })
	wg.Go(func() { s.leaders.announce(background, s.brokers, s.peers) })
	wg.Go(func() { s.balancer.run(background) })
	wg.Go(func() { s.disk.run(background) })
	wg.Go(func() { s.markSyncs(background) })
	wg.Go(func() { s.outages.run(background, s.brokers, s.peers) })
	wg.Go(func() { s.laggards.run(background, s.ready, s.brokers, s.peers) })
	wg.Go(func() { s.reassigner.run(background) })
	wg.Go(func() { s.members.run(background) })
	wg.Go(func() { s.queues.run(background) })
	wg.Go(func() { s.keepOwners(background) })
	wg.Go(func() { s.security.run(background) })
	wg.Go(func() { s.tracer.Run(background, s.Version) })
	wg.Go(func() { s.createAdmin(background) })
	wg.Go(func() { s.createInitial(background) })
	for _, l := range s.listeners {
		wg.Go(func() { s.names.checkAdvertised(background, l.Advertise) })
	}
	wg.Go(func() { s.joins.run(background, func() bool { return s.isReady() && !s.metadata.Joining() }) })
	s.admin.Serve(func(err error) { s.logger.Error("the admin port takes no more connections", "err", err) }) // before clients, so that probes see the start
	s.metadata.CampaignIfLeaderless()

	serving, refuse := context.WithCancel(ctx)
	defer refuse()
	asked := make(chan struct{})
	var foreign error // read after wg.Wait
	wg.Go(func() {
		if foreign = s.watchCluster(background, asked); foreign != nil {
			refuse()
		}
	})
	err := s.serve(serving, background, asked)

	s.logger.Info("stopping")
	s.stopping.Store(true)
	grace, cancel := context.WithTimeout(background, s.config.ShutdownGrace)
	defer cancel()
	var answering sync.WaitGroup
	answering.Go(func() {
		if err := s.sqs.Shutdown(grace); err != nil {
			s.logger.Warn("closed connections of SQS clients without an answer", "err", err)
		}
	})
	s.host.Drain()
	if !errors.Is(context.Cause(ctx), ErrClusterStops) {
		s.balancer.handOver(grace)
		s.handOverController(grace)
	}
	if drainErr := s.listener.Shutdown(grace); drainErr != nil {
		s.logger.Warn("closed connections of clients without an answer", "err", drainErr)
	}
	answering.Wait()
	if err := s.admin.Shutdown(grace); err != nil {
		s.logger.Warn("closed connections of the admin port without an answer", "err", err)
	}
	stop()
	wg.Wait()
	err = errors.Join(err, foreign, s.Close())
	s.logger.Info("stopped")
	return err
}

// handOverController makes another node the controller, if this node is it. Without that, clients would
// be told for a moment that there is none.
func (s *Server) handOverController(ctx context.Context) {
	if s.Controller() != s.node {
		return
	}
	for _, node := range s.brokers() {
		if node != s.node && s.host.Accepts(node) && s.metadata.TransferLeadership(ctx, node) == nil {
			return
		}
	}
}

// serve starts the replicas and answers clients until ctx ends. watchCluster closes asked.
func (s *Server) serve(ctx, background context.Context, asked <-chan struct{}) error {
	starting, cancel := context.WithCancel(background)
	defer context.AfterFunc(ctx, cancel)()
	defer cancel()
	if err := s.controller.WaitRegistered(starting); err != nil {
		return nil //nolint:nilerr // stopped before the cluster had a leader
	}
	if !s.awaitOwnCluster(starting, asked) {
		return nil
	}
	// The image is current, because it contains this start's registration. The replicas may lag
	// behind.
	image := s.machine.Image()
	s.manager.Sync(image)
	if err := s.manager.RemoveOrphans(image); err != nil {
		s.logger.Warn("cannot remove deleted replicas", "err", err)
	}
	if err := s.manager.ForgetDeleted(image); err != nil {
		s.logger.Warn("cannot remove the Raft state of deleted replicas", "err", err)
	}
	if err := s.finishJoining(); err != nil {
		return err
	}
	s.outages.update(starting, s.brokers, s.peers) // before clients take replicas that have to join for ones in sync
	s.leaders.ask(starting, s.brokers(), s.peers)
	s.awaitLeaders(starting)
	s.laggards.update(starting, s.brokers(), s.peers)
	s.awaitAdmin(starting)
	s.awaitInitial(starting)
	s.warnUnguarded()
	failed := s.serveClients()
	close(s.ready)
	s.logger.Info("serving", "addr", s.Addr(), "node", s.node, "brokers", len(s.Image().Brokers))
	select {
	case <-ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}

// finishJoining ends a join. All replicas that were assigned to this node before have been marked
// to join their groups. From now on the data directory belongs to this cluster.
func (s *Server) finishJoining() error {
	joined := identity{Version: identityVersion, NodeID: s.node, ClusterID: s.clusterID()}
	if err := s.manager.EndRejoining(); err != nil || joined == s.identity {
		return err
	}
	return writeIdentity(vfs.OS{}, s.config.DataDir, joined)
}

// clusterID returns the id of the cluster to which this node's data belongs, or an empty string if
// it is not known yet.
//
// The id in the metadata alone is not enough. After a start the node applies most of its metadata
// only when a leader has told it which entries are committed. Without the stored id it might accept
// the leader of another cluster.
func (s *Server) clusterID() string { return cmp.Or(s.identity.ClusterID, s.machine.Image().ClusterID) }

func (s *Server) isReady() bool {
	select {
	case <-s.ready:
		return true
	default:
		return false
	}
}

// followMetadata applies each new version of the metadata to this node's replicas.
func (s *Server) followMetadata(ctx context.Context) {
	before := cluster.NewImage()
	for {
		image, changed := s.machine.Watch()
		for _, b := range image.Brokers {
			s.host.Connect(b.ID)
		}
		if rate, err := strconv.ParseInt(s.resolver.BrokerValue(image, cluster.ConfigThrottledRate), 10, 64); err == nil {
			s.host.ThrottleLearners(rate)
		}
		s.manager.Sync(image)
		s.leaders.forget(cluster.ChangedTopics(before, image))
		before = image
		s.coordinator.TopicsDeleted()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// leadershipChanged tells the rest of the node that a local replica has another leader.
func (s *Server) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	s.leaders.changed(id, l)
	if l.Leader == s.node && !l.Ready { // ready comes later, in the same epoch
		s.elected.Add(1)
	}
	s.reassigner.leadershipChanged(id, l)
}

// awaitLeaders waits until this node knows a leader for each of its partitions, for at most
// leaderWait.
func (s *Server) awaitLeaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for !s.allLed() {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (s *Server) allLed() bool {
	if s.Image().Topics[cluster.CoordinatorTopic] == nil {
		return false // the cluster is still being created
	}
	if s.metadata.Joining() {
		return false // this node has no vote on the metadata yet
	}
	for id := range s.manager.Assigned() {
		if l := s.leaders.get(id); l.Leader == raft.NoNode || (l.Leader == s.node && !l.Ready) {
			return false
		}
	}
	return true
}

// brokers returns the ids of all registered brokers.
func (s *Server) brokers() []raft.NodeID {
	image := s.machine.Image()
	ids := make([]raft.NodeID, 0, len(image.Brokers))
	for id := range image.Brokers {
		ids = append(ids, id)
	}
	return ids
}
