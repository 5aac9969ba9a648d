package remote

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Config tells the senders where the leaders are. All fields are required.
type Config struct {
	Peers  *peer.Peers
	Image  func() *metadata.Image
	Leader func(topic metadata.TopicID, partition int32) raft.Leadership
	Alive  func(raft.NodeID) bool
	// Control sends a request to the controller, and waits until new partitions have leaders.
	Control func(context.Context, kmsg.Request) (kmsg.Response, error)
	Logger  *slog.Logger
}

// retryTimeout is how long a request for a client is repeated while its leader moves or does not
// answer. After that the client has to retry.
const retryTimeout = 2 * time.Second

// brokers returns the ids of all registered brokers.
func (c *Config) brokers() []raft.NodeID { return slices.Collect(maps.Keys(c.Image().Brokers)) }

// Services are the parts of this package that need the node's own partitions or coordinator.
type Services struct {
	MarkerWriter MarkerWriter
	Transactions *Transactions
	Queues       *Queues
	Extents      *Extents
	ShareStates  *ShareStates
}

// Serve answers the senders of all nodes from this node's partitions and coordinator shards.
func Serve(c Config, partitions *partition.Manager, shards *coordinator.Host) Services {
	s := Services{
		MarkerWriter: MarkerWriter{partitions: partitions, shards: shards},
		Transactions: &Transactions{Config: c, coordinator: shards},
		Queues:       &Queues{Config: c, partitions: partitions, committed: shards.Committed},
		ShareStates:  &ShareStates{Config: c},
		Extents:      &Extents{Config: c, partitions: partitions},
	}
	peer.Handle(c.Peers, markersService, s.MarkerWriter.serve)
	peer.Handle(c.Peers, transactionsService, s.Transactions.serve)
	peer.Handle(c.Peers, floorsService, s.Queues.serve)
	peer.Handle(c.Peers, extentsService, s.Extents.serve)
	peer.Handle(c.Peers, shareStatesService, receiver{partitions}.serveShareStates)
	peer.Handle(c.Peers, deadLettersService, receiver{partitions}.serveDeadLetters)
	return s
}

// receiver serves ShareStates and DeadLetters from the partitions that this node leads.
type receiver struct{ partitions *partition.Manager }
