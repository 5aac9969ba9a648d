package handler

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
)

// quorumStory answers with one state after the other, and repeats the last.
type quorumStory []QuorumState

func (s *quorumStory) DescribeQuorum(context.Context) (QuorumState, error) {
	state := (*s)[0]
	if len(*s) > 1 {
		*s = (*s)[1:]
	}
	return state, nil
}

func TestUnregisterBrokerAwaitsTheEndOfItsVote(t *testing.T) {
	state := func(epoch int32, committed, end int64, others ...QuorumMember) QuorumState {
		return QuorumState{Leader: 1, Epoch: epoch, HighWatermark: committed, Members: append(others, QuorumMember{Node: 1, Voter: true, LogEnd: end})}
	}
	votes, proposed, gone := state(1, 9, 9, QuorumMember{Node: 3, Voter: true}), state(1, 9, 10), state(1, 10, 10)
	unknown, timedOut := kerr.BrokerIDNotRegistered.Code, kerr.RequestTimedOut.Code
	for _, c := range []struct {
		name             string
		story            quorumStory
		controller, want int16
	}{
		{"leaves", quorumStory{votes, proposed, gone}, 0, 0},
		{"leaves while the log grows", quorumStory{proposed, state(1, 10, 11)}, 0, 0},
		{"keeps its vote", quorumStory{votes}, 0, timedOut},
		{"stays a learner", quorumStory{state(1, 9, 9, QuorumMember{Node: 3})}, 0, timedOut},
		{"not committed", quorumStory{proposed}, 0, timedOut},
		{"proposed anew by the next leader", quorumStory{proposed, state(2, 10, 11)}, 0, timedOut},
		{"repeated, keeps its vote", quorumStory{votes}, unknown, timedOut},
		{"repeated, leaves", quorumStory{votes, gone}, unknown, 0},
		{"repeated, has left", quorumStory{gone}, unknown, unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.image.Unregistered = map[raft.NodeID]bool{3: true}
				w.control = func(kmsg.Request) (kmsg.Response, error) {
					return &kmsg.UnregisterBrokerResponse{ErrorCode: c.controller}, nil
				}
				b := &Broker{Metadata: w, Controller: w, Quorum: &c.story}
				resp := b.unregisterBroker(t.Context(), &Request{}, &kmsg.UnregisterBrokerRequest{BrokerID: 3})
				if code := resp.(*kmsg.UnregisterBrokerResponse).ErrorCode; code != c.want {
					t.Errorf("code %d, want %d", code, c.want)
				}
			})
		})
	}
}
