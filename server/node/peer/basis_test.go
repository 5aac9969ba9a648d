package peer_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// broker is a broker whose state a test sets.
type broker struct {
	*peer.Peers
	processes  map[raft.NodeID]uint64
	leadership raft.Leadership
	version    atomic.Uint64
	served     int
	meanwhile  func() // runs in its handler
}

func startBroker(network *peertest.Network, id raft.NodeID) *broker {
	b := &broker{processes: map[raft.NodeID]uint64{1: 10, 2: 20}, leadership: led(2, 5), meanwhile: func() {}}
	b.version.Store(7)
	b.Peers = network.NodeWithState(id, peer.State{
		Process:    func(node raft.NodeID) uint64 { return b.processes[node] },
		Leadership: func() raft.Leadership { return b.leadership },
		Version:    b.version.Load,
		AwaitVersion: func(ctx context.Context, version uint64) {
			for ctx.Err() == nil && b.version.Load() < version {
				time.Sleep(time.Millisecond)
			}
		},
	})
	return b
}

func led(leader raft.NodeID, term log.Epoch) raft.Leadership {
	return raft.Leadership{Leader: leader, Epoch: term}
}

type anyService = peer.Service[peer.Empty, sample]

func (b *broker) serve(s anyService) {
	peer.Handle(b.Peers, s, func(context.Context, raft.NodeID, peer.Empty) (sample, error) {
		b.served++
		b.meanwhile()
		return full, nil
	})
}

// call calls node 2. It fails the test unless the outcome is the whole answer or ErrNotKnown.
func (b *broker) call(t *testing.T, s anyService) (known bool) {
	t.Helper()
	answer, err := peer.Call(t.Context(), b.Peers, 2, s, peer.Empty{})
	if known = err == nil; known != (answer.text == full.text) || !known && !errors.Is(err, peer.ErrNotKnown) {
		t.Fatalf("%+v, %v", answer, err)
	}
	return known
}

func TestStaleCallsAndAnswers(t *testing.T) {
	type outcome struct{ served, known bool }
	answered, refused, dropped := outcome{true, true}, outcome{}, outcome{served: true}
	older := func(_, callee *broker) { callee.version.Store(6) }
	restarts := func(caller, callee *broker) { callee.meanwhile = func() { caller.processes[2]++ } }
	for _, c := range []struct {
		name    string
		service anyService
		change  func(caller, callee *broker)
		want    outcome
	}{
		{"older metadata", peer.Floors, older, refused},
		{"older metadata of a group's leader", peer.ShareStates, older, refused},
		{"older metadata in an election", peer.Elections, older, refused},
		{"older metadata, where it does no harm", peer.Markers, older, answered},
		{"newer metadata", peer.Floors, func(_, callee *broker) { callee.version.Store(8) }, answered},
		{"metadata that arrives in time", peer.Floors, func(_, callee *broker) {
			callee.version.Store(6)
			time.AfterFunc(time.Second, func() { callee.version.Store(7) })
		}, answered},
		{"the answer of an ended process", peer.Leaders, restarts, dropped},
		{"the write of an ended process", peer.Requests, restarts, answered},
		{"the leader", peer.Quorum, func(_, _ *broker) {}, answered},
		{"a follower", peer.Quorum, func(_, callee *broker) { callee.leadership = led(1, 5) }, refused},
		{"a deposed leader", peer.Quorum, func(caller, _ *broker) { caller.leadership = led(1, 6) }, refused},
		{"a leader that steps down meanwhile", peer.Quorum, func(_, callee *broker) {
			callee.meanwhile = func() { callee.leadership = led(raft.NoNode, 5) }
		}, dropped},
		{"a leader that is deposed meanwhile", peer.Quorum, func(caller, callee *broker) {
			callee.meanwhile = func() { caller.leadership = led(1, 6) }
		}, dropped},
		{"a candidate's term", peer.Quorum, func(caller, _ *broker) {
			caller.leadership = led(raft.NoNode, 9)
		}, answered},
	} {
		synctest.Test(t, func(t *testing.T) {
			var network peertest.Network
			caller, callee := startBroker(&network, 1), startBroker(&network, 2)
			callee.serve(c.service)
			c.change(caller, callee)
			known := caller.call(t, c.service)
			if got := (outcome{callee.served > 0, known}); got != c.want {
				t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
			}
		})
	}
}

// A broker that calls itself is held to the same requirements.
func TestStaleCallToItself(t *testing.T) {
	b := startBroker(&peertest.Network{}, 2)
	b.serve(peer.Quorum)
	if !b.call(t, peer.Quorum) {
		t.Error("the leader does not answer")
	}
	if b.leadership = led(1, 6); b.call(t, peer.Quorum) {
		t.Error("a follower answers")
	}
}

// A late report of an ended process would replace that of its successor. The successor is admitted
// even before the link shows it.
func TestCallOfAnEndedProcess(t *testing.T) {
	var network peertest.Network
	ended, callee := startBroker(&network, 1), startBroker(&network, 2)
	successor := startBroker(&network, 1)
	successor.processes[1]++
	callee.serve(peer.Leaders)
	if !ended.call(t, peer.Leaders) || !successor.call(t, peer.Leaders) {
		t.Error("refused before the link has changed")
	}
	callee.processes[1]++
	if ended.call(t, peer.Leaders) || !successor.call(t, peer.Leaders) {
		t.Error("the ended process is admitted, or its successor is not")
	}
}

// A call without a basis would pass every comparison, so only the services of CallAddress take one.
func TestCallsWithoutBasis(t *testing.T) {
	var network peertest.Network
	callee, stranger := startBroker(&network, 2), network.Node(1)
	for service, offered := range map[anyService]bool{
		peer.Join: true, peer.Recover: true, peer.RecoveryStep: true, peer.Floors: false, peer.Requests: false,
	} {
		callee.serve(service)
		_, err := peer.Call(t.Context(), stranger, 2, service, peer.Empty{})
		if offered && err != nil || !offered && !errors.Is(err, raft.ErrNoService) {
			t.Errorf("%s: %v", peer.Name(uint8(service)), err)
		}
	}
}

func TestCallOfAStartingBrokerIsSentOnce(t *testing.T) {
	var network peertest.Network
	var sent []uint8
	network.Fault = func(_ context.Context, _, _ raft.NodeID, service uint8) error {
		sent = append(sent, service)
		return nil
	}
	caller := startBroker(&network, 1)
	startBroker(&network, 2)
	_, err := peer.Call(t.Context(), caller.Peers, 2, anyService(peer.Floors), peer.Empty{})
	if !errors.Is(err, raft.ErrNoService) || !slices.Equal(sent, []uint8{peer.Floors + 128}) {
		t.Errorf("sent %v: %v", sent, err)
	}
}
