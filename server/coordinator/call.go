package coordinator

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// call is a request and the channel for its answer.
type call struct {
	req    kmsg.Request
	answer chan kmsg.Response // gets exactly one response; capacity 1
	// confirmed, if set, makes the shard confirm its leadership before it answers, unless it is true
	// already. The shard sets it when that succeeds.
	confirmed *atomic.Bool
}

func newCall(req kmsg.Request) *call { return &call{req: req, answer: make(chan kmsg.Response, 1)} }

// reply delivers the answer. It never blocks, even if the caller of wait has given up.
func (c *call) reply(r kmsg.Response) { c.answer <- r }

func (c *call) fail(err *kerr.Error) { c.reply(c.errorResponse(err)) }

// errorResponse returns the response to a failed request, with an error code that the request's
// clients handle well.
func (c *call) errorResponse(err *kerr.Error) kmsg.Response {
	switch c.req.(type) {
	case *kmsg.HeartbeatRequest:
		// A member that gets COORDINATOR_LOAD_IN_PROGRESS would rejoin for no reason. Its session
		// begins anew when the coordinator is ready, so the heartbeat may count as received.
		if err == kerr.CoordinatorLoadInProgress {
			return c.req.ResponseKind()
		}
	case *kmsg.TxnOffsetCommitRequest:
		// Producers before Kafka 2.0 do not know COORDINATOR_LOAD_IN_PROGRESS.
		if err == kerr.CoordinatorLoadInProgress && c.req.GetVersion() < 2 {
			err = kerr.CoordinatorNotAvailable
		}
	case *kmsg.OffsetFetchRequest:
		// Java consumers before 3.9 do not retry after COORDINATOR_NOT_AVAILABLE here.
		if err == kerr.CoordinatorNotAvailable {
			err = kerr.NotCoordinator
		}
	}
	return parts.Refuse(c.req, err)
}

// wait returns the answer. JoinGroup and SyncGroup wait for the rebalance, however long it takes.
// Other requests get COORDINATOR_NOT_AVAILABLE after timeout, and may still take effect later.
func (c *call) wait(ctx context.Context, timeout time.Duration) kmsg.Response {
	select {
	case r := <-c.answer:
		return r
	default:
	}
	var expired <-chan time.Time
	switch c.req.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
	default:
		t := time.NewTimer(timeout)
		defer t.Stop()
		expired = t.C
	}
	select {
	case r := <-c.answer:
		return r
	case <-expired:
	case <-ctx.Done():
	}
	return c.errorResponse(kerr.CoordinatorNotAvailable)
}
