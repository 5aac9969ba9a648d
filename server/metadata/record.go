package metadata

import (
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

// Record is a change of the cluster metadata. The method fields of each kind is its encoding, which
// FORMAT.md describes.
type Record interface{ kind() recordKind }

// recordKind identifies a kind of Record on disk. Never change or reuse a number.
type recordKind byte

const (
	kindClusterIDSet         recordKind = 1
	kindBrokerRegistered     recordKind = 2
	kindTopicCreated         recordKind = 3
	kindTopicDeleted         recordKind = 4
	kindPartitionsAdded      recordKind = 5
	kindConfigChanged        recordKind = 6
	kindProducerIDsAllocated recordKind = 7
	kindPartitionChanged     recordKind = 8
	kindBrokerUnregistered   recordKind = 9
	kindFeatureSet           recordKind = 10
	kindQuotaChanged         recordKind = 11
	kindACLsCreated          recordKind = 12
	kindACLsDeleted          recordKind = 13
	kindSCRAMChanged         recordKind = 14
	kindTokenSet             recordKind = 15
	kindTokenDeleted         recordKind = 16
	kindOwnerChanged         recordKind = 17
	kindRoutingChanged       recordKind = 18

	// Written only with ReleaseLevel.
	kindSettingsSet        recordKind = 19
	kindDefaultReplicasSet recordKind = 20
)

// ClusterIDSet sets the id of the cluster. The first leader does that, once.
type ClusterIDSet struct{ ID string }

// BrokerRegistered means that a broker process has started, or has new addresses.
type BrokerRegistered struct{ Broker Broker }

// TopicCreated creates a topic with its partitions and explicit configs.
type TopicCreated struct{ Topic Topic }

// TopicDeleted deletes a topic.
type TopicDeleted struct{ ID TopicID }

// PartitionsAdded adds partitions to a topic. First is the number of the first one.
type PartitionsAdded struct {
	Topic      TopicID
	First      int32
	Partitions []Partition
}

// ConfigChanged sets a dynamic config, or removes it if Value is nil. Scope tells which of Topic,
// Broker, Group and Subscription is used.
type ConfigChanged struct {
	Scope  ConfigScope
	Topic  TopicID
	Broker raft.NodeID // raft.NoNode: the default of all brokers
	Group  string
	// Subscription is the name of a subscription to client metrics.
	Subscription string

	Key   string
	Value *string
}

// ConfigScope is the kind of resource that a config belongs to.
type ConfigScope byte

// The scopes have the numbers of Kafka's resource types.
const (
	ScopeTopic  ConfigScope = 2
	ScopeBroker ConfigScope = 4
	ScopeGroup  ConfigScope = 32

	ScopeClientMetrics ConfigScope = 16
)

// ProducerIDsAllocated means that all producer ids below Next are allocated.
type ProducerIDsAllocated struct{ Next int64 }

// PartitionChanged replaces the placement of a partition: a reassignment began, changed, was
// canceled or ended. The new Epoch is higher than the old one.
type PartitionChanged struct {
	Topic     TopicID
	Number    int32
	Partition Partition
}

// BrokerUnregistered removes a broker from the cluster until it registers again.
type BrokerUnregistered struct{ ID raft.NodeID }

// FeatureSet sets the finalized level of a feature. 0 switches it off.
type FeatureSet struct {
	Name  string
	Level int16
}

// QuotaChanged sets a quota of an entity, or removes it if Value is nil.
type QuotaChanged struct {
	Entity QuotaEntity
	Key    string // Kafka's name of the quota, such as producer_byte_rate
	Value  *float64
}

// ACLsCreated adds ACLs.
type ACLsCreated struct{ Bindings []acl.Binding }

// ACLsDeleted removes ACLs.
type ACLsDeleted struct{ Bindings []acl.Binding }

// SCRAMChanged sets a user's credential for a mechanism, or removes it if Credential is nil.
type SCRAMChanged struct {
	User       string
	Mechanism  int8
	Credential *SCRAMCredential
}

// TokenSet creates a delegation token, or replaces the one with the same id.
type TokenSet struct{ Token DelegationToken }

// TokenDeleted removes a delegation token.
type TokenDeleted struct{ ID string }

// ownerChanged sets the owner of a group's hold or route, or removes it if owner is nil.
type ownerChanged struct {
	group string
	key   owner.Key
	owner *owner.Owner
}

func (ClusterIDSet) kind() recordKind         { return kindClusterIDSet }
func (BrokerRegistered) kind() recordKind     { return kindBrokerRegistered }
func (TopicCreated) kind() recordKind         { return kindTopicCreated }
func (TopicDeleted) kind() recordKind         { return kindTopicDeleted }
func (PartitionsAdded) kind() recordKind      { return kindPartitionsAdded }
func (ConfigChanged) kind() recordKind        { return kindConfigChanged }
func (ProducerIDsAllocated) kind() recordKind { return kindProducerIDsAllocated }
func (PartitionChanged) kind() recordKind     { return kindPartitionChanged }
func (BrokerUnregistered) kind() recordKind   { return kindBrokerUnregistered }
func (FeatureSet) kind() recordKind           { return kindFeatureSet }
func (QuotaChanged) kind() recordKind         { return kindQuotaChanged }
func (ACLsCreated) kind() recordKind          { return kindACLsCreated }
func (ACLsDeleted) kind() recordKind          { return kindACLsDeleted }
func (SCRAMChanged) kind() recordKind         { return kindSCRAMChanged }
func (TokenSet) kind() recordKind             { return kindTokenSet }
func (TokenDeleted) kind() recordKind         { return kindTokenDeleted }
func (ownerChanged) kind() recordKind         { return kindOwnerChanged }
