package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/protocol/kafkaerr"
)

// stopError is a reason not to copy that will not pass by itself. It is checked again all the same, so
// the copy goes on when the cause is undone.
type stopError struct{ error }

func (e stopError) Unwrap() error { return e.error }

func stopf(format string, args ...any) error { return stopError{fmt.Errorf(format, args...)} }

const (
	// startAgain is the remedy for a copy that no longer fits its source.
	startAgain = "delete the topic in the target to copy it again"
	// keepOrStartAgain is the one for a copy that has records which its source lacks.
	keepOrStartAgain = "only the copy may have the old records, and `balsa mirror promote --force` keeps them; " +
		"if nobody needs them, " + startAgain
)

// isFinal says whether an error needs an operator.
func isFinal(err error) bool {
	if _, ok := errors.AsType[stopError](err); ok {
		return true
	}
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable && code != kerr.UnknownServerError && code != kerr.FencedLeaderEpoch &&
		code != kerr.OffsetOutOfRange
}

// persist repeats an attempt until it succeeds, its error is final, or the timeout has passed.
func persist(ctx context.Context, timeout time.Duration, attempt func() error) (err error) {
	timers.FollowLeader(ctx, timeout, func() bool {
		err = attempt()
		return err != nil && !isFinal(err) && timers.Sleep(ctx, refreshPause)
	})
	return err
}

// atSource and atTarget say where an error comes from. They return nil for nil.
func atSource(err error) error {
	return at("the source", err,
		"Read and DescribeConfigs on the topics, Describe on the groups, and for ACLs Describe on the cluster")
}

func atTarget(err error) error {
	return at("the target", err, "Alter on the cluster, and all rights on the topics and groups")
}

func at(side string, err error, rights string) error {
	code, _ := errors.AsType[*kerr.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s does not answer", side)
	case code != nil && (kafkaerr.IsDenied(err) || code == kerr.ClusterAuthorizationFailed):
		// Kafka's own message names no right.
		return stopf("%s answers %s: its user needs %s", side, code.Message, rights)
	}
	return fmt.Errorf("%s: %w", side, err)
}

var (
	errNoLeader = errors.New("a partition has no leader")
	errNoAnswer = errors.New("the answer is incomplete")
)

// problem is an error that has lasted for some time. It does not change.
type problem struct {
	err   error
	since time.Time
}

// followedBy returns the problem after one more error. p may be nil.
func (p *problem) followedBy(err error) *problem {
	if p == nil || isFinal(p.err) != isFinal(err) {
		return &problem{err, time.Now()}
	}
	return &problem{err, p.since}
}

// confirmation is how long a final error must last to count. A broker that has just lost its leadership,
// or has not heard of a new topic yet, gives answers that look final.
const confirmation = 2 * time.Second

// state returns the state of a partition that has this problem. Without one, that is the best state.
func (p *problem) state() partitionState {
	switch {
	case p == nil:
		return caughtUp
	case isFinal(p.err) && time.Since(p.since) >= confirmation:
		return stopped
	case time.Since(p.since) >= patience:
		return stuck
	}
	return failing
}
