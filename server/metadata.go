package server

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"math/big"
	randv2 "math/rand/v2"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/memory"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/control/controller"
	"balsa/server/control/leadership"
	"balsa/server/control/membership"
	"balsa/server/metadata"
)

// rebuildRemedy says how a node gets its metadata back.
const rebuildRemedy = "it is rebuilt as soon as a majority of the nodes runs with intact metadata. If too few " +
	"have that, put this node's intact files back and restart it, or start all nodes and run " +
	"`balsa cluster recover`; see docs/cluster.md#damaged-metadata"

// watchMetadata returns an error when the metadata has an entry of a later release, and nil when ctx ends.
func (s *Server) watchMetadata(ctx context.Context) error {
	select {
	case <-s.metadata.Halted():
	case <-ctx.Done():
	}
	return s.metadata.Err()
}

// openMetadata opens this node's replica of the metadata.
func (s *Server) openMetadata() error {
	m, err := s.host.OpenMetadata(filepath.Join(s.config.DataDir, membership.MetadataDir), s.identity.Founders(), s.machine)
	if err != nil {
		return err
	}
	s.metadata = m
	if damage := m.Rebuilding(); damage != nil {
		if !s.identity.KnowsOthers() {
			return fmt.Errorf("%w. This node knows no other node that has the metadata, and has changed nothing. "+
				"Put the intact folder metadata back, or restore a backup into an empty directory with "+
				"`balsa restore`; without either, see docs/cluster.md#damaged-metadata", damage)
		}
		s.logger.Error("this node's metadata is damaged", "err", damage, "remedy", rebuildRemedy)
	}
	if older := s.host.OlderFolders(); len(older) > 0 && !s.identity.KnowsOthers() {
		return fmt.Errorf("the folder %s is older than the rest of the data directory, or is that of another node: "+
			"put the latest one back. If that is lost, `truncate -s 0 %s` gives up all changes since this copy",
			older[0], filepath.Join(older[0], raft.StampFile))
	}
	return nil
}

// openController creates the controller, which decides while this node leads the metadata.
func (s *Server) openController() error {
	broker, err := s.registration()
	if err != nil {
		return err
	}
	seed, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		return fmt.Errorf("seed the placement: %w", err)
	}
	random := randv2.New(randv2.NewPCG(seed.Uint64(), uint64(s.node)))
	decider := metadata.NewDecider(&s.config, s.nodes.Hears, random)
	decider.MaxReplicas = memory.MaxReplicas(memory.Limit()) // assumes that all nodes have as much memory as this one
	decider.Bounds = s.bounds
	maps.Copy(decider.Declared, s.protections.Declared)
	decider.Now = func() time.Time { return s.nodes.CorrectTime(time.Now()) }
	s.controller = controller.New(controller.Options{
		Broker:  broker,
		Machine: s.machine,
		Decider: decider,
		Cluster: s.identity.ClusterID,
		Propose: controller.FromGroup(s.metadata.Group),
		Confirm: s.metadata.ConfirmLeadership,
		Peers:   s.peers,
		Nonce:   randv2.Uint64,
		Logger:  s.logger,

		ClockAgreed: s.nodes.ClockAgreed,
	})
	s.control = leadership.NewAwaitingController(s.controller, s.peers, s.leaderTable, s.nodes)
	return nil
}

// registration returns the description with which this broker registers.
func (s *Server) registration() (metadata.Broker, error) {
	endpoints, err := s.endpoints()
	if err != nil {
		return metadata.Broker{}, err
	}
	first := endpoints[0]
	b := metadata.Broker{
		ID: s.node, Host: first.Host, Port: first.Port, PeerAddress: s.config.PeerAddress(), Rack: s.config.Rack,
	}
	if len(endpoints) > 1 || first.Name != metadata.ClientListener {
		b.Endpoints = endpoints
	}
	if _, err := rand.Read(b.Incarnation[:]); err != nil {
		return metadata.Broker{}, fmt.Errorf("create an incarnation id: %w", err)
	}
	return b, nil
}

// runController registers this broker once its data directory is a member. The broker founds the
// partitions that are created after its registration, and its earlier directory must not learn of those.
func (s *Server) runController(ctx context.Context) {
	select {
	case <-s.host.Admitted():
		s.controller.Run(ctx)
	case <-ctx.Done():
	}
}

// asNode returns a controller's Do for the requests that the node makes itself.
func asNode(
	do func(context.Context, acl.Principal, kmsg.Request) (kmsg.Response, error),
) func(context.Context, kmsg.Request) (kmsg.Response, error) {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) { return do(ctx, acl.Anonymous, req) }
}
