// Package handler answers Kafka requests. Each API has a file of its own, and table.go lists them
// all. A handler gets a decoded kmsg request and returns a kmsg response. Only Produce, Fetch and
// ShareFetch work with encoded bytes, so that records are not copied.
package handler

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/access/ownership"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/offsets"
	"balsa/server/kafka/quota"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/stats/history"
	"balsa/server/trace"
)

// Metadata provides the state of the cluster. In a broker it is a leadership.View.
type Metadata interface {
	Image() *metadata.Image
	// Leader returns the leader and leader epoch of a partition as far as this node knows them; the
	// leader is NoNode if it is unknown.
	Leader(topic metadata.TopicID, partition int32) raft.Leadership
	Alive(node raft.NodeID) bool
	// InService says whether a broker is alive and its replica of a partition works.
	InService(node raft.NodeID, topic metadata.TopicID, partition int32) bool
	// InSync says whether a replica is in service and has nearly all records of its leader. It is
	// not meant for the leader itself.
	InSync(node raft.NodeID, topic metadata.TopicID, partition int32) bool
	Controller() raft.NodeID // NoNode if unknown
}

// Controller runs requests for the controller: creating topics, changing configs and the like. If
// another node leads the metadata group, it forwards them there. It returns after this node's Image
// has the change.
type Controller interface {
	// Do takes a principal's request of an API that the controller serves, and returns its response.
	Do(ctx context.Context, by acl.Principal, req kmsg.Request) (kmsg.Response, error)
}

// Coordinator answers requests about groups and transactional ids. If another node leads their
// shard, the answer is NOT_COORDINATOR.
type Coordinator interface {
	// Handle answers a request to a group or transaction coordinator. ctx ends when the client has
	// disconnected.
	Handle(ctx context.Context, client Client, req kmsg.Request) kmsg.Response
	// CommitTransactional answers TxnOffsetCommit. verify asks the transaction coordinator to add
	// the shard to the transaction, or to confirm that it is part of it. It is not called if the
	// shard already knows that. Its error is or wraps a *kerr.Error.
	CommitTransactional(ctx context.Context, client Client, req *kmsg.TxnOffsetCommitRequest,
		verify func(ctx context.Context, shard int32) error) kmsg.Response
	// Shard returns the coordinator shard (a partition of metadata.CoordinatorTopic) of a group or
	// transactional id.
	Shard(key string) int32
	OffsetsTopic
}

// OffsetsTopic reads the coordinator shards that this node leads as partitions of
// __consumer_offsets. The methods are described at *coordinator.Host.
type OffsetsTopic interface {
	ReadOffsetsTopic(partition int32, read func(*offsets.View, *group.State)) error
	WatchOffsetsTopic(partition int32, end log.Offset, key any, wake func())
	UnwatchOffsetsTopic(partition int32, key any)
}

// Transactions sends requests to the transaction coordinators, on whichever node they are. Produce
// and TxnOffsetCommit need it, because a partition or group takes part in a transaction that its
// coordinator must know of.
type Transactions interface {
	// AddPartitions adds partitions to a producer's transaction and begins the transaction if
	// necessary (KIP-890, transaction version 2). With verifyOnly it only checks that they are part
	// of it. It returns when the change is durable, with one error for each partition: nil, or an
	// error that is or wraps a *kerr.Error. The client should retry after CONCURRENT_TRANSACTIONS,
	// COORDINATOR_NOT_AVAILABLE and COORDINATOR_LOAD_IN_PROGRESS. Safe for concurrent use.
	AddPartitions(ctx context.Context, transactionalID string, producerID int64, epoch int16,
		partitions []metadata.TopicPartition, verifyOnly bool) []error
}

// Elections moves the leadership of partitions.
type Elections interface {
	// ElectPreferred hands the leadership of partitions, also of coordinator shards, to their first
	// replicas. It returns one error for each partition: nil, or an error that is or wraps a
	// *kerr.Error.
	ElectPreferred(ctx context.Context, partitions []metadata.TopicPartition) []error
}

// Quorum describes the Raft group of the metadata.
type Quorum interface {
	// DescribeQuorum returns the state of the metadata group from its leader, on whichever node
	// that is. If the leader cannot be reached, the error wraps a *kerr.Error.
	DescribeQuorum(ctx context.Context) (QuorumState, error)
}

// QuorumState is the state of the metadata group according to its leader.
type QuorumState struct {
	Leader        raft.NodeID
	Epoch         int32
	HighWatermark int64 // the index after the last committed entry
	Members       []QuorumMember
}

// QuorumMember is one member of the metadata group.
type QuorumMember struct {
	Node   raft.NodeID
	Voter  bool
	LogEnd int64 // the index after the last entry that the member is known to have; -1: unknown
	// LastFetch is the time of the member's last acknowledgement. LastCaughtUp is the last time
	// when it had all entries of the leader. Both in ms since 1970; -1: unknown.
	LastFetch, LastCaughtUp int64
}

// ProducerIDs allocates producer ids; see controller.ProducerIDs.
type ProducerIDs interface {
	// Next returns a producer id that was never used before. The error is or wraps a *kerr.Error,
	// unless ctx ended.
	Next(ctx context.Context) (int64, error)
}

// Client is the part of a request's caller that coordinators know: its client.id and its address.
type Client = group.Client

// Broker holds everything that the handlers use. Package server fills it in. It must not be changed
// once a Dispatcher uses it.
type Broker struct {
	Node         raft.NodeID
	Metadata     Metadata
	Controller   Controller
	Coordinator  Coordinator
	ProducerIDs  ProducerIDs
	Transactions Transactions
	Elections    Elections
	Quorum       Quorum
	Markers      Markers
	Partitions   Partitions         // LocalPartitions(manager); set it before NewDispatcher
	Configs      *metadata.Resolver // for DescribeConfigs
	AutoCreate   func() bool        // auto.create.topics.enable; nil: false
	LogDir       string             // log.dirs, for DescribeLogDirs
	// FetchMaxBytes bounds the records of one fetch, even if the client asks for more
	// (fetch.max.bytes). A single larger batch is still sent whole (KIP-74).
	FetchMaxBytes int
	// RackAware is replica.selector.class=RackAwareReplicaSelector (KIP-392). Consumers that name
	// their rack are sent to a replica in it, and the followers on this broker serve fetches.
	RackAware     bool
	FetchSessions int // max.incremental.fetch.session.cache.slots; 0: no fetch sessions
	ShareSessions int // group.share.max.share.sessions
	// MaxConnections returns max.connections, of which one user may not have all. May be nil.
	MaxConnections func() int
	// Bounds learns of refusals at the limits on connections and sessions. It may be nil.
	Bounds *bounds.Guard
	// ShareMemory bounds the memory for records of share fetches; nil: no bound.
	ShareMemory *delivery.Memory
	// PushedTo names the client of a member to which this broker pushes records. It may be nil.
	PushedTo func(group, member string) (_ Client, ok bool)
	// Authorizer returns the present authorizer. It must return the same pointer until the rules
	// change. If Authorizer is nil, or returns nil, everybody may do everything.
	Authorizer func() *acl.Authorizer
	Audit      *access.Audit // nil: no audit log
	// Owners knows for whom the broker acts on groups. It is nil if Authorizer is.
	Owners *ownership.Registry
	// DiskUsage returns the size of LogDir's file system and its free bytes. May be nil.
	DiskUsage func() (total, usable int64, err error)
	// ArchiveOnly returns the bytes of a local replica that only the archive has. May be nil.
	ArchiveOnly func(topic metadata.TopicID, partition int32) (bytes int64, ok bool)
	// Health returns the state of this broker, for tagged.WantHealth. Nil: the broker does not tell.
	Health func() protocol.Health
	// History has the last hour of topics and groups, and learns of workers. May be nil.
	History *history.Node
	// Traffic asks all nodes for the counts of AMQP's exchanges. May be nil.
	Traffic func(context.Context) routing.Traffic
	// Hurry is called for a partition without a leader whose topic a client has asked for by name.
	// Its election then comes before others. May be nil.
	Hurry func(topic metadata.TopicID, partition int32)
	// SQSPort returns the port for clients of Amazon SQS, or 0 if there is none. May be nil.
	SQSPort func() uint16
	// Registry returns the function that answers calls of the schema registry, or nil if the cluster has
	// none. May be nil.
	Registry func() func(context.Context, access.Caller, registering.Call) registering.Answer

	// Isolation knows whether this broker is in contact with its cluster. Nil: it always is.
	Isolation kafkaerr.Isolation
	// Starting says that the broker accepts connections only to tell observers why it serves nobody.
	// Unavailable returns that reason, or another one apart from an isolation, or "". Both may be nil.
	Starting    func() bool
	Unavailable func() string
	// NodeState returns this broker's view of a node. May be nil.
	NodeState func(raft.NodeID) nodestate.State

	Tracer *trace.Tracer // nil: there are no traces

	// SASL authenticates clients. Nil: no listener has SASL.
	SASL *SASL

	// LogLevel is the level of the broker's log, which DescribeConfigs and IncrementalAlterConfigs
	// can read and change. Nil: the level cannot be changed.
	LogLevel *slog.LevelVar
	// OwnAddress returns the address of this node for a client, if that is not the advertised one. It may be nil.
	OwnAddress func(listener string, client netip.Addr) (host string, port int32, ok bool)

	fetchSessionCache *fetchSessionCache // set by NewDispatcher
	shareSessionCache *shareSessionCache // set by NewDispatcher
	limiter           *quota.Limiter     // set by NewDispatcher
	connections       *bounds.Ledger     // set by NewDispatcher
	rights            access.Cache
	deadLetters       deadLetterIndex

	offsetsMemory atomic.Int64 // bytes of records of __consumer_offsets that wait to be sent
}
