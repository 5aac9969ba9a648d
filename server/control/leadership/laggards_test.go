package leadership

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// lagWorld is a cluster of three brokers with one partition. Broker 1 looks at the others.
type lagWorld struct {
	*laggards
	peers     *peer.Peers
	processes map[raft.NodeID]uint64
	leads     raft.NodeID
	answers   map[raft.NodeID]replicas // those behind, by leader
	// caughtUp has the process of each node that the leader confirms; nil: the present ones.
	caughtUp map[raft.NodeID]uint64
	epoch    log.Epoch // of the leader's confirmations
	metadata *metadata.Image
}

var laggingGroup = raft.GroupID{Topic: [16]byte{1}, Partition: 0}

func newLagWorld(t *testing.T, network *peertest.Network) *lagWorld {
	w := &lagWorld{leads: 2, epoch: 5, processes: map[raft.NodeID]uint64{1: 10, 2: 20, 3: 30}, answers: map[raft.NodeID]replicas{}}
	image := metadata.NewImage()
	image.SetTopic(&metadata.Topic{
		ID: laggingGroup.Topic, Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1, 2, 3}}},
	})
	for n := range w.processes {
		image.Brokers[n] = metadata.Broker{ID: n}
	}
	w.metadata = image
	w.laggards = &laggards{
		incarnation: func(n raft.NodeID) uint64 { return w.processes[n] },
		image:       func() *metadata.Image { return w.metadata },
		leader:      func(raft.GroupID) raft.Leadership { return raft.Leadership{Leader: w.leads, Epoch: 5} },
		alive:       func(raft.NodeID) bool { return true }, own: func() replicas { return w.answers[1] },
		confirm: func(isrRequest) confirmations { return nil }, seen: map[raft.NodeID]process{},
		seenImage: metadata.NewImage(), behind: replicas{},
	}
	w.peers = network.Node(1)
	for _, n := range []raft.NodeID{2, 3} {
		peer.Handle(network.Node(n), inSyncService,
			func(_ context.Context, _ raft.NodeID, asked isrRequest) (isrReport, error) {
				v := isrReport{slices.Collect(maps.Keys(w.answers[n])), confirmations{}}
				for r, d := range asked {
					if n == w.leads && (w.caughtUp == nil || w.caughtUp[r.node] == d.incarnation) {
						v.confirmed[r] = w.epoch
					}
				}
				return v, nil
			})
	}
	w.ask(t)
	return w
}

func (w *lagWorld) ask(t *testing.T) {
	t.Helper()
	w.update(t.Context(), w.newRound(), []raft.NodeID{1, 2, 3}, w.peers)
}

// A node that has restarted is behind from the first moment until the leader has said otherwise.
func TestRestartedNodeIsBehind(t *testing.T) {
	w := newLagWorld(t, &peertest.Network{})
	if w.has(3, laggingGroup) || w.has(1, laggingGroup) {
		t.Fatal("behind, although the leader says otherwise")
	}
	w.processes[3]++
	if !w.has(3, laggingGroup) || w.has(1, laggingGroup) {
		t.Error("just restarted: in sync")
	}
	w.answers[2] = replicas{{laggingGroup, 3}: {}}
	w.ask(t)
	if !w.has(3, laggingGroup) {
		t.Error("in sync, although the leader says that it is behind")
	}
	w.answers[2] = nil
	w.ask(t)
	if w.has(3, laggingGroup) {
		t.Error("behind, although it has caught up")
	}
}

// A leader is also silent if it has lost the leadership, or has not noticed the restart.
func TestLeaderHasToConfirm(t *testing.T) {
	for name, change := range map[string]func(*lagWorld){
		"the leader is silent":            func(w *lagWorld) { w.caughtUp = map[raft.NodeID]uint64{} },
		"it knows the process before":     func(w *lagWorld) { w.caughtUp = map[raft.NodeID]uint64{3: 30} },
		"a later leader has been elected": func(w *lagWorld) { w.epoch-- },
	} {
		w := newLagWorld(t, &peertest.Network{})
		w.processes[3]++
		change(w)
		if w.ask(t); !w.has(3, laggingGroup) {
			t.Errorf("%s: in sync", name)
		}
		w.leads, w.epoch, w.caughtUp = 3, 6, nil
		if w.ask(t); w.has(3, laggingGroup) {
			t.Errorf("%s: behind, although the next leader has confirmed it", name)
		}
	}
}

// A node restarts while it is cut off. The links to it still show the process before, and the
// leader still has the acknowledgements of that process.
func TestEndedProcessIsNotConfirmed(t *testing.T) {
	for _, leader := range []raft.NodeID{1, 2} {
		network := &peertest.Network{}
		w := newLagWorld(t, network)
		if w.leads = leader; leader == 1 {
			w.confirm = func(isrRequest) confirmations { return confirmations{{laggingGroup, 3}: w.epoch} }
		}
		w.metadata.Brokers[3] = metadata.Broker{ID: 3, Incarnation: [16]byte{1}}
		for _, c := range []struct {
			name   string
			call   func() error // to node 3
			behind bool
		}{
			{"the node is cut off", func() error { return raft.ErrUnreachable }, true},
			{"a process answers that was not in question", func() error { w.processes[3]++; return nil }, true},
			{"the process in question answers", func() error { return nil }, false},
		} {
			network.Fault = func(_ context.Context, _, to raft.NodeID, _ uint8) error {
				if to == 3 {
					return c.call()
				}
				return nil
			}
			if w.ask(t); w.has(3, laggingGroup) != c.behind {
				t.Errorf("leader %d, %s: behind is %v", leader, c.name, !c.behind)
			}
		}
	}
}

// assign makes the next image, in which the topic has these partitions.
func (w *lagWorld) assign(partitions ...metadata.Partition) {
	next := metadata.NewImage()
	next.Version, next.Brokers = w.metadata.Version+1, maps.Clone(w.metadata.Brokers)
	next.SetTopic(&metadata.Topic{ID: laggingGroup.Topic, Partitions: partitions})
	w.metadata = next
}

// An added replica is behind from the first moment. Those of a new partition are not.
func TestAddedReplicaIsBehind(t *testing.T) {
	w := newLagWorld(t, &peertest.Network{})
	w.caughtUp = map[raft.NodeID]uint64{}
	all, fresh := []raft.NodeID{1, 2, 3}, raft.GroupID{Topic: laggingGroup.Topic, Partition: 1}
	w.assign(metadata.Partition{Replicas: all, Adding: all[2:], Epoch: 2}, metadata.Partition{Replicas: all})
	for range 2 {
		if added, kept, first := w.has(3, laggingGroup), w.has(1, laggingGroup), w.has(3, fresh); !added || kept || first {
			t.Errorf("behind: the added replica %v, a kept one %v, that of a new partition %v", added, kept, first)
		}
		w.ask(t)
	}
}

// A broker with outdated metadata notices a restart before it knows all partitions of the node.
func TestRestartBeforeThePartitionIsKnown(t *testing.T) {
	w := newLagWorld(t, &peertest.Network{})
	w.processes[3]++
	w.ask(t)
	w.caughtUp = map[raft.NodeID]uint64{}
	p := metadata.Partition{Replicas: []raft.NodeID{1, 2, 3}}
	w.assign(p, p)
	w.metadata.Brokers[3] = metadata.Broker{ID: 3, Incarnation: [16]byte{1}}
	if w.ask(t); !w.has(3, raft.GroupID{Topic: laggingGroup.Topic, Partition: 1}) {
		t.Error("in sync without a word of the leader")
	}
}

// Leaders are asked often only while a replica is behind.
func TestLeadersAreLeftInPeace(t *testing.T) {
	for _, c := range []struct {
		behind replicas
		want   time.Duration // between two requests
	}{{nil, laggardsRest}, {replicas{{laggingGroup, 3}: {}}, laggardsInterval}} {
		synctest.Test(t, func(t *testing.T) {
			network := &peertest.Network{}
			w := newLagWorld(t, network)
			w.answers[2] = c.behind
			w.ask(t)
			requests := 0
			network.Fault = func(_ context.Context, _, to raft.NodeID, _ uint8) error {
				if to == 2 {
					requests++
				}
				return nil
			}
			ready := make(chan struct{})
			close(ready)
			ctx, stop := context.WithTimeout(t.Context(), 10*laggardsRest+laggardsInterval/2)
			defer stop()
			w.run(ctx, ready, func() []raft.NodeID { return []raft.NodeID{2} }, w.peers)
			if want := int(10 * laggardsRest / c.want); requests != want {
				t.Errorf("behind %v: %d questions, want %d", c.behind, requests, want)
			}
		})
	}
}

func TestStartingLeaderConfirmsNothing(t *testing.T) {
	network := &peertest.Network{}
	w := newLagWorld(t, network)
	network.Node(2) // without services
	w.processes[3]++
	if w.ask(t); !w.has(3, laggingGroup) {
		t.Error("in sync without a confirmation")
	}
}

// A leader that has just handed over says nothing about the partition any more. That must not hide
// what its successor says.
func TestFormerLeaderIsSilent(t *testing.T) {
	w := newLagWorld(t, &peertest.Network{})
	behind := replicas{{laggingGroup, 3}: {}}
	w.answers[2] = behind
	w.ask(t)
	w.answers[1], w.answers[2] = behind, nil // broker 1 leads now, which its leader table does not know yet
	w.ask(t)
	if !w.has(3, laggingGroup) {
		t.Error("in sync, although the new leader says that it is behind")
	}
}

// follower is a follower as its leader sees it.
type follower struct {
	isNew, caughtUp bool
	lag             time.Duration
}

func (f follower) IsNewTo(raft.NodeID) bool          { return f.isNew }
func (f follower) KeepsUp(raft.NodeID) bool          { return f.caughtUp }
func (f follower) LagTime(raft.NodeID) time.Duration { return f.lag }

// The followers of a new partition lack its first records for a moment. That must not look like a
// fault.
func TestFollowersMayLagForAMoment(t *testing.T) {
	w := newLagWorld(t, &peertest.Network{})
	for _, c := range []struct {
		follower
		known, want bool // to be behind
	}{
		{follower{lag: raft.MaxLag}, false, false},
		{follower{lag: raft.MaxLag + 1}, false, true},
		{follower{lag: raft.MaxLag}, true, true},
		{follower{lag: raft.MaxLag + 1, caughtUp: true}, true, false},
		{follower{caughtUp: true, isNew: true}, true, true},
		{follower{lag: raft.MaxLag + 1, isNew: true}, false, false},
	} {
		r := replica{laggingGroup, 3}
		delete(w.behind, r)
		if c.known {
			w.behind[r] = struct{}{}
		}
		if got := w.isBehind(c.follower, r); got != c.want {
			t.Errorf("%+v: behind is %v", c, got)
		}
	}
}
