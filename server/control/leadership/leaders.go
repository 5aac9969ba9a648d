package leadership

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

const (
	// announcePause is the least time between two announcements, so that many changes share one.
	announcePause = 10 * time.Millisecond
	// announceAll is how often a broker announces all its leaderships, in case a broker missed a
	// change.
	announceAll = 10 * time.Second
)

// Table has the leader of each group as far as this broker knows: from its own replicas, and
// from the announcements of other brokers. Higher epochs replace lower ones, so announcements may
// arrive in any order.
type Table struct {
	node    raft.NodeID
	elected atomic.Int64
	// assigned reports whether a group has a replica on this node.
	assigned func(raft.GroupID) bool

	mu      sync.RWMutex // guards the fields below
	leaders map[raft.GroupID]raft.Leadership
	news    map[raft.GroupID]log.Epoch // led by this node, but not announced yet
	unled   map[raft.GroupID]unled
	wake    chan struct{}
	learned chan struct{} // closed and replaced when a leader becomes known
}

// NewTable returns the empty Table of a broker.
func NewTable(node raft.NodeID, image func() *metadata.Image) *Table {
	return &Table{
		node: node, leaders: map[raft.GroupID]raft.Leadership{}, news: map[raft.GroupID]log.Epoch{},
		unled: map[raft.GroupID]unled{},
		wake:  make(chan struct{}, 1), learned: make(chan struct{}),
		assigned: func(id raft.GroupID) bool {
			p, _ := image().Partition(id.Topic, id.Partition)
			return slices.Contains(p.Replicas, node)
		},
	}
}

// Changed records a change of leadership that a local replica reports. It does not block.
func (t *Table) Changed(id raft.GroupID, l raft.Leadership) {
	if l.Leader == t.node && !l.Ready { // ready comes later, in the same epoch
		t.elected.Add(1)
	}
	t.mu.Lock()
	t.learn(id, l)
	t.noteUnled(id, l)
	announce := l.Leader == t.node && l.Ready
	if announce {
		t.news[id] = l.Epoch
	}
	t.mu.Unlock()
	if announce {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
}

// Elected returns how many elections this broker has won.
func (t *Table) Elected() int64 { return t.elected.Load() }

// learn records a leadership unless a later epoch is known. An epoch has only one leader, so a
// known leader is not replaced by "no leader" in the same epoch. The caller holds t.mu.
func (t *Table) learn(id raft.GroupID, l raft.Leadership) {
	old, ok := t.leaders[id]
	if ok && (l.Epoch < old.Epoch || l.Epoch == old.Epoch && l.Leader == raft.NoNode) {
		return
	}
	t.leaders[id] = l
	if l.Leader != raft.NoNode {
		close(t.learned)
		t.learned = make(chan struct{})
	}
}

// await waits until the leaders of all groups are known, or ctx ends.
func (t *Table) await(ctx context.Context, groups []raft.GroupID) {
	for _, id := range groups {
		for {
			t.mu.RLock()
			l, known := t.leaders[id]
			learned := t.learned
			t.mu.RUnlock()
			if known && t.serves(l) {
				break
			}
			select {
			case <-learned:
			case <-ctx.Done():
				return
			}
		}
	}
}

// serves reports whether a leadership has a leader that clients can use.
func (t *Table) serves(l raft.Leadership) bool {
	return l.Leader != raft.NoNode && (l.Leader != t.node || l.Ready)
}

// Leader returns the leader of a partition, or NoNode if it is unknown.
func (t *Table) Leader(topic metadata.TopicID, p int32) raft.Leadership {
	return t.get(groupOf(topic, p))
}

func (t *Table) get(id raft.GroupID) raft.Leadership {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l, ok := t.leaders[id]
	if !ok {
		return raft.Leadership{Leader: raft.NoNode}
	}
	return l
}

// Forget removes the groups of deleted topics.
func (t *Table) Forget(changes []metadata.TopicChange) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range changes {
		if c.After != nil {
			continue
		}
		for n := range c.Before.Partitions {
			delete(t.leaders, groupOf(c.Before.ID, int32(n)))
		}
	}
}

// led returns all groups that this node leads, with their epochs.
func (t *Table) led() map[raft.GroupID]log.Epoch { return t.ledBy(t.node) }

// ledBy returns all groups whose last known leader is node, with their epochs.
func (t *Table) ledBy(node raft.NodeID) map[raft.GroupID]log.Epoch {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := map[raft.GroupID]log.Epoch{}
	for id, l := range t.leaders {
		if l.Leader == node && t.serves(l) {
			all[id] = l.Epoch
		}
	}
	return all
}

// announce tells the other brokers which groups this node leads, until ctx ends.
func (t *Table) announce(ctx context.Context, brokers func() []raft.NodeID, peers *peer.Peers) {
	repeat := time.NewTicker(announceAll)
	defer repeat.Stop()
	for {
		var news map[raft.GroupID]log.Epoch
		select {
		case <-ctx.Done():
			return
		case <-repeat.C:
			news = t.led()
		case <-t.wake:
			t.mu.Lock()
			news, t.news = t.news, map[raft.GroupID]log.Epoch{}
			t.mu.Unlock()
		}
		if len(news) > 0 {
			peer.CallEach(ctx, peers, brokers(), leadersService, news, func(raft.NodeID, leaderships, error) {})
			timers.Sleep(ctx, announcePause)
		}
	}
}

// ask requests the leaderships of other brokers whose announcements this one may have missed.
func (t *Table) ask(ctx context.Context, brokers []raft.NodeID, peers *peer.Peers) {
	peer.CallEach(ctx, peers, brokers, leadersService, leaderships{}, func(node raft.NodeID, led leaderships, err error) {
		if err == nil {
			t.record(node, led)
		}
	})
}

// serve records an announcement. An empty one is a request, and the answer has the groups that
// this node leads.
func (t *Table) serve(_ context.Context, from raft.NodeID, led leaderships) (leaderships, error) {
	if len(led) == 0 {
		return t.led(), nil
	}
	t.record(from, led)
	return nil, nil
}

func (t *Table) record(leader raft.NodeID, led leaderships) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, epoch := range led {
		if !raft.PlausibleEpoch(int32(epoch)) {
			continue // it would hide all later leaders
		}
		if t.leaders[id].Leader == raft.NoNode && !t.assigned(id) {
			// A replica that missed its removal stands for election in epochs that the group may
			// never reach.
			delete(t.leaders, id)
		}
		t.learn(id, raft.Leadership{Leader: leader, Epoch: epoch, Ready: true})
	}
}

const leadersService peer.Service[leaderships, leaderships] = peer.Leaders

// leaderships are the groups that a broker leads, with their epochs. The answer to an announcement
// is nil and has no bytes.
type leaderships map[raft.GroupID]log.Epoch

// Fields implements wire.Message.
func (l *leaderships) Fields(f *wire.Fields) {
	if !f.Nothing(*l == nil) {
		groupFields(f, (*map[raft.GroupID]log.Epoch)(l))
	}
}

// groupFields describes a message that ends with groups and an epoch for each.
func groupFields(f *wire.Fields, groups *map[raft.GroupID]log.Epoch) {
	f.Version(1)
	wire.Entries(f, groups, func(id *raft.GroupID, epoch *log.Epoch) {
		wire.ID(f, &id.Topic)
		wire.Fixed32(f, &id.Partition)
		wire.Fixed32(f, epoch)
	})
}

// groupOf returns the Raft group of a partition.
func groupOf(topic metadata.TopicID, partition int32) raft.GroupID {
	return raft.GroupID{Topic: topic, Partition: partition}
}
