package server

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"balsa/protocol/client/rabbitmq"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
)

// leaderWait is how long a starting broker waits for its partitions to have leaders before it
// serves clients. A new cluster elects them within this time; a cluster without a majority never
// does.
const leaderWait = 5 * time.Second

// ErrClusterStops is the cause with which the context of Run ends if all brokers of the cluster
// stop. Then Run hands no leaderships over, because the others could not take them.
var ErrClusterStops = errors.New("all brokers of the cluster stop")

// stages tell how far Run has come.
type stages struct {
	initial    Initial       // set before Run
	mistake    error         // in initial; set before hasInitial is closed
	opened     func()        // tells the other nodes that the replicas are open, see raft.Host.Opening
	joined     chan struct{} // closed when the broker is registered, and has opened its replicas
	hasAdmin   chan struct{} // closed when createAdmin has ended
	hasInitial chan struct{} // closed when createInitial has ended
	ready      chan struct{} // closed when the broker serves clients
	unfit      chan error    // see joinsWith
	refusing   atomic.Bool   // see refuseWhileStarting

	definitions      *rabbitmq.Plan // nil without config.AMQPDefinitions
	triedDefinitions chan struct{}  // closed when the first attempt to load them has ended
}

// Run serves clients until ctx ends. Then it hands leaderships over, answers the requests that it
// has received, and closes the logs. It returns nil after a clean stop. It releases all resources
// in any case.
//
// It returns raft.ErrForgot if the operator has given up a data directory that the cluster refuses. Then run
// a new Server with the same settings: it joins the cluster again. Do the same after ErrSettingsChanged.
func (s *Server) Run(ctx context.Context) error {
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	s.startBackground(background, &wg)
	// The admin port opens before the clients' ports, so that probes see the start.
	s.frontEnds.admin.Serve(func(err error) { s.logger.Error("the admin port takes no more connections", "err", err) })
	if !s.identity.Founding() { // a founder campaigns when all its peers have answered
		s.metadata.CampaignIfLeaderless()
	}

	serving, refuse := context.WithCancel(ctx)
	defer refuse()
	asked := make(chan struct{})
	var foreign error // read after wg.Wait, like givenUp
	var givenUp *raft.Directory
	wg.Go(func() {
		if foreign = s.members.WatchCluster(background, asked); foreign != nil {
			refuse()
		}
	})
	wg.Go(func() {
		givenUp = s.members.WatchDirectory(background, s.disconnectClients)
		refuse()
	})
	var halted error
	wg.Go(func() {
		halted = s.watchMetadata(background)
		refuse()
	})
	var changed error
	wg.Go(func() {
		select {
		case changed = <-s.stage.unfit:
		case <-s.stage.ready:
			changed = s.protections.Watch(background, s.machine.Watch)
		case <-background.Done():
		}
		refuse()
	})
	err := s.serve(serving, background, asked)

	s.logger.Info("stopping")
	s.nodes.SetStage(nodes.Stopping)
	grace, cancel := context.WithTimeout(background, s.config.ShutdownGrace)
	defer cancel()
	var answering sync.WaitGroup
	answering.Go(func() {
		if err := s.frontEnds.sqs.Shutdown(grace); err != nil {
			s.logger.Warn("closed connections of SQS clients without an answer", "err", err)
		}
	})
	answering.Go(func() {
		if err := s.frontEnds.registryPort.Shutdown(grace); err != nil {
			s.logger.Warn("closed connections of the schema registry without an answer", "err", err)
		}
	})
	s.host.Drain()
	s.stopAMQP(grace)
	s.archive.PrepareStop(grace)
	if !errors.Is(context.Cause(ctx), ErrClusterStops) && s.host.Refusal() == nil {
		s.leaders.HandOver(grace)
	}
	if drainErr := s.frontEnds.kafka.Shutdown(grace); drainErr != nil {
		s.logger.Warn("closed connections of clients without an answer", "err", drainErr)
	}
	answering.Wait()
	s.stopMonitoring(grace)
	stop()
	wg.Wait()
	err = errors.Join(err, halted, changed, foreign, s.members.PrepareRejoin(givenUp), s.Close())
	s.logger.Info("stopped")
	return err
}

// startBackground starts the work that goes on until background ends.
func (s *Server) startBackground(background context.Context, wg *sync.WaitGroup) {
	wg.Go(func() { s.followMetadata(background) })
	wg.Go(func() { s.runController(background) })
	wg.Go(func() { s.manager.Run(background) })
	wg.Go(func() { s.manager.RunCleaner(background) })
	wg.Go(func() { s.leaders.Run(background, s.stage.ready) })
	wg.Go(func() { s.reporter.Run(background) })
	wg.Go(func() { s.clockGap.Run(background) })
	wg.Go(func() { s.stage.whenReady(background, s.contact.Run) })
	wg.Go(func() { s.members.Run(background) })
	wg.Go(func() { s.remote.Queues.Run(background) })
	wg.Go(func() { s.storage.disk.Run(background) })
	wg.Go(func() { s.storage.health.Run(background) })
	if s.storage.trash != nil {
		wg.Go(func() { s.storage.trash.Run(background) })
	}
	wg.Go(func() { s.status.Run(background) })
	wg.Go(func() { s.runArchive(background) })
	wg.Go(func() { s.guard.run(background) })
	wg.Go(func() { s.security.Run(background) })
	wg.Go(func() { s.tracer.Run(background, s.Version) })
	wg.Go(func() { s.createAdmin(background) })
	wg.Go(func() { s.createInitial(background) })
	wg.Go(func() { s.warnOfPlainSchedules(background) })
	wg.Go(func() { s.status.WarnOfUnsyncedTopics(background, s.stage.joined) })
	wg.Go(func() { s.loadDefinitions(background) })
	wg.Go(func() { s.stage.whenReady(background, s.scheduler.Run) }) // a starting node replays old metadata
	wg.Go(func() { s.stage.whenReady(background, s.lastHour.Run) })
	wg.Go(func() { s.stage.whenReady(background, s.frontEnds.registry.Run) })
	wg.Go(func() { s.frontEnds.push.Run(background) })
	wg.Go(func() { s.frontEnds.amqp.Run(background) })
}

// stopMonitoring closes the admin port and the management API.
func (s *Server) stopMonitoring(grace context.Context) {
	if err := s.frontEnds.admin.Shutdown(grace); err != nil {
		s.logger.Warn("closed connections of the admin port without an answer", "err", err)
	}
	if err := s.frontEnds.management.Shutdown(grace); err != nil {
		s.logger.Warn("closed connections of the management API without an answer", "err", err)
	}
}

// serve starts the replicas and answers clients until ctx ends. WatchCluster closes asked.
func (s *Server) serve(ctx, background context.Context, asked <-chan struct{}) error {
	starting, cancel := context.WithCancel(background)
	defer context.AfterFunc(ctx, cancel)()
	defer cancel()
	stopRefusing := s.refuseWhileStarting(starting)
	defer stopRefusing()
	if err := s.controller.WaitRegistered(starting); err != nil {
		return nil //nolint:nilerr // stopped before the cluster had a leader
	}
	if !s.members.AwaitOwnCluster(starting, asked) {
		return nil
	}
	await(starting, s.controller.Upgraded()) // so that no client sees the old levels
	if err := s.followSettings(); err != nil {
		return err
	}
	if err := s.keepMore(starting); err != nil || starting.Err() != nil {
		return err
	}
	// The image is current, because it contains this start's registration. The replicas may lag
	// behind.
	image := s.machine.Image()
	s.manager.Sync(image)
	s.manager.CaughtUp()
	s.stage.opened()
	if err := s.manager.RemoveOrphans(image); err != nil {
		s.logger.Warn("cannot remove deleted replicas", "err", err)
	}
	if err := s.manager.ForgetDeleted(image); err != nil {
		s.logger.Warn("cannot remove the Raft state of deleted replicas", "err", err)
	}
	if err := s.members.FinishJoining(); err != nil {
		return err
	}
	close(s.stage.joined)
	s.reporter.Look()
	s.reporter.Exchange(starting) // or replicas that have to join would count as in sync
	s.leaders.Learn(starting, leaderWait)
	if err := s.archive.AwaitStart(starting, leaderWait); err != nil {
		return err
	}
	await(starting, s.stage.hasAdmin)   // so that the first commands of the user succeed
	await(starting, s.stage.hasInitial) // it may time out: a topic may need brokers that join later
	if err := s.initialMistake(); err != nil {
		return err
	}
	s.awaitDefinitions(starting)
	stopRefusing()
	s.serveClients()
	s.nodes.SetStage(nodes.Serving)
	close(s.stage.ready)
	s.logger.Info("serving", "addr", s.Addr(), "node", s.node, "brokers", len(s.Image().Brokers))
	select {
	case <-ctx.Done():
		return nil
	case err := <-s.frontEnds.failed:
		return err
	}
}

// await waits until done is closed, for at most leaderWait.
func await(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(leaderWait):
	case <-ctx.Done():
	}
}

// whenReady calls run once the broker serves clients, unless ctx ends first.
func (s *stages) whenReady(ctx context.Context, run func(context.Context)) {
	select {
	case <-s.ready:
		run(ctx)
	case <-ctx.Done():
	}
}

func (s *stages) isReady() bool { return isClosed(s.ready) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// followMetadata applies each new version of the metadata to this node's replicas.
func (s *Server) followMetadata(ctx context.Context) {
	before := metadata.NewImage()
	for {
		image, changed := s.machine.Watch()
		for _, b := range image.Brokers {
			s.host.Connect(b.ID)
		}
		if rate, err := strconv.ParseInt(
			s.resolver.BrokerValue(image, metadata.ConfigThrottledRate), 10, 64,
		); err == nil {
			s.host.ThrottleLearners(rate)
		}
		s.manager.Sync(image)
		s.leaders.Forget(metadata.ChangedTopics(before, image))
		before = image
		s.coordinator.TopicsDeleted()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}
