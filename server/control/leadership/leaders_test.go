package leadership

import (
	"context"
	"testing"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// newTable returns the Table of a node that has a replica of each group.
func newTable(node raft.NodeID) *Table {
	t := NewTable(node, nil)
	t.assigned = func(raft.GroupID) bool { return true }
	return t
}

func TestLeaderTableKeepsTheNewest(t *testing.T) {
	id := raft.GroupID{Topic: [16]byte{1}}
	table := newTable(1)
	for i, tt := range []struct {
		news, want raft.Leadership
	}{
		{raft.Leadership{Leader: 2, Epoch: 5}, raft.Leadership{Leader: 2, Epoch: 5}},
		{raft.Leadership{Leader: 3, Epoch: 4}, raft.Leadership{Leader: 2, Epoch: 5}},                     // an old epoch
		{raft.Leadership{Leader: raft.NoNode, Epoch: 5}, raft.Leadership{Leader: 2, Epoch: 5}},           // an epoch has one leader
		{raft.Leadership{Leader: raft.NoNode, Epoch: 6}, raft.Leadership{Leader: raft.NoNode, Epoch: 6}}, // an election
		{raft.Leadership{Leader: 3, Epoch: 6, Ready: true}, raft.Leadership{Leader: 3, Epoch: 6, Ready: true}},
	} {
		table.Changed(id, tt.news)
		if got := table.get(id); got != tt.want {
			t.Errorf("step %d: %+v, want %+v", i, got, tt.want)
		}
	}
	with, without := metadata.NewImage(), metadata.NewImage()
	with.SetTopic(&metadata.Topic{ID: id.Topic, Partitions: make([]metadata.Partition, 1)})
	table.Forget(metadata.ChangedTopics(without, without))
	if got := table.get(id); got.Leader != 3 {
		t.Errorf("news of a topic that is yet to come were dropped: %+v", got)
	}
	table.Forget(metadata.ChangedTopics(with, without))
	if got := table.get(id); got.Leader != raft.NoNode {
		t.Errorf("a deleted topic's leader is still known: %+v", got)
	}
}

// A replica that has missed its removal raises its epoch in vain. That must not hide the leader.
func TestEpochOfARemovedReplica(t *testing.T) {
	id := raft.GroupID{Topic: [16]byte{1}}
	for assigned, want := range map[bool]raft.NodeID{true: raft.NoNode, false: 2} {
		table := newTable(1)
		table.assigned = func(raft.GroupID) bool { return assigned }
		table.Changed(id, raft.Leadership{Leader: raft.NoNode, Epoch: 7})
		table.record(2, leaderships{id: 4})
		table.record(3, leaderships{id: 3})
		if got := table.get(id).Leader; got != want {
			t.Errorf("assigned is %v: the leader is %d, want %d", assigned, got, want)
		}
	}
}

func TestLeadersAreAnnounced(t *testing.T) {
	a, b := newTable(1), newTable(2)
	var network peertest.Network
	peers := network.Node(1)
	peer.Handle(peers, leadersService, a.serve)
	peer.Handle(network.Node(2), leadersService, b.serve)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.announce(ctx, func() []raft.NodeID { return []raft.NodeID{1, 2} }, peers)
	}()
	id, other := raft.GroupID{Topic: [16]byte{1}, Partition: 3}, raft.GroupID{Topic: [16]byte{2}}
	a.Changed(other, raft.Leadership{Leader: 1, Epoch: 2}) // not ready, so not announced
	a.Changed(id, raft.Leadership{Leader: 1, Epoch: 7, Ready: true})
	within, stop := context.WithTimeout(context.Background(), 10*time.Second)
	defer stop()
	b.await(within, []raft.GroupID{id})
	if got := b.get(id); got.Leader != 1 || got.Epoch != 7 {
		t.Errorf("the other broker knows %+v", got)
	}
	if got := b.get(other); got.Leader != raft.NoNode {
		t.Errorf("a leader that is not ready was announced: %+v", got)
	}
	cancel()
	<-done
	late := newTable(3) // started after the announcement
	late.ask(context.Background(), []raft.NodeID{1, 3}, network.Node(3))
	if got := late.get(id); got.Leader != 1 || got.Epoch != 7 {
		t.Errorf("the late broker knows %+v", got)
	}
}
