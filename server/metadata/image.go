// Package metadata holds the cluster metadata as a pure state machine. An Image is an immutable
// snapshot of brokers, topics, partitions and configs. Records change it. A Decider answers a
// request about an Image with records and a response.
//
// The records of a decision go through the Raft group of the metadata as one entry. Every broker's
// Machine applies them to its Image, without clock, randomness or I/O, so all brokers have equal
// images. The formats of entries and snapshots are described in FORMAT.md.
package metadata

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"balsa/internal/immutable"
	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

// TopicID is a topic's UUID.
type TopicID [16]byte

// CoordinatorTopic is the reserved id of the coordinator shards, which are placed like the
// partitions of a topic. Clients see them as OffsetsTopic, under another id.
var CoordinatorTopic = TopicID{15: 1}

// CoordinatorShards is the number of coordinator shards. A hash gives each group and transactional
// id its shard, so the number must never change.
const CoordinatorShards = 16

// CoordinatorReplicas is the replication factor of the coordinator shards. A smaller cluster has
// one replica on each broker.
const CoordinatorReplicas = 3

// String returns the id in Kafka's form: URL-safe base64 without padding.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Compare orders topic ids bytewise.
func (id TopicID) Compare(other TopicID) int { return bytes.Compare(id[:], other[:]) }

// Broker is a registered broker.
type Broker struct {
	ID          raft.NodeID
	Incarnation [16]byte // random, new for each start of the process
	Host        string   // as advertised to Kafka clients
	Port        int32
	PeerAddress string // host:port for other brokers
	Rack        string
	// Endpoints are the addresses of all listeners for clients. A broker with one listener has none
	// here, only Host and Port, which are those of the first listener.
	Endpoints []Endpoint
}

// Topic is a topic or, with the id CoordinatorTopic, the coordinator shards. Like Image it is
// immutable. A topic that does not change is the same pointer in successive images.
type Topic struct {
	ID         TopicID
	Name       string
	Partitions []Partition
	Configs    map[string]string // only explicitly set ones
	// DefaultReplicas says that nobody has chosen a replication factor, so the topic follows the default.
	DefaultReplicas bool
}

// Image is the cluster metadata at one point of the metadata log. It is immutable: Apply returns a
// new image, which shares the unchanged parts. Use NewImage to make one.
type Image struct {
	Version       uint64 // Raft index of the last entry that had an effect
	ClusterID     string
	Brokers       map[raft.NodeID]Broker
	BrokerConfigs map[raft.NodeID]map[string]string // raft.NoNode: the dynamic defaults of all brokers
	ClientMetrics map[string]map[string]string      // configs of subscriptions to client metrics (KIP-714)
	NextProducer  int64                             // the first producer id that no block contains yet
	// Unregistered are the brokers that were removed from the cluster and have not registered
	// again. They get no replicas, not even if they are among the initial brokers.
	Unregistered map[raft.NodeID]bool
	Features     map[string]int16                    // finalized levels, see Feature
	Quotas       map[QuotaEntity]map[string]float64  // by the quota's name in Kafka, such as producer_byte_rate
	ACLs         *acl.Set                            // never nil
	SCRAM        map[string]map[int8]SCRAMCredential // by user and mechanism, such as SCRAMSHA256
	Tokens       map[string]DelegationToken          // by id; includes expired ones, until they are removed
	// Settings has the cluster settings that each node declares, and under raft.NoNode those in effect.
	Settings map[raft.NodeID]Settings
	// Routing has the exchanges, bindings, declared queues and consumers of AMQP.
	Routing routing.Topology

	topics       topics
	groupConfigs immutable.Map[string, map[string]string]
	owners       immutable.Map[string, map[owner.Key]owner.Owner] // by group
	tombstones   tombstones                                       // see Removed
	last         *history                                         // what the last entry changed; nil: unknown
}

// NewImage returns the image of an empty cluster.
func NewImage() *Image {
	return &Image{
		Brokers:       map[raft.NodeID]Broker{},
		BrokerConfigs: map[raft.NodeID]map[string]string{},
		ClientMetrics: map[string]map[string]string{},
		Unregistered:  map[raft.NodeID]bool{},
		Features:      map[string]int16{},
		Quotas:        map[QuotaEntity]map[string]float64{},
		ACLs:          new(acl.Set),
		SCRAM:         map[string]map[int8]SCRAMCredential{},
		Tokens:        map[string]DelegationToken{},
		Settings:      map[raft.NodeID]Settings{},

		topics:       noTopics(),
		groupConfigs: immutable.NewMap[string, map[string]string](strings.Compare),
		owners:       immutable.NewMap[string, map[owner.Key]owner.Owner](strings.Compare),
	}
}

// Partition returns a partition. ok is false if there is no such topic or partition.
func (img *Image) Partition(id TopicID, p int32) (partition Partition, ok bool) {
	t := img.TopicByID(id)
	if t == nil || p < 0 || int(p) >= len(t.Partitions) {
		return Partition{}, false
	}
	return t.Partitions[p], true
}

// SortedBrokers returns the registered brokers in the order of their ids.
func (img *Image) SortedBrokers() []Broker {
	return slices.SortedFunc(maps.Values(img.Brokers), func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
}

// SortedTopics returns the topics of TopicsByName.
func (img *Image) SortedTopics() []*Topic {
	all := make([]*Topic, 0, img.TopicCount())
	for _, t := range img.TopicsByName() {
		all = append(all, t)
	}
	return all
}
