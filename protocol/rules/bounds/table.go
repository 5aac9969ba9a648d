// Package bounds is the home of the limits on what users can store, or make a node hold or compute.
//
// Each limit holds for all users together. One user may have five sixths of what the other users
// leave, so there is always room for another. A limit refuses only growth: data beyond it opens,
// works and can be deleted. Where old things can safely go, an Evictor makes room first. See
// docs/internals/adr/0027-bounds.md.
//
// The cost of regular expressions from clients is limited here too (pattern.go).
package bounds

import (
	"iter"
	"strconv"
	"strings"

	"balsa/internal/human"
)

// Kind is a row of the table. The numbers are not stored.
type Kind uint8

// The kinds of things that have a limit. The zero Kind is none of them.
const (
	Replicas Kind = iota + 1
	Owners
	TopicConfigs
	GroupConfigs
	Overrides
	Filters
	Schedules
	Routing
	Tokens
	ACLs
	Users
	Quotas
	ClientMetrics
	Schemas
	RequestWork
	Offsets
	Members
	Patterns
	TransactionalIDs
	ProducerIDs
	DeduplicationIDs
	ShareGroups
	Indexes
	WorkerErrors
	Connections
	FetchSessions
	FetchPartitions
	ShareSessions
	SessionPartitions
	WaitingCalls
	AMQPChannels
	AMQPMessages
	end
)

// Bound describes the limit of a Kind.
type Bound struct {
	Name  string // a plural, for messages and the manual
	Scope string // where it is counted
	// All is the limit for all users together, before the setting limits-percent. It is 0 if
	// Setting gives the limit.
	All     int64
	Bytes   bool // the unit is bytes of memory, by estimate; otherwise it counts things
	Setting string
	// Undivided means that no room is kept for other users. Only administrators can add such
	// things, or the limit is that of one request or group.
	Undivided bool
	Remedy    string
}

// The numbers that other packages export.
const (
	MaxACLs       = 100_000
	MaxUsers      = 100_000
	MaxUserTokens = 10_000
)

const (
	mib = 1 << 20

	inCluster = "in the cluster"
	inShard   = "in a coordinator shard"
	atNode    = "at a node"
)

// table has the limits. Five sixths of each are at least what the manual promises to one
// application.
var table = [end]Bound{
	Replicas: {
		Name: "replicas", Scope: "on a broker", Setting: "max-replicas",
		Remedy: "Create fewer partitions, delete topics, or add brokers",
	},
	Owners: {
		Name: "owners of groups", Scope: inCluster, All: 24 * mib, Bytes: true,
		Remedy: "Delete groups that are not needed",
	},
	TopicConfigs: {
		Name: "configs of topics", Scope: inCluster, All: 24 * mib, Bytes: true,
		Remedy: "Remove long configs, or tags of queues",
	},
	GroupConfigs: {
		Name: "configs of groups", Scope: inCluster, All: 24 * mib, Bytes: true,
		Remedy: "Remove the configs of groups that are gone",
	},
	Overrides: {
		Name: "per-key overrides", Scope: inCluster, All: 24 * mib, Bytes: true,
		Remedy: "Remove overrides that are not needed",
	},
	Filters: {
		Name: "filters", Scope: inCluster, All: 12 * mib, Bytes: true,
		Remedy: "Remove filters that are not needed",
	},
	Schedules: {
		Name: "schedules", Scope: inCluster, All: 12_000,
		Remedy: "Delete schedules that are not needed",
	},
	Routing: {
		Name: "AMQP exchanges, queues, bindings and consumers", Scope: inCluster, All: 120 * mib, Bytes: true,
		Remedy: "Delete those that are not needed",
	},
	Tokens: {
		Name: "delegation tokens and access keys", Scope: inCluster, All: MaxUserTokens / 5 * 6,
		Remedy: "Expire tokens that are not needed",
	},
	ACLs: {
		Name: "ACLs", Scope: inCluster, All: MaxACLs, Undivided: true,
		Remedy: "Replace many of them by prefixed ACLs",
	},
	Users: {
		Name: "users with a password", Scope: inCluster, All: MaxUsers, Undivided: true,
		Remedy: "Delete users that are not needed",
	},
	Quotas: {
		Name: "quotas", Scope: inCluster, All: 24 * mib, Bytes: true, Undivided: true,
		Remedy: "Replace many of them by a default",
	},
	ClientMetrics: {
		Name: "subscriptions to client metrics", Scope: inCluster, All: 3 * mib, Bytes: true,
		Undivided: true, Remedy: "Remove subscriptions that are not needed",
	},
	Schemas: {
		Name: "schemas, their versions and configs", Scope: inCluster, All: 600 * mib, Bytes: true,
		Remedy: "Delete versions that no record needs, for good",
	},
	RequestWork: {
		Name: "configs and partitions to check", Scope: "in one request", All: 18 * mib, Bytes: true,
		Undivided: true, Remedy: "Send the rest in further requests",
	},
	Offsets: {
		Name: "groups and their offsets", Scope: inShard, All: 24 * mib, Bytes: true,
		Remedy: "Delete groups that are not needed, shorten offsets-retention, or commit less metadata",
	},
	Members: {
		Name: "members of groups", Scope: inShard, All: 42 * mib, Bytes: true,
		Remedy: "Stop consumers that are not needed, or subscribe to fewer topics",
	},
	Patterns: {
		Name: "different subscriptions by pattern", Scope: "in a group", All: 200, Undivided: true,
		Remedy: "Give consumers with different patterns their own groups",
	},
	TransactionalIDs: {
		Name: "transactional ids", Scope: inShard, All: 24 * mib, Bytes: true,
		Remedy: "Use the same ids again, or shorten transaction.timeout.ms",
	},
	ProducerIDs: {
		Name: "producer ids of partitions", Scope: atNode, All: 2_400_000,
		Remedy: "Keep producers open, or start fewer of them in a minute",
	},
	DeduplicationIDs: {
		Name: "deduplication ids", Scope: atNode, All: 5_100_000,
		Remedy: "Shorten queue.deduplication.window.ms, or let workers catch up",
	},
	ShareGroups: {
		Name: "share groups", Scope: "in a partition", All: 12_000,
		Remedy: "Delete groups that are not needed",
	},
	Indexes: {
		Name: "indexes of waiting messages", Scope: atNode, All: 1200 * mib, Bytes: true,
		Remedy: "Let workers catch up, or use fewer keys and delays",
	},
	WorkerErrors: {
		Name: "errors reported by workers", Scope: atNode, All: 60 * mib, Bytes: true,
		Remedy: "Further dead letters lack their error. See why earlier ones are not written",
	},
	Connections: {
		Name: "connections", Scope: atNode, Setting: "max-connections",
		Remedy: "Close clients that are not needed",
	},
	FetchSessions: {
		Name: "fetch sessions", Scope: atNode, Setting: "fetch-session-cache-size",
		Remedy: "Further consumers work, but name all of their partitions in each fetch",
	},
	FetchPartitions: {
		Name: "partitions of fetch sessions", Scope: atNode, All: 1_200_000,
		Remedy: "Further consumers work, but name all of their partitions in each fetch",
	},
	ShareSessions: {
		Name: "share sessions", Scope: atNode, Setting: "max-share-sessions",
		Remedy: "Stop workers that are not needed",
	},
	SessionPartitions: {
		Name: "partitions of share sessions", Scope: atNode, All: 1_200_000,
		Remedy: "Let each worker read fewer partitions",
	},
	WaitingCalls: {
		Name: "calls that wait for messages", Scope: atNode, All: 60_000,
		Remedy: "Spread the workers over more nodes, or raise max-connections if it is this limit",
	},
	AMQPChannels: {
		Name: "AMQP channels, consumers and unacknowledged messages", Scope: atNode, All: 480 * mib, Bytes: true,
		Remedy: "Close channels, or set a prefetch count",
	},
	AMQPMessages: {
		Name: "buffered AMQP messages of one direction", Scope: atNode, All: 120 * mib, Bytes: true,
		Remedy: "Use a lower prefetch count, or smaller transactions",
	},
}

// Kinds yields all kinds, in the order of the manual.
func Kinds() iter.Seq[Kind] {
	return func(yield func(Kind) bool) {
		for k := Replicas; k < end && yield(k); k++ {
		}
	}
}

// Bound returns the row of a kind.
func (k Kind) Bound() Bound { return table[k] }

// String names the limit as messages and the manual do.
func (k Kind) String() string { return table[k].Name + " " + table[k].Scope }

// Amount returns n in the unit of the kind, for people.
func (k Kind) Amount(n int64) string {
	if table[k].Bytes {
		return strings.Replace(human.Bytes(n), ".0 ", " ", 1)
	}
	return strconv.FormatInt(n, 10)
}

// ForOne returns how much one user may have of the room that the other users leave.
func ForOne(room int64) int64 { return room - room/6 }
