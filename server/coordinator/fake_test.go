package coordinator

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
	"balsa/server/metadata"
)

// fakeRaft is a replicated log with any number of state machines. It takes time to commit a
// proposal. All time is synctest's.
type fakeRaft struct {
	delay time.Duration

	mu       sync.Mutex
	machines []raft.StateMachine
	current  raft.Leadership
	waiting  []*fakeProposal // not committed yet
	entries  [][]byte        // committed
	next     log.Offset      // the offset of the next entry
	trimmed  int             // number of entries deleted from the beginning of the log
	refuse   error           // the error for proposals, if not nil
	sizes    []int           // number of records in each committed entry
	wg       sync.WaitGroup

	roundTrip time.Duration // of ConfirmLeadership
	rounds    int           // the calls of ConfirmLeadership
}

type fakeProposal struct {
	payload batch.Batch
	done    chan struct{}
	err     error
}

func (p *fakeProposal) Done() <-chan struct{} { return p.done }

func (p *fakeProposal) Wait(context.Context) error {
	<-p.done
	return p.err
}

func (p *fakeProposal) finish(err error) {
	p.err = err
	close(p.done)
}

// view is the Group of one node.
type view struct {
	*fakeRaft
	node raft.NodeID
}

func (v view) Leadership() raft.Leadership { return v.leadership() }

func (v view) ConfirmLeadership(_ context.Context, epoch log.Epoch) error {
	v.mu.Lock()
	l, roundTrip := v.current, v.roundTrip
	v.rounds++
	v.mu.Unlock()
	time.Sleep(roundTrip)
	if l.Leader != v.node || l.Epoch != epoch {
		return raft.ErrNotLeader
	}
	return nil
}

func (f *fakeRaft) leadership() raft.Leadership {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

func (f *fakeRaft) Replay(fn func(batch.Batch) error) (start log.Offset, err error) {
	f.mu.Lock()
	kept, start := f.entries[f.trimmed:], f.next
	f.mu.Unlock()
	for i, e := range kept {
		if i == 0 {
			start = batch.Batch(e).Header().BaseOffset
		}
		if err := fn(e); err != nil {
			return 0, err
		}
	}
	return start, nil
}

func (v view) Propose(kind batch.Kind, payload []byte) Proposal {
	p := &fakeProposal{payload: payload, done: make(chan struct{})}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.refuse != nil:
		p.finish(v.refuse)
	case v.current.Leader != v.node:
		p.finish(raft.ErrNotLeader)
	default:
		if kind != batch.KindData {
			panic("coordinators propose data only")
		}
		p.payload.Stamp(0, v.current.Epoch) // as the log does
		v.waiting = append(v.waiting, p)
		v.wg.Go(func() {
			time.Sleep(v.delay)
			v.commit(p)
		})
	}
	return p
}

// commit commits the waiting entries up to and including p.
func (f *fakeRaft) commit(p *fakeProposal) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.waiting) > 0 {
		q := f.waiting[0]
		f.waiting = f.waiting[1:]
		q.payload.Stamp(f.next, q.payload.Header().Epoch)
		f.next = q.payload.Header().NextOffset()
		f.entries = append(f.entries, q.payload)
		values, err := q.payload.Values()
		if err != nil {
			panic(err)
		}
		f.sizes = append(f.sizes, len(values))
		e := raft.Entry{Index: log.Index(len(f.entries)), Epoch: f.current.Epoch, Kind: batch.KindData, Payload: q.payload}
		for _, m := range f.machines {
			m.Apply([]raft.Entry{e})
		}
		q.finish(nil)
		if q == p {
			return
		}
	}
}

// elect makes node the leader of the next epoch. Entries in flight are committed if keep is set.
// Otherwise they are lost.
func (f *fakeRaft) elect(node raft.NodeID, keep bool) {
	f.mu.Lock()
	waiting := f.waiting
	if !keep {
		f.waiting = nil
	}
	f.mu.Unlock()
	if keep && len(waiting) > 0 {
		f.commit(waiting[len(waiting)-1])
		synctest.Wait() // the old leader sees the commit
	} else {
		for _, p := range waiting {
			p.finish(raft.ErrLeadershipLost)
		}
	}
	f.mu.Lock()
	f.current = raft.Leadership{Leader: node, Epoch: f.current.Epoch + 1, Ready: true}
	l := f.current
	f.mu.Unlock()
	for _, m := range f.machines {
		told := l
		m.LeadershipChanged(told)
	}
}

func (f *fakeRaft) setRefuse(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refuse = err
}

// testCluster has the nodes 1 to n and one or more shards.
type testCluster struct {
	t      *testing.T
	image  *metadata.Image
	shards []*fakeRaft
	hosts  map[raft.NodeID]*Host

	wg          sync.WaitGroup
	mu          sync.Mutex
	nextID      int64
	completions []txn.Completion // in the order of the calls of Complete
	hold        bool             // completions are not carried out
	shares      *fakeShares
	topics      fakeTopics
}

func (c *testCluster) Await(context.Context) {}

func (c *testCluster) Take() (int64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextID++
	return c.nextID + 4999, true
}

// complete writes markers to coordinator shards. There are no other partitions here.
func (c *testCluster) complete(ctx context.Context, _ raft.NodeID, completion txn.Completion, done func()) {
	c.mu.Lock()
	c.completions = append(c.completions, completion)
	hold := c.hold
	c.mu.Unlock()
	if hold {
		return
	}
	for _, p := range completion.Partitions {
		for p.Topic == metadata.CoordinatorTopic {
			leader := c.shards[p.Partition].leadership().Leader
			err := c.hosts[leader].EndTransaction(ctx, p.Partition, group.Marker{
				ProducerID: completion.ProducerID, ProducerEpoch: completion.Epoch, CoordinatorEpoch: completion.CoordinatorEpoch,
				Commit: completion.Commit, TransactionVersion: completion.Version,
			})
			if err == nil || ctx.Err() != nil {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	done()
}

func newTestCluster(t *testing.T, nodes, shards int) *testCluster {
	c := &testCluster{t: t, hosts: map[raft.NodeID]*Host{}, shares: newFakeShares()}
	topic := &metadata.Topic{ID: metadata.TopicID{9}, Name: "t", Partitions: make([]metadata.Partition, 3)}
	coordinators := &metadata.Topic{
		ID: metadata.CoordinatorTopic, Name: metadata.OffsetsTopic, Partitions: make([]metadata.Partition, shards),
	}
	c.image = metadata.NewImage().Apply(1, nil)
	c.image.SetTopic(topic)
	c.image.SetTopic(coordinators)
	for range shards {
		c.shards = append(c.shards, &fakeRaft{delay: time.Millisecond, current: raft.Leadership{Leader: raft.NoNode}})
	}
	for id := raft.NodeID(1); int(id) <= nodes; id++ {
		config := group.DefaultConfig()
		config.InitialRebalanceDelay = 100 * time.Millisecond
		h, err := New(Config{
			Node: id, Group: config, Txn: txn.DefaultConfig(), Image: func() *metadata.Image { return c.image },
			ProducerIDs: c, Complete: func(ctx context.Context, completion txn.Completion, done func()) {
				c.wg.Go(func() { c.complete(ctx, id, completion, done) })
			},
			Shares: c.shares, CreateTopics: c.topics.create, CommitTimeout: DefaultCommitTimeout, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		c.hosts[id] = h
		for n, s := range c.shards {
			s.machines = append(s.machines, h.Machine(int32(n)))
			h.attach(int32(n), view{s, id})
		}
	}
	for _, s := range c.shards {
		s.elect(1, false)
	}
	return c
}

func (c *testCluster) close() {
	for _, h := range c.hosts {
		h.Close()
	}
	c.wg.Wait()
	for _, s := range c.shards {
		s.wg.Wait()
	}
}

// ask sends a request and waits for the answer.
func (c *testCluster) ask(node raft.NodeID, req kmsg.Request) kmsg.Response {
	return c.hosts[node].Handle(context.Background(), group.Client{ID: "c", Host: "/127.0.0.1"}, req)
}

// start sends a request without waiting. The answer comes through the channel.
func (c *testCluster) start(node raft.NodeID, req kmsg.Request) <-chan kmsg.Response {
	answer := make(chan kmsg.Response, 1)
	go func() { answer <- c.ask(node, req) }()
	return answer
}

func commitRequest(id string, offset int64) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version = 8
	req.Group, req.Generation = id, -1
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = offset
	t := kmsg.NewOffsetCommitRequestTopic()
	t.Topic, t.Partitions = "t", []kmsg.OffsetCommitRequestTopicPartition{p}
	req.Topics = append(req.Topics, t)
	return req
}

func commitCode(r kmsg.Response) int16 {
	return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

func fetchRequest(version int16, ids ...string) *kmsg.OffsetFetchRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version = version
	if version < fetchGroups {
		req.Group = ids[0]
		t := kmsg.NewOffsetFetchRequestTopic()
		t.Topic, t.Partitions = "t", []int32{0}
		req.Topics = append(req.Topics, t)
		return req
	}
	for _, id := range ids {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = id
		t := kmsg.NewOffsetFetchRequestGroupTopic()
		t.Topic, t.Partitions = "t", []int32{0}
		g.Topics = append(g.Topics, t)
		req.Groups = append(req.Groups, g)
	}
	return req
}

func joinRequest(id, member string) *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = 3
	req.Group, req.MemberID = id, member
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 10_000, 60_000
	req.ProtocolType = "consumer"
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name = "range"
	req.Protocols = append(req.Protocols, p)
	return req
}

func syncRequest(id string, join *kmsg.JoinGroupResponse, members ...string) *kmsg.SyncGroupRequest {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version = 3
	req.Group, req.MemberID, req.Generation = id, join.MemberID, join.Generation
	for _, m := range members {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = m, []byte("of "+m)
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	return req
}

func heartbeatRequest(id string, join *kmsg.JoinGroupResponse) *kmsg.HeartbeatRequest {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version = 3
	req.Group, req.MemberID, req.Generation = id, join.MemberID, join.Generation
	return req
}

func snapshotOf(m raft.StateMachine) []byte {
	return slices.Concat(slices.Collect(m.StreamSnapshot())...)
}
