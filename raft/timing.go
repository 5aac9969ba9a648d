package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

// Timing holds the times after which lost leaders are noticed. Zero values mean the defaults.
type Timing struct {
	// Heartbeat is how long a follower hears nothing before it gives its leader up. A node that is
	// silent for two thirds of Heartbeat counts as dead. The default is 3 s. It matters only for
	// hung machines and broken cables: the death of a process is noticed at once, see peerDied.
	Heartbeat time.Duration
	// Lease is how long a leader may be without a majority before it steps down. The default is 2.5
	// seconds.
	Lease time.Duration
	// Commit is how long a follower may wait to learn that an entry is committed if no other entry
	// follows. It determines the cost of idle groups, and may be long, because clients rarely read
	// from followers. The default is 2 s.
	Commit time.Duration
}

// frameEvery is the time between two frames of heartbeats to a node. Each group has a heartbeat in
// every beatParts-th frame, so two may be lost within Heartbeat.
func (t Timing) frameEvery() time.Duration { return t.Heartbeat / 3 / beatParts }

// silence is how long a node may leave heartbeats unanswered before it counts as dead.
func (t Timing) silence() time.Duration { return t.Heartbeat * 2 / 3 }

func (t Timing) withDefaults() Timing {
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&t.Heartbeat, 3*time.Second)
	def(&t.Lease, 2500*time.Millisecond)
	def(&t.Commit, 2*time.Second)
	return t
}

// metadataCommit is Timing.Commit for the metadata group. It is short, because every broker answers
// clients from its copy of the metadata, and a change waits for all copies. An idle group has no such
// timer, see quiescence.
const metadataCommit = 2 * time.Millisecond

// maxAppendEntries is how many entries the library writes, sends and applies at once. It allocates
// five lists of this length for each entry that comes alone. With a length of 256 they were more
// than half of the garbage of small writes to many partitions. The smaller value limits throughput
// only if a partition has more batches in flight. Followers get more at once, see groupTransport.extent.
const maxAppendEntries = 64

// mostAppendEntries is the largest value that the library accepts, so no leader sends more entries
// at once.
const mostAppendEntries = 1024

// never is a timeout of the library that does not pass. The library doubles it at random.
const never = 100_000 * time.Hour

func (t Timing) config(metadata bool) *hraft.Config {
	c := hraft.DefaultConfig()
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = never, never, never // see heartbeats
	c.PreVoteDisabled = true                                                          // see campaign.preVote
	c.CommitTimeout = t.Commit
	c.MaxAppendEntries = maxAppendEntries
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	if metadata {
		c.CommitTimeout = metadataCommit
		return c
	}
	// The log is the data. Retention trims it; the library must never compact it into a snapshot.
	c.SnapshotThreshold = 1<<64 - 1
	c.SnapshotInterval = never
	c.TrailingLogs = 1<<64 - 1
	c.NoSnapshotRestoreOnStart = true
	return c
}
