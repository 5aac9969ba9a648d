package partition

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
)

// FullDiskError refuses records because too few replicas have space for them. It wraps
// KAFKA_STORAGE_ERROR, after which producers try again until their delivery timeout ends. So they go on
// by themselves when there is space again.
type FullDiskError struct {
	Nodes []raft.NodeID // whose disks are full
}

func (e *FullDiskError) Error() string {
	disk, is := "disk of node", "is"
	if len(e.Nodes) > 1 {
		disk, is = "disks of nodes", "are"
	}
	return kafkaerr.DiskFull.Text(fmt.Sprintf("the %s %s %s full: %s",
		disk, strings.Trim(fmt.Sprint(e.Nodes), "[]"), is, queueing.FullDiskRemedy))
}

// Unwrap returns Kafka's error with its reason.
func (*FullDiskError) Unwrap() error { return kafkaerr.DiskFull.Mark(kerr.KafkaStorageError) }

// KafkaError returns Kafka's error for an error of packages raft and log; nil for other errors.
//
// If a Raft group has lost its leader or was closed, it is NOT_LEADER_OR_FOLLOWER: a producer then
// finds the new leader and retries with the same sequence number. After UNKNOWN_SERVER_ERROR some
// producers continue with a new number and write twice.
func KafkaError(err error) *kerr.Error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrClosed),
		errors.Is(err, log.ErrClosed):
		return kerr.NotLeaderForPartition
	case errors.Is(err, log.ErrFailed), errors.Is(err, log.ErrCorrupt):
		return kerr.KafkaStorageError
	case errors.Is(err, log.ErrOffsetOutOfRange):
		return kerr.OffsetOutOfRange
	}
	return nil
}

// produceError adds Kafka's error to the error of a proposal.
func produceError(err error) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return kerr.RequestTimedOut
	}
	known := KafkaError(err)
	if known == nil {
		known = kerr.KafkaStorageError
	}
	return fmt.Errorf("%w: %w", known, err)
}
