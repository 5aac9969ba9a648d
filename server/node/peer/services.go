package peer

import (
	"strconv"
	"time"
)

// Service is the number of a service whose requests are of type Q and whose answers are of type A.
// *Q and *A must implement wire.Message.
type Service[Q, A any] uint8

// The services of a broker. The numbers are sent to other brokers, so they never change, and the
// number of a removed service is not used again. 0 and 255 belong to package raft. 4, 5, 8, 9, 20, 22, 27,
// 42 and 60 are retired. Numbers stay below 127, see enveloped.
const (
	Controller   = 1  // runs a controller request on the leader of the metadata
	Leaders      = 2  // announces the partitions that a broker leads, or asks for them
	Metadata     = 3  // waits until a broker has a version of the metadata
	Elections    = 6  // hands partitions over to their preferred leaders
	Quorum       = 7  // describes the metadata group
	Markers      = 10 // writes transaction markers
	Transactions = 11 // adds partitions to a transaction, or verifies them
	Join         = 12 // asks to join the cluster, or whether it knows a broker
	Compacted    = 13 // tells how far a replica is compacted
	ShareStates  = 14 // manages the share partitions of a group
	DeadLetters  = 15 // writes dead letters
	Floors       = 16 // returns the lowest committed offsets of consumer groups
	Features     = 17 // names the features that a broker supports
	Requests     = 18 // runs a Kafka request on behalf of a client of another broker
	Extents      = 19 // tells which offsets the partitions have that a broker leads
	InSync       = 21 // tells which followers are behind a broker, and confirms that others have caught up
	ReadIndex    = 26 // tells the controller's version of the metadata, confirmed by a majority
	Relay        = 28 // passes a call on to a broker that the caller does not reach
	Relayed      = 29 // answers a call that was passed on
	Logouts      = 30 // reports the logout of a session of the console, or asks for one
	Connections  = 31 // lists the Kafka clients of a broker for the console

	HistoryReport = 32 // tells the offsets and lags of the partitions and groups that a broker leads
	HistoryRound  = 33 // adds a sample of the whole cluster to a broker's history
	HistoryCopy   = 34 // returns a broker's history
	Workers       = 35 // lists the clients of a broker that work for some share groups

	ArchiveNews = 36 // tells a broker's standing with the archive, and what it has backed up

	Replies = 40 // passes direct replies of AMQP to their requesters
	Holders = 41 // tells whether a connection or a consumer of AMQP still exists

	SQS = 43 // answers a request of an SQS client that a withdrawn broker has forwarded

	Recover      = 44 // plans or carries out a recovery from a lost majority
	RecoveryStep = 45 // takes one step of it

	Traffic = 46 // reads the counts of a broker's AMQP clients by exchange and by stream
	Census  = 47 // reads a broker's state and its clients, for RabbitMQ's management API

	QueueStates = 48 // asks the leader of some partitions for their lengths, rates and last use
	Renewal     = 49 // tells the controller that a queue with x-expires was declared again

	Credit = 50 // gives a partition's leader the credit of a consumer
	Push   = 51 // pushes records to a consumer's broker
	Lease  = 52 // renews the lease under which a broker's consumers hold records

	FollowerRead = 53 // as ReadIndex, with the caller as one of the majority

	Accept = 54 // as Credit, with the consumer's acknowledgements

	Report = 61 // exchanges what two brokers say about themselves

	Process = 62 // tells the controller a broker's settings, and whether it holds the upgrade back
)

// rules are the limits and the requirements of a service's calls. Both sides apply them.
type rules struct {
	name     string
	timeout  time.Duration // the caller's context may end earlier
	bytes    int           // of a request
	requires requirement
}

const (
	small = 1 << 20
	lists = 64 << 20
	whole = 1 << 30 // the limit of a frame in package raft is lower
)

var services = [...]rules{
	Controller:   {"Controller", 30 * time.Second, whole, fenced},
	Leaders:      {"Leaders", 2 * time.Second, lists, liveProcess},
	Metadata:     {"Metadata", 2 * time.Second, small, callersMetadata},
	Elections:    {"Elections", time.Minute, lists, callersMetadata},
	Quorum:       {"Quorum", 2 * time.Second, small, liveProcess | metadataLeader},
	Markers:      {"Markers", 5 * time.Second, small, fenced},
	Transactions: {"Transactions", 2 * time.Second, lists, fenced},
	Join:         {"Join", 3 * time.Second, small, fenced},
	Compacted:    {"Compacted", 2 * time.Second, small, liveProcess},
	ShareStates:  {"ShareStates", 2 * time.Second, lists, callersMetadata},
	DeadLetters:  {"DeadLetters", 5 * time.Second, whole, fenced},
	Floors:       {"Floors", 2 * time.Second, lists, liveProcess | callersMetadata},
	Features:     {"Features", 2 * time.Second, small, liveProcess},
	Requests:     {"Requests", 5 * time.Minute, whole, callersMetadata},
	Extents:      {"Extents", time.Second, small, liveProcess},
	InSync:       {"InSync", time.Second, lists, liveProcess},
	ReadIndex:    {"ReadIndex", 3 * time.Second, small, fenced},
	Relay:        {"Relay", 5 * time.Minute, whole, fenced},
	Relayed:      {"Relayed", 5 * time.Minute, whole, fenced},
	Logouts:      {"Logouts", time.Second, small, fenced},
	Connections:  {"Connections", 2 * time.Second, small, liveProcess},

	HistoryReport: {"HistoryReport", 2 * time.Second, small, liveProcess},
	HistoryRound:  {"HistoryRound", 2 * time.Second, lists, liveProcess},
	HistoryCopy:   {"HistoryCopy", 5 * time.Second, small, liveProcess},
	Workers:       {"Workers", time.Second, lists, liveProcess},

	ArchiveNews: {"ArchiveNews", time.Second, lists, liveProcess},

	Replies: {"Replies", time.Minute, lists, fenced},
	Holders: {"Holders", time.Second, small, liveProcess},

	SQS: {"SQS", time.Minute, lists, fenced},

	Recover:      {"Recover", time.Hour, small, fenced},
	RecoveryStep: {"RecoveryStep", 10 * time.Minute, lists, fenced},

	Traffic: {"Traffic", time.Second, small, liveProcess},
	Census:  {"Census", time.Second, lists, liveProcess},

	QueueStates: {"QueueStates", 2 * time.Second, lists, callersMetadata},
	Renewal:     {"Renewal", 3 * time.Second, small, liveProcess | metadataLeader},

	Credit: {"Credit", 10 * time.Second, lists, liveProcess},
	Push:   {"Push", 30 * time.Second, whole, liveProcess},
	Lease:  {"Lease", 2 * time.Second, small, liveProcess},

	FollowerRead: {"FollowerRead", 3 * time.Second, small, fenced},

	Accept: {"Accept", 10 * time.Second, lists, liveProcess},

	Report: {"Report", 2 * time.Second, lists, liveProcess},

	Process: {"Process", 2 * time.Second, small, liveProcess},
}

// MayRelay says whether a third broker may pass on the calls with this number. That holds for the
// work of clients. The other services judge brokers, for which a broken link must show.
func MayRelay(number uint8) bool {
	switch number % enveloped {
	case Leaders, Markers, Transactions, ShareStates, DeadLetters, Floors, Requests, Extents,
		HistoryReport, HistoryRound, HistoryCopy, Workers, Replies, Holders, Traffic, Census,
		QueueStates, Renewal, Credit, Push, Lease, Accept:
		return true
	}
	return false
}

// Name returns the name of a service for logs and errors.
func Name(service uint8) string {
	if int(service) < len(services) && services[service].name != "" {
		return services[service].name
	}
	return "service " + strconv.Itoa(int(service))
}
