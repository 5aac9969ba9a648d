package leadership

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
)

const (
	// laggardsInterval is how often a broker asks the leaders which followers are behind, while
	// some are.
	laggardsInterval = 500 * time.Millisecond
	// laggardsRest is how often it asks otherwise. A leader looks at all its partitions to answer.
	laggardsRest = 5 * time.Second
	// lagTime is how long a follower may lack records until it is behind, like Kafka's
	// replica.lag.time.max.ms.
	lagTime = 5 * time.Second
)

// laggards has the replicas that may lack records of their leaders, although they are in service.
// The other replicas are in sync, as Kafka calls it.
//
// Only leaders know which followers are behind. A broker that has restarted counts as behind in all
// its partitions until their leaders have said otherwise.
type laggards struct {
	incarnation func(raft.NodeID) uint64 // of a node's process, see raft.Host
	image       func() *cluster.Image
	leader      func(raft.GroupID) raft.Leadership
	alive       func(raft.NodeID) bool
	own         func() replicas // those behind in the partitions that this broker leads

	mu     sync.RWMutex
	seen   map[raft.NodeID]uint64 // the incarnation of each node for which behind holds
	behind replicas
}

// replica is the replica of a group on a node.
type replica struct {
	group raft.GroupID
	node  raft.NodeID
}

type replicas map[replica]struct{}

// has reports whether node's replica of a group may lack records. Do not ask for the leader.
func (l *laggards) has(node raft.NodeID, id raft.GroupID) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	_, behind := l.behind[replica{id, node}]
	return behind || l.seen[node] != l.incarnation(node)
}

// run asks the leaders regularly until ctx ends. It begins when this broker is ready: until then it
// may not know all partitions.
func (l *laggards) run(ctx context.Context, ready <-chan struct{}, brokers func() []raft.NodeID, peers *peer.Peers) {
	select {
	case <-ctx.Done():
		return
	case <-ready:
	}
	asked := time.Now()
	timers.Every(ctx, laggardsInterval, func() {
		if l.allInSync() && time.Since(asked) < laggardsRest {
			return
		}
		asked = time.Now()
		l.update(ctx, brokers(), peers)
	})
}

// allInSync reports whether no replica is behind, apart from those on nodes that are down.
func (l *laggards) allInSync() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for node := range l.image().Brokers {
		if l.seen[node] != l.incarnation(node) {
			return false
		}
	}
	for r := range l.behind {
		if l.alive(r.node) {
			return false
		}
	}
	return true
}

// update asks the leaders once.
func (l *laggards) update(ctx context.Context, brokers []raft.NodeID, peers *peer.Peers) {
	leaders := l.suspect()
	l.learn(peers.Node(), l.own(), leaders)
	peer.CallEach(ctx, peers, brokers, laggardsService, peer.Empty{}, func(node raft.NodeID, behind replicas, err error) {
		// A leader of an earlier release does not know. Then each replica in service counts as in
		// sync.
		if err == nil || errors.Is(err, peer.ErrNoService) {
			l.learn(node, behind, leaders)
		}
	})
}

// suspect adds all replicas on nodes that have restarted. It returns the leader of each replica in
// behind.
func (l *laggards) suspect() map[replica]raft.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	image := l.image()
	for node := range image.Brokers {
		if now := l.incarnation(node); now != l.seen[node] {
			l.seen[node] = now
			l.addAll(node, image)
		}
	}
	leaders := make(map[replica]raft.NodeID, len(l.behind))
	for r := range l.behind {
		if p, ok := image.Partition(r.group.Topic, r.group.Partition); !ok || !slices.Contains(p.Replicas, r.node) {
			delete(l.behind, r)
			continue
		}
		leaders[r] = l.leader(r.group).Leader
	}
	return leaders
}

// Suspect counts all replicas on a node as behind until their leaders say otherwise, as a restart
// of the node does. It is for tests.
func (v *View) Suspect(node raft.NodeID) {
	v.laggards.mu.Lock()
	defer v.laggards.mu.Unlock()
	v.laggards.addAll(node, v.Image())
}

// addAll adds all replicas on a node. The caller holds l.mu.
func (l *laggards) addAll(node raft.NodeID, image *cluster.Image) {
	for _, t := range image.Topics {
		for n := range t.Partitions {
			if slices.Contains(t.Partitions[n].Replicas, node) {
				l.behind[replica{raft.GroupID{Topic: t.ID, Partition: int32(n)}, node}] = struct{}{}
			}
		}
	}
}

// learn records the answer of a leader. It clears only replicas whose leader it was before it was
// asked, because a broker says nothing about the partitions of others.
func (l *laggards) learn(from raft.NodeID, behind replicas, leaders map[replica]raft.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r, leader := range leaders {
		if leader == from {
			delete(l.behind, r)
		}
	}
	for r := range behind {
		l.behind[r] = struct{}{}
		delete(leaders, r) // from leads now: the silence of the leader before means nothing
	}
}

// serve returns the replicas that are behind in the partitions that this broker leads.
func (l *laggards) serve(context.Context, raft.NodeID, peer.Empty) (replicas, error) {
	return l.own(), nil
}

const laggardsService peer.Service[peer.Empty, replicas] = peer.Laggards

// Fields implements peer.Message.
func (r *replicas) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Entries(f, (*map[replica]struct{})(r), func(one *replica, _ *struct{}) {
		peer.ID(f, &one.group.Topic)
		peer.Int(f, &one.group.Partition)
		peer.Int(f, &one.node)
	})
}

// ownLaggards returns the followers that are behind in the groups that this node leads.
func (v *View) ownLaggards() replicas {
	image, behind := v.Image(), replicas{}
	for _, g := range v.replicas.Groups() {
		id := g.ID()
		if g.Leadership().Leader != v.node {
			continue
		}
		assigned, _ := image.Partition(id.Topic, id.Partition)
		for _, node := range assigned.Replicas {
			if r := (replica{id, node}); node != v.node && v.laggards.isBehind(g, r) {
				behind[r] = struct{}{}
			}
		}
	}
	return behind
}

// followers describes the followers of a *raft.Group that this node leads.
type followers interface {
	IsNewTo(node raft.NodeID) bool
	CaughtUp(node raft.NodeID) bool
	LagTime(node raft.NodeID) time.Duration
}

// isBehind reports whether a follower of this node is behind. One that was in sync stays so until
// it has lacked records for lagTime: the followers of a new partition need a moment for their first
// records. A leader that was just elected does not know, so it repeats the report of the leader
// before.
func (l *laggards) isBehind(g followers, r replica) bool {
	known := l.has(r.node, r.group)
	if g.IsNewTo(r.node) {
		return known
	}
	return !g.CaughtUp(r.node) && (known || g.LagTime(r.node) > lagTime)
}
