package metrics

import (
	"time"

	"balsa/internal/histogram"
	"balsa/protocol"
	"balsa/protocol/rules/nodestate"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/trace"
)

// Node is where the numbers come from. All functions are safe for concurrent use, and quick: they
// must not wait for the disk, nor for longer than a second for other nodes.
type Node struct {
	Version func() string
	Ready   func() bool
	// Connections returns the number of open connections by their protocol.
	Connections func() map[string]int

	Kafka func() []handler.Traffic
	SQS   func() []Action
	// Registry counts the calls of the schema registry by their result. Nil: the node has no port for it.
	Registry func() map[string]int64

	SegmentSyncs, JournalSyncs, Commits *histogram.Histogram

	Disk     func() (Disk, error)
	Replicas func() Replicas
	Lags     func() []coordinator.Lag
	Queues   func() Queues
	Traces   func() trace.Counts // nil: there are no traces
	Archive  func() Archive      // nil: the node has no archive

	// Leaderless counts the partitions without a known leader by topic. May be nil.
	Leaderless func() map[string]int

	// DiskCondition and Certificates may be nil.
	DiskCondition func() nodestate.Condition
	Certificates  func() []protocol.Certificate

	Schedules func() Schedules // nil: the node sends no schedules

	// AMQP counts messages by event, and the present channels, consumers and blocked connections.
	// Nil: the node does not serve AMQP.
	AMQP func() (messages map[string]int64, channels, consumers, blocked int)
}

// Action has the counters of one action of Amazon SQS.
type Action struct {
	Name   string
	Times  *histogram.Histogram
	Failed int64
}

// Disk is the state of the file system with the data directory.
type Disk struct {
	Size, Free int64         // in bytes; clients can still write Free bytes
	Left       time.Duration // until Free is 0 at the rate of the last hours; 0: unknown, or it does not fill up
}

// Replicas describes the partitions.
type Replicas struct {
	Leading, Following int // partitions on this node
	// Leaderless counts the partitions of the whole cluster without a known leader.
	Leaderless int
	// Isolated says that this node has no contact with a majority of the cluster.
	Isolated bool
	// UnderReplicated counts the partitions that this node leads and that lack a replica.
	UnderReplicated int
	OutOfService    int   // replicas on this node that do not work
	Elections       int64 // that this node has won
	Controller      bool  // this node leads the metadata
	Bytes           int64 // of all logs on this node
}

// Queues describes the share groups of the partitions that this node leads.
type Queues struct {
	Depths      []Depth
	DeadLetters map[string]int64 // messages by dead-letter topic
	Misplaced   map[string]int64 // messages that belong to another partition, by topic
}

// Depth is the state of one share group in one topic.
type Depth struct {
	Topic, Group               string
	Waiting, InFlight, Delayed int64
	Oldest                     time.Time // since when the oldest message that is not done has been due; zero: there is none
	DeadLettering              int64     // messages whose dead letters are not written yet
	// These count the waiting messages whose key is held back, by the reason.
	HeldByInFlight, HeldByRate, HeldByOrder int64
	FullIndexes                             int64 // partitions whose index of waiting messages is at its limit
	Paused                                  bool
}
