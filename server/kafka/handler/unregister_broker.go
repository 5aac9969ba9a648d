package handler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/raft"
)

// leaveTimeout bounds the wait until a broker has left the metadata group. The request has no
// timeout of its own, and clients commonly give up after 10 s.
const leaveTimeout = 7 * time.Second

// unregisterBroker answers UnregisterBroker: it removes a broker from the cluster's metadata, and
// waits until the broker has left the metadata group. Before that the cluster survives fewer
// failures than its remaining brokers suggest. A repeated request continues the wait.
func (b *Broker) unregisterBroker(ctx context.Context, r *Request, req *kmsg.UnregisterBrokerRequest) kmsg.Response {
	resp, err := control[*kmsg.UnregisterBrokerResponse](ctx, b, r.Caller.Principal, req, 0)
	id, waited := raft.NodeID(req.BrokerID), false
	if err == nil && (resp.ErrorCode == 0 || resp.ErrorCode == kerr.BrokerIDNotRegistered.Code && b.Metadata.Image().Unregistered[id]) {
		waited, err = b.awaitLeave(ctx, id)
	}
	if err != nil || waited {
		resp = newResponse[*kmsg.UnregisterBrokerResponse](req)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = controlError(err)
	}
	return resp
}

// awaitLeave waits until a membership of the metadata group without the broker is committed. It
// also waits for a learner, whose promotion may be under way. waited says that it saw the broker as
// a member.
func (b *Broker) awaitLeave(ctx context.Context, id raft.NodeID) (waited bool, err error) {
	busy := workOf(ctx).idle()
	defer busy()
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	// A leader tells its latest membership, which the next leader may lack. That membership is
	// committed when the log that the leader had at the time is committed.
	epoch, end, left := int32(0), int64(-1), false
	timers.FollowLeader(ctx, leaveTimeout, func() bool {
		state, err := b.Quorum.DescribeQuorum(ctx)
		switch {
		case err != nil: // an election may be under way
		case state.member(id) != nil:
			waited, end = true, -1
		default:
			if leader := state.member(state.Leader); leader != nil && (end < 0 || state.Epoch != epoch) {
				epoch, end = state.Epoch, leader.LogEnd
			}
			left = end >= 0 && state.Epoch == epoch && state.HighWatermark >= end
		}
		return !left
	})
	if !left {
		return waited, fmt.Errorf("%w: node %d is unregistered, but may still vote on the metadata: "+
			"keep the other nodes running, and repeat the request", kerr.RequestTimedOut, id)
	}
	return waited, nil
}

// member returns a member of the group, or nil.
func (s *QuorumState) member(id raft.NodeID) *QuorumMember {
	if i := slices.IndexFunc(s.Members, func(m QuorumMember) bool { return m.Node == id }); i >= 0 {
		return &s.Members[i]
	}
	return nil
}
