package protocol

import (
	"encoding/json/v2"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/tagged"
)

// Health is a broker's report about itself in tagged.Health. Zero means that a number is not known.
// Fields are added, but never change their meaning, because broker and client may have different
// releases.
type Health struct {
	Node    int32     `json:"node"`
	Version string    `json:"version"`
	Now     time.Time `json:"now"` // by the clock of the broker
	// ClockAhead is how far that clock is ahead of the other brokers' clocks, or behind if it is negative.
	// It is 0 unless the broker deletes nothing by age for this reason.
	ClockAhead time.Duration `json:"clock_ahead_ns,omitzero"`

	// Sync is a time that 99 % of the last fsyncs did not exceed.
	Sync time.Duration `json:"sync_ns"`
	// DiskFullIn is the time until producers are refused if the disk fills up as in the last hours.
	DiskFullIn time.Duration `json:"disk_full_in_ns"`

	OpenFiles      int `json:"open_files"` // all file descriptors
	MaxOpenFiles   int `json:"max_open_files"`
	Connections    int `json:"connections"` // of Kafka and AMQP clients
	MaxConnections int `json:"max_connections"`

	Unguarded Unguarded   `json:"unguarded,omitzero"`
	Overruled []Overruled `json:"overruled,omitempty"`
	// Archive is nil if neither the broker nor its cluster has an archive.
	Archive *ArchiveHealth `json:"archive,omitzero"`
	// Queues is nil if the broker knows no problem of a queue.
	Queues *QueueHealth `json:"queues,omitzero"`
	// Unheard is a broker that this one does not hear, although others do. Nil: there is none.
	Unheard *int32 `json:"unheard,omitzero"`
	// Partitions counts the partitions of all topics, even if the client may not describe them.
	Partitions PartitionHealth `json:"partitions,omitzero"`
	// Limits is nil if the broker has refused no request at a limit in the last minutes.
	Limits *LimitHealth `json:"limits,omitzero"`
	// Routing is nil if the broker knows no problem of exchanges or of AMQP clients.
	Routing *RoutingHealth `json:"routing,omitzero"`
	// TLS is nil if the broker has no certificates.
	TLS *TLSHealth `json:"tls,omitzero"`
	// Unsynced names the topics whose records are acknowledged before an fsync, as in "a, b and 3 more".
	Unsynced string `json:"unsynced,omitempty"`
	// Kept is nil if the metadata explains every log in the broker's data directory.
	Kept *KeptLogs `json:"kept_logs,omitzero"`
}

// KeptLogs describes the logs that are not assigned to a broker, and of which it knows no deletion or move.
type KeptLogs struct {
	Count   int      `json:"count"`
	Bytes   int64    `json:"bytes"`
	Largest []string `json:"largest"` // the folders of some
}

// TLSHealth has the certificates of a broker's listeners and of its peer port.
type TLSHealth struct {
	Certificates []Certificate `json:"certificates"`
}

// Certificate is a file with a certificate chain or with CAs.
type Certificate struct {
	File     string    `json:"file"`
	NotAfter time.Time `json:"not_after"`
	RenewBy  time.Time `json:"renew_by"` // from then on somebody should act
}

// RoutingHealth has the problems of AMQP. The lists cover the whole cluster, in sentences for people.
type RoutingHealth struct {
	Blocked  int      `json:"blocked,omitzero"`    // connections to this broker that wait for disk space
	Dormant  []string `json:"dormant,omitempty"`   // routes whose owner lacks a right
	DeadEnds []string `json:"dead_ends,omitempty"` // dead-letter and alternate exchanges that lead to no queue
	Ignored  []string `json:"ignored,omitempty"`   // arguments that change deliveries in RabbitMQ, and not here
	Harmless []string `json:"harmless,omitempty"`  // the names of ignored arguments that only tune RabbitMQ
	Overlaps []string `json:"overlaps,omitempty"`  // prefixes of virtual hosts that cover names of other hosts
	More     int      `json:"more,omitzero"`       // problems that the lists leave out
}

// PartitionHealth counts the partitions of the cluster, including internal ones.
type PartitionHealth struct {
	All             int `json:"all"`
	Leaderless      int `json:"leaderless"`       // as far as the broker knows
	UnderReplicated int `json:"under_replicated"` // of those that the broker leads
}

// LimitHealth has the limits at which a broker has refused requests lately.
type LimitHealth struct {
	Reached []ReachedLimit `json:"reached"`
}

// ReachedLimit counts the requests that a broker has refused at one limit for one user.
type ReachedLimit struct {
	Name    string    `json:"name"`           // as in the manual
	User    string    `json:"user,omitempty"` // empty: it is the limit for all users
	Refused int64     `json:"refused"`
	Last    time.Time `json:"last"`   // by the clock of the broker
	Reason  string    `json:"reason"` // of the last refusal, with its remedy
}

// QueueHealth has the problems that a broker sees in queues, and in other topics of share groups.
type QueueHealth struct {
	Misplaced map[string]Misplaced `json:"misplaced,omitempty"` // by topic; not all if there are many
	Full      map[string]string    `json:"full,omitempty"`      // the queue.overflow of each full queue; likewise
}

// Misplaced counts messages that their producers sent to another partition than Java's producer and
// package queue would. Limits, order and deduplication hold within a partition, so they may miss such
// messages. A broker forgets the counts a day after the last one, and when it restarts.
type Misplaced struct {
	Keys    int64     `json:"keys,omitzero"`    // messages whose key belongs to another partition
	IDs     int64     `json:"ids,omitzero"`     // messages without a key whose duplicates do
	Keyless int64     `json:"keyless,omitzero"` // messages without a key that escape a limit
	Last    time.Time `json:"last"`
	Client  string    `json:"client,omitempty"` // the client id that sent the last one, as it wrote it
}

// ArchiveHealth is the state of a broker's work with the archive.
type ArchiveHealth struct {
	// Location is the broker's setting archive. Empty: the cluster has an archive, but this broker
	// lacks the setting.
	Location string           `json:"location,omitempty"`
	Failures []ArchiveFailure `json:"failures,omitempty"` // the oldest first; not all if there are many

	// Segments and Bytes are in the archive, and PendingBytes are due for it. They count the
	// partitions that the broker leads.
	Segments     int64 `json:"segments,omitzero"`
	Bytes        int64 `json:"bytes,omitzero"`
	PendingBytes int64 `json:"pending_bytes,omitzero"`

	// Timeline is the highest timeline of the archive that the broker knows. It is 0 if the broker
	// has not read the archive, or its release has no timelines.
	Timeline int `json:"timeline,omitzero"`
	// Leased says that the broker may write to the archive.
	Leased bool `json:"leased,omitzero"`
	// Copy is the reason why the broker is fenced: it only reads the archive until a promotion.
	Copy string `json:"copy,omitempty"`
	// Rival names the host and the directory of a process that has the lease of a fenced broker,
	// while that process may still be running.
	Rival string `json:"rival,omitempty"`
	// FrozenUntil is set while the cluster may be a copy that has taken the archive from its stopped
	// original. Until then it deletes nothing that the original may need. MovedFrom names the host and
	// the directory that had the lease before, if they were others.
	FrozenUntil time.Time `json:"frozen_until,omitzero"`
	MovedFrom   string    `json:"moved_from,omitempty"`
	// Notices are properties of the store that its operator should know.
	Notices []string `json:"notices,omitempty"`

	Backup          bool          `json:"backup,omitzero"` // without it the fields below are zero
	BackupRetention time.Duration `json:"backup_retention_ns,omitzero"`
	// BackupPoint is the last time for which the broker had proof that a restore to it has every
	// partition of the cluster. BackupLag is its age; without a point, that of the broker's process.
	BackupPoint time.Time     `json:"backup_point,omitzero"`
	BackupLag   time.Duration `json:"backup_lag_ns,omitzero"`
	// BackupUnconfirmed says that the broker has no proof at present: it has just started, or the
	// backup is getting new snapshots.
	BackupUnconfirmed bool `json:"backup_unconfirmed,omitzero"`
	// BackupLacking names some of the partitions that keep the backup's point from advancing.
	BackupLacking string `json:"backup_lacking,omitempty"`
	// BackupWaiting counts the partitions and coordinator shards that wait for their first snapshot.
	BackupWaiting int `json:"backup_waiting,omitzero"`
	// BackupLoss is the controller's finding about the last 30 hours; nil if nothing is missing.
	BackupLoss *BackupLoss `json:"backup_loss,omitzero"`
}

// BackupLoss describes the objects of the backup that the store has lost.
type BackupLoss struct {
	Objects int       `json:"objects"`
	From    time.Time `json:"from"` // the time of the first
	To      time.Time `json:"to"`   // the time of the last
}

// ArchiveFailure is work with the archive that fails.
type ArchiveFailure struct {
	Activity string    `json:"activity"`          // such as read or upload; later releases may add others
	Subject  string    `json:"subject,omitempty"` // such as a partition; empty: the whole broker
	Cause    string    `json:"cause"`
	Since    time.Time `json:"since"` // by the clock of the broker
}

// Overruled is a setting of a broker that is not in effect, because other brokers lack it.
type Overruled struct {
	Setting string  `json:"setting"`
	Own     string  `json:"own"`
	Cluster string  `json:"cluster"` // the value in effect
	Others  []int32 `json:"others"`
}

// Unguarded is the security that a broker has in its data, but does not enforce.
type Unguarded struct {
	ACLs  int `json:"acls,omitzero"`  // that it ignores
	Users int `json:"users,omitzero"` // whose passwords it does not ask for
}

// SetHealthTag adds tagged.Health.
func SetHealthTag(tags *kmsg.Tags, h Health) error {
	value, err := json.Marshal(h, jsonform.Stable)
	if err != nil {
		return fmt.Errorf("encode the health of node %d: %w", h.Node, err)
	}
	tags.Set(tagged.Health, value)
	return nil
}

// HealthTag returns the value of tagged.Health, or nil if there is no such field or it is malformed.
func HealthTag(tags *kmsg.Tags) (h *Health) {
	tags.Each(func(t uint32, value []byte) {
		var found Health
		if t == tagged.Health && json.Unmarshal(value, &found, jsonform.Lenient) == nil {
			h = &found
		}
	})
	return h
}
