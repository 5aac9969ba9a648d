package leadership

import (
	"context"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

const (
	// laggardsInterval is how often a broker asks the leaders which followers are behind, while
	// some are.
	laggardsInterval = 500 * time.Millisecond
	// laggardsRest is how often it asks otherwise. A leader looks at all its partitions to answer.
	laggardsRest = 5 * time.Second
)

// laggards has the replicas that may lack records of their leaders, although they are in service.
// The other replicas are in sync, as Kafka calls it.
//
// Only leaders know which followers are behind. A replica also counts as behind when its node has
// restarted, and when a reassignment has added it. It stays so until its leader confirms that it
// has caught up (confirm.go). The first replicas of a new partition are in sync from the start.
type laggards struct {
	incarnation func(raft.NodeID) uint64 // of a node's process, see raft.Host
	image       func() *metadata.Image
	leader      func(raft.GroupID) raft.Leadership
	alive       func(raft.NodeID) bool
	own         func() replicas                // those behind in the partitions that this broker leads
	confirm     func(isrRequest) confirmations // the word of this broker as a leader

	mu        sync.RWMutex            // guards the fields below
	seen      map[raft.NodeID]process // the process of each node for which behind holds
	seenImage *metadata.Image         // the assignments for which behind holds
	behind    replicas
}

// process identifies one start of a node. The link usually shows a restart first. But this broker's
// metadata may then lack partitions that are older than the restart. It has all of them once it has
// the node's new registration.
type process struct {
	incarnation  uint64
	registration [16]byte
}

func (l *laggards) process(node raft.NodeID, image *metadata.Image) process {
	return process{l.incarnation(node), image.Brokers[node].Incarnation}
}

// replica is the replica of a group on a node.
type replica struct {
	group raft.GroupID
	node  raft.NodeID
}

type replicas map[replica]struct{}

// has reports whether node's replica of a group may lack records.
func (l *laggards) has(node raft.NodeID, id raft.GroupID) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	r, image := replica{id, node}, l.image()
	_, behind := l.behind[r]
	return behind || l.seen[node] != l.process(node, image) || added(r, l.seenImage, image)
}

// added reports whether a reassignment between two images may have added a replica.
func added(r replica, before, after *metadata.Image) bool {
	if before == after {
		return false
	}
	was, _ := before.Partition(r.group.Topic, r.group.Partition)
	is, _ := after.Partition(r.group.Topic, r.group.Partition)
	return is.Epoch != was.Epoch && (!slices.Contains(was.Replicas, r.node) || slices.Contains(is.Adding, r.node))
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
		if q := l.newRound(); len(q.open) > 0 || time.Since(asked) >= laggardsRest {
			asked = time.Now()
			l.update(ctx, q, brokers(), peers)
		}
	})
}

// update asks the brokers once. Rounds must not overlap: an answer is about the processes and
// assignments that were seen when its round began.
func (l *laggards) update(ctx context.Context, q round, brokers []raft.NodeID, peers *peer.Peers) {
	l.learn(q, peers.Node(), l.isrReport(q.open))
	peer.CallEach(ctx, peers, brokers, inSyncService, q.open, func(node raft.NodeID, v isrReport, err error) {
		if err == nil {
			l.learn(q, node, v)
		}
	})
}

// suspect adds the replicas on nodes that have restarted, and those that reassignments have added.
// The caller holds l.mu.
func (l *laggards) suspect() {
	image := l.image()
	for node := range image.Brokers {
		if now := l.process(node, image); now != l.seen[node] {
			l.seen[node] = now
			l.addAll(node, image)
		}
	}
	if image == l.seenImage {
		return
	}
	for _, c := range metadata.ChangedTopics(l.seenImage, image) {
		for n := 0; c.After != nil && n < len(c.After.Partitions); n++ {
			for _, node := range c.After.Partitions[n].Replicas {
				if r := (replica{groupOf(c.After.ID, int32(n)), node}); added(r, l.seenImage, image) {
					l.behind[r] = struct{}{}
				}
			}
		}
	}
	l.seenImage = image
}

// round is one request to all brokers, with their answers so far.
type round struct {
	open      isrRequest // the replicas in question that no broker has reported as behind
	confirmed confirmations
	answered  map[raft.NodeID]bool
}

// newRound returns a round about the replicas that are behind and whose nodes are alive. It first
// notes restarts and reassignments, and removes the replicas that are no longer assigned.
func (l *laggards) newRound() round {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspect()
	q := round{isrRequest{}, confirmations{}, map[raft.NodeID]bool{}}
	for r := range l.behind {
		if p, _ := l.seenImage.Partition(r.group.Topic, r.group.Partition); !slices.Contains(p.Replicas, r.node) {
			delete(l.behind, r)
		} else if l.alive(r.node) {
			q.open[r] = isrQuery{l.seen[r.node].incarnation, p.Epoch}
		}
	}
	return q
}

// Suspect counts all replicas on a node as behind until their leaders say otherwise, as a restart
// of the node does. It is for tests.
func (v *View) Suspect(node raft.NodeID) {
	v.laggards.mu.Lock()
	defer v.laggards.mu.Unlock()
	v.laggards.addAll(node, v.Image())
}

// addAll adds all replicas on a node. The caller holds l.mu.
func (l *laggards) addAll(node raft.NodeID, image *metadata.Image) {
	for _, t := range image.Topics() {
		for n := range t.Partitions {
			if slices.Contains(t.Partitions[n].Replicas, node) {
				l.behind[replica{groupOf(t.ID, int32(n)), node}] = struct{}{}
			}
		}
	}
}

// learn records the answer of a broker. The word of a leader does not count if a later epoch is
// known, or if another broker has just said the opposite.
//
// It also counts only once the replica's own node has answered in the same round. A link outlives
// its process for a while, so the request and the confirmation may both be about a process that
// has ended. If the node's next process answers, the link shows the restart.
func (l *laggards) learn(q round, from raft.NodeID, v isrReport) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q.answered[from] = true
	for r, epoch := range v.confirmed {
		q.confirmed[r] = max(q.confirmed[r], epoch)
	}
	for r, epoch := range q.confirmed {
		if _, open := q.open[r]; open && q.answered[r.node] && epoch >= l.leader(r.group).Epoch {
			delete(l.behind, r)
		}
	}
	for _, r := range v.behind {
		l.behind[r] = struct{}{}
		delete(q.open, r)
	}
}

func (r *replica) fields(f *wire.Fields) {
	wire.ID(f, &r.group.Topic)
	wire.Int(f, &r.group.Partition)
	wire.Int(f, &r.node)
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
	KeepsUp(node raft.NodeID) bool
	LagTime(node raft.NodeID) time.Duration
}

// isBehind reports whether a follower of this node is behind. One that was in sync stays so until
// it has lacked a record for raft.MaxLag: the followers of a new partition need a moment for their first
// records. A leader that was just elected does not know, so it repeats the report of the leader
// before.
func (l *laggards) isBehind(g followers, r replica) bool {
	known := l.has(r.node, r.group)
	if g.IsNewTo(r.node) {
		return known
	}
	return !g.KeepsUp(r.node) && (known || g.LagTime(r.node) > raft.MaxLag)
}
