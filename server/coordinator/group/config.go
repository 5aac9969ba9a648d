package group

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// Config holds the coordinator's limits. The names in comments are Kafka's broker configs.
type Config struct {
	MinSessionTimeout time.Duration // group.min.session.timeout.ms
	MaxSessionTimeout time.Duration // group.max.session.timeout.ms
	// InitialRebalanceDelay is group.initial.rebalance.delay.ms: the first rebalance of an empty
	// group waits so long for more members. It waits again if new members have joined, up to the
	// rebalance timeout in total.
	InitialRebalanceDelay time.Duration
	MaxSize               int32 // group.max.size
	// ConsumerSessionTimeout and ConsumerHeartbeatInterval are group.consumer.session.timeout.ms
	// and group.consumer.heartbeat.interval.ms. A consumer group can have its own values.
	ConsumerSessionTimeout    time.Duration
	ConsumerHeartbeatInterval time.Duration
	ConsumerMaxSize           int32    // group.consumer.max.size
	ConsumerAssignors         []string // group.consumer.assignors; the first is the default
	// ConsumerMigration is group.consumer.migration.policy: whether a group with members may change
	// its protocol.
	ConsumerMigration MigrationPolicy
	// ShareSessionTimeout and ShareHeartbeatInterval are group.share.session.timeout.ms and
	// group.share.heartbeat.interval.ms. A share group can have its own values.
	ShareSessionTimeout    time.Duration
	ShareHeartbeatInterval time.Duration
	ShareMaxSize           int32 // group.share.max.size
	// StreamsSessionTimeout, StreamsHeartbeatInterval, StreamsInitialRebalanceDelay and
	// StreamsStandbys are group.streams.session.timeout.ms, group.streams.heartbeat.interval.ms,
	// group.streams.initial.rebalance.delay.ms and group.streams.num.standby.replicas. A streams
	// group can have its own values.
	StreamsSessionTimeout        time.Duration
	StreamsHeartbeatInterval     time.Duration
	StreamsInitialRebalanceDelay time.Duration
	StreamsStandbys              int32
	StreamsMaxSize               int32 // group.streams.max.size
	// NewMemberJoinTimeout removes a new member if the rebalance that it waits for does not
	// complete. It cannot send heartbeats yet, so its client may be gone. In Kafka it is always
	// five minutes.
	NewMemberJoinTimeout          time.Duration
	OffsetMetadataMaxBytes        int           // offset.metadata.max.bytes, counted like Java's String.length
	OffsetsRetention              time.Duration // offsets.retention.minutes
	OffsetsRetentionCheckInterval time.Duration // offsets.retention.check.interval.ms
	ProducerIDExpiration          time.Duration // producer.id.expiration.ms, for producers that commit offsets in transactions
	// MaxRecordBytes limits the records of one request. For SyncGroup this is the group's record,
	// with the subscriptions and assignments of all members. A larger one gets
	// UNKNOWN_SERVER_ERROR. For OffsetCommit it is all offsets together; more get
	// INVALID_COMMIT_OFFSET_SIZE. Kafka responds in this way if a record exceeds max.message.bytes.
	MaxRecordBytes int
	// MaxProtocols limits the protocols of a member of a classic group. Consumers send one or two,
	// Kafka Connect three. More get INVALID_REQUEST.
	MaxProtocols int
	// MaxMemberBytes limits the metadata of a member: its protocols, or the names of its topics.
	// More gets INVALID_REQUEST.
	MaxMemberBytes int
	// MaxGroupBytes limits the metadata of all members of a group together. More gets
	// GROUP_MAX_SIZE_REACHED.
	MaxGroupBytes int
}

// MigrationPolicy says how a group with members may change its protocol.
type MigrationPolicy uint8

// The values of group.consumer.migration.policy.
const (
	MigrateBoth      MigrationPolicy = iota // bidirectional
	MigrateUpgrade                          // upgrade: from the classic to the consumer protocol
	MigrateDowngrade                        // downgrade: from the consumer to the classic protocol
	MigrateNever                            // disabled
)

func (p MigrationPolicy) upgrades() bool   { return p == MigrateBoth || p == MigrateUpgrade }
func (p MigrationPolicy) downgrades() bool { return p == MigrateBoth || p == MigrateDowngrade }

// DefaultConfig returns Kafka's defaults with one exception. InitialRebalanceDelay is 100 ms
// instead of 3 s. That is enough for consumers that start together, and a developer who starts a
// single one does not notice it.
func DefaultConfig() Config {
	return Config{
		MinSessionTimeout:             6 * time.Second,
		MaxSessionTimeout:             30 * time.Minute,
		InitialRebalanceDelay:         100 * time.Millisecond,
		MaxSize:                       math.MaxInt32,
		ConsumerSessionTimeout:        45 * time.Second,
		ConsumerHeartbeatInterval:     5 * time.Second,
		ConsumerMaxSize:               math.MaxInt32,
		ConsumerAssignors:             []string{assignorUniform, assignorRange},
		ConsumerMigration:             MigrateBoth,
		ShareSessionTimeout:           45 * time.Second,
		ShareHeartbeatInterval:        5 * time.Second,
		ShareMaxSize:                  200,
		StreamsSessionTimeout:         45 * time.Second,
		StreamsHeartbeatInterval:      5 * time.Second,
		StreamsInitialRebalanceDelay:  3 * time.Second,
		StreamsMaxSize:                math.MaxInt32,
		NewMemberJoinTimeout:          5 * time.Minute,
		OffsetMetadataMaxBytes:        4096,
		OffsetsRetention:              7 * 24 * time.Hour,
		OffsetsRetentionCheckInterval: 10 * time.Minute,
		ProducerIDExpiration:          24 * time.Hour,
		MaxRecordBytes:                16 << 20,
		MaxProtocols:                  32,
		MaxMemberBytes:                4 << 20,
		MaxGroupBytes:                 32 << 20,
	}
}

// Validate returns an error that lists all invalid settings.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.MinSessionTimeout > 0, "group.min.session.timeout.ms must be positive, is %v", c.MinSessionTimeout)
	check(c.MaxSessionTimeout >= c.MinSessionTimeout,
		"group.max.session.timeout.ms (%v) is below group.min.session.timeout.ms (%v)", c.MaxSessionTimeout, c.MinSessionTimeout)
	check(c.InitialRebalanceDelay >= 0, "group.initial.rebalance.delay.ms is negative: %v", c.InitialRebalanceDelay)
	check(c.MaxSize >= 1, "group.max.size must be at least 1, is %d", c.MaxSize)
	check(c.ConsumerHeartbeatInterval >= time.Millisecond,
		"group.consumer.heartbeat.interval.ms must be at least 1, is %v", c.ConsumerHeartbeatInterval)
	check(c.ConsumerSessionTimeout > c.ConsumerHeartbeatInterval,
		"group.consumer.session.timeout.ms (%v) must be above group.consumer.heartbeat.interval.ms (%v)",
		c.ConsumerSessionTimeout, c.ConsumerHeartbeatInterval)
	check(c.ConsumerMaxSize >= 1, "group.consumer.max.size must be at least 1, is %d", c.ConsumerMaxSize)
	check(len(c.ConsumerAssignors) > 0, "group.consumer.assignors is empty")
	for _, name := range c.ConsumerAssignors {
		check(assignorNamed(name) != nil, "group.consumer.assignors: there is no assignor %q", name)
	}
	check(c.ShareHeartbeatInterval >= time.Millisecond,
		"group.share.heartbeat.interval.ms must be at least 1, is %v", c.ShareHeartbeatInterval)
	check(c.ShareSessionTimeout > c.ShareHeartbeatInterval,
		"group.share.session.timeout.ms (%v) must be above group.share.heartbeat.interval.ms (%v)",
		c.ShareSessionTimeout, c.ShareHeartbeatInterval)
	check(c.ShareMaxSize >= 1, "group.share.max.size must be at least 1, is %d", c.ShareMaxSize)
	check(c.StreamsHeartbeatInterval >= time.Millisecond,
		"group.streams.heartbeat.interval.ms must be at least 1, is %v", c.StreamsHeartbeatInterval)
	check(c.StreamsSessionTimeout > c.StreamsHeartbeatInterval,
		"group.streams.session.timeout.ms (%v) must be above group.streams.heartbeat.interval.ms (%v)",
		c.StreamsSessionTimeout, c.StreamsHeartbeatInterval)
	check(c.StreamsInitialRebalanceDelay >= 0,
		"group.streams.initial.rebalance.delay.ms is negative: %v", c.StreamsInitialRebalanceDelay)
	check(c.StreamsStandbys >= 0, "group.streams.num.standby.replicas is negative: %d", c.StreamsStandbys)
	check(c.StreamsMaxSize >= 1, "group.streams.max.size must be at least 1, is %d", c.StreamsMaxSize)
	check(c.NewMemberJoinTimeout > 0, "the new member join timeout must be positive, is %v", c.NewMemberJoinTimeout)
	check(c.OffsetMetadataMaxBytes >= 0, "offset.metadata.max.bytes is negative: %d", c.OffsetMetadataMaxBytes)
	check(c.OffsetsRetention >= time.Minute, "offsets.retention.minutes must be at least 1, is %v", c.OffsetsRetention)
	check(c.OffsetsRetentionCheckInterval >= time.Millisecond,
		"offsets.retention.check.interval.ms must be at least 1, is %v", c.OffsetsRetentionCheckInterval)
	check(c.ProducerIDExpiration >= time.Millisecond,
		"producer.id.expiration.ms must be at least 1, is %v", c.ProducerIDExpiration)
	check(c.MaxRecordBytes >= 1<<10, "the group record limit must be at least 1 KiB, is %d", c.MaxRecordBytes)
	check(c.MaxProtocols >= 1, "a member must be allowed at least 1 protocol, may have %d", c.MaxProtocols)
	check(c.MaxMemberBytes >= 1<<10 && c.MaxGroupBytes >= c.MaxMemberBytes,
		"members must be allowed at least 1 KiB each, and together as much as one: %d, %d bytes", c.MaxMemberBytes, c.MaxGroupBytes)
	return errors.Join(errs...)
}
