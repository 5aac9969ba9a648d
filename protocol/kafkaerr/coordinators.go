package kafkaerr

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
)

// This file repeats a client's requests about groups while their coordinators fail over.
//
// franz-go does that for the requests of a group's members. Its administrative requests fail at
// once if a group has no coordinator, or if the cached coordinator is dead.

// coordinatorBackoff is the time between two attempts. An election takes about a second.
const coordinatorBackoff = 100 * time.Millisecond

// RetryCoordinator calls ask, which sends requests about groups through client. It repeats the call
// while CoordinatorUnavailable holds for the error, and starts no attempt after timeout. It returns
// the error of the last attempt that ctx has not interrupted, because that error names the cause.
func RetryCoordinator(
	ctx context.Context, client kmsg.Requestor, timeout time.Duration, groups []string, ask func() error,
) error {
	deadline := time.Now().Add(timeout)
	err := ask()
	for CoordinatorUnavailable(err) && time.Until(deadline) > coordinatorBackoff &&
		timers.Sleep(ctx, coordinatorBackoff) {
		ForgetDeadCoordinator(ctx, client)
		if errors.Is(err, kerr.NotCoordinator) && len(groups) > 0 {
			// franz-go notices a new coordinator in this answer, but not in those about share offsets.
			_, _ = client.Request(ctx, &kmsg.DescribeGroupsRequest{Groups: groups})
		}
		next := ask()
		if ctx.Err() != nil && errors.Is(next, context.DeadlineExceeded) {
			break
		}
		err = next
	}
	return err
}

// CoordinatorUnavailable reports whether a request failed because its coordinator is missing, has
// moved, or cannot be reached.
func CoordinatorUnavailable(err error) bool {
	if errors.Is(err, context.Canceled) {
		return false
	}
	_, network := errors.AsType[*net.OpError](err)
	return network || kgo.IsRetryableBrokerErr(err) || isUnknownBroker(err) ||
		errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.NotCoordinator) ||
		errors.Is(err, kerr.CoordinatorLoadInProgress)
}

// isUnknownBroker reports whether the broker has left the metadata during the request. franz-go does
// not export that error.
func isUnknownBroker(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if err.Error() == "unknown broker" {
			return true
		}
	}
	return false
}

// ForgetDeadCoordinator makes a client read the list of brokers again. franz-go keeps a cached
// coordinator, even a dead one, until that list changes.
func ForgetDeadCoordinator(ctx context.Context, client kmsg.Requestor) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	_, _ = client.Request(ctx, req)            // if it fails, the next attempt does too
}
