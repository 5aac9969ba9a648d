package push

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const group = "jobs"

// world is three nodes in a synctest bubble. Node 1 leads one partition, whose entries commit at once.
// world is also the delivery.Log and the Guard.
type world struct {
	*testing.T
	image   *metadata.Image
	topic   *metadata.Topic
	plog    *log.Log
	engine  *delivery.Engine
	nodes   map[raft.NodeID]*node
	entries atomic.Int64

	mu        sync.Mutex // guards the fields below
	epoch     log.Epoch
	refuses   map[raft.NodeID]bool
	loses     func(from, to raft.NodeID, service uint8) (call, answer bool)
	calls     map[uint8]int
	denied    bool
	quotaFrom time.Time
}

// node is the peer.Transport of a Service.
type node struct {
	*Service
	world    *world
	id       raft.NodeID
	services map[uint8]raft.Service
}

func newWorld(t *testing.T) *world {
	plog, _, err := log.Open("log", log.Options{FS: vfs.NewMem(), Config: log.Config{SegmentBytes: 64 << 20}})
	w := &world{
		T: t, image: metadata.NewImage(), topic: &metadata.Topic{Name: group, ID: metadata.TopicID{9}},
		plog: plog, epoch: 1,
		nodes: map[raft.NodeID]*node{}, refuses: map[raft.NodeID]bool{}, calls: map[uint8]int{},
	}
	w.must(err)
	w.image.SetTopic(w.topic)
	logger := slog.New(slog.DiscardHandler)
	w.engine = delivery.New(t.Context(), delivery.Config{
		Topic: group, Log: w, IsQueue: func() bool { return true }, Delay: func() time.Duration { return 0 },
		GroupConfig: func(string) delivery.GroupConfig {
			return delivery.GroupConfig{Policy: share.Policy{LockMs: 30_000, DeliveryLimit: 1000, MaxLocks: 100_000}}
		},
		ConfigVersion: func() uint64 { return 1 }, Now: time.Now, Logger: logger,
	})
	w.must(w.engine.Initialize(t.Context(), group, share.Epoch{}, 0))
	var running sync.WaitGroup
	for id := raft.NodeID(1); id <= 3; id++ {
		w.image.Brokers[id] = metadata.Broker{}
		n := &node{world: w, id: id, services: map[uint8]raft.Service{}}
		n.Service, w.nodes[id] = New(Config{
			Peers: peer.New(n, logger), Trusted: true, Guard: w, Memory: delivery.NewMemory(64 << 10),
			Image:  func() *metadata.Image { return w.image },
			Leader: func(metadata.TopicID, int32) raft.Leadership { l, _ := w.Leadership(); return l },
			Refuses: func(id raft.NodeID) (refuses bool) {
				w.change(func() { refuses = w.refuses[id] })
				return refuses
			},
			Engine:  func(metadata.TopicPartition) (*delivery.Engine, error) { return w.engine, nil },
			Engines: func() []*delivery.Engine { return slices.Repeat([]*delivery.Engine{w.engine}, int(1/id)) },
		}), n
	}
	for _, n := range w.nodes {
		running.Go(func() { n.Run(t.Context()) })
	}
	t.Cleanup(func() {
		running.Wait()
		w.engine.Close()
		time.Sleep(time.Minute) // the timers of the bubble end
		w.must(plog.Close())
	})
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// cutOff loses all calls from and to a node; with 0, none.
func (w *world) cutOff(id raft.NodeID) {
	w.change(func() {
		w.loses = func(from, to raft.NodeID, _ uint8) (_, _ bool) { return from == id || to == id, false }
	})
}

func (w *world) elect() {
	w.change(func() { w.epoch++ })
	w.engine.WakeAll()
}

// produce writes one batch, as a partition does.
func (w *world) produce(n int) {
	b, err := batch.BuildRecords(make([]batch.Record, n), batch.BuildOptions{})
	w.must(err)
	term, _ := w.Leadership()
	w.engine.BeginProduce(term, w.plog.NextOffset())
	defer w.engine.EndProduce()
	w.must(w.plog.Append([]batch.Batch{b}, []log.Epoch{term.Epoch}, log.FlushNow))
	w.engine.Appended(int64(len(b)))
	h := b.Header()
	w.engine.HandOff(term, b, &h)
}

func (n *node) Node() raft.NodeID                    { return n.id }
func (n *node) Handle(service uint8, f raft.Service) { n.services[service] = f }

func (n *node) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	var call, answer bool
	n.world.change(func() {
		if n.world.calls[service]++; n.world.loses != nil {
			call, answer = n.world.loses(n.id, to, service)
		}
	})
	time.Sleep(time.Millisecond)
	if call {
		return nil, raft.ErrUnreachable
	}
	b, err := n.world.nodes[to].services[service](ctx, n.id, payload)
	if time.Sleep(time.Millisecond); answer {
		return nil, raft.ErrUnreachable
	}
	return b, err
}

func (w *world) Leadership() (l raft.Leadership, _ error) {
	w.change(func() { l = raft.Leadership{Leader: 1, Epoch: w.epoch, Ready: true} })
	return l, nil
}

func (w *world) LogStart() log.Offset        { return 0 }
func (w *world) HighWatermark() log.Offset   { return w.plog.NextOffset() }
func (w *world) ReadableEnd(bool) log.Offset { return w.plog.NextOffset() }
func (w *world) Compacted() bool             { return false }
func (w *world) HasSpace() bool              { return true }

func (w *world) Read(from, to log.Offset, maxBytes int, _ bool) (log.Slice, []log.AbortedTxn, error) {
	s, err := w.plog.Read(from, to, maxBytes, true)
	return s, nil, err
}

func (w *world) Propose(_ log.Epoch, entry []byte) delivery.Proposal {
	w.entries.Add(1)
	w.engine.Apply(0, entry)
	return committed{}
}

func (w *world) ProposeBehind(epoch log.Epoch, _ log.Offset, entry []byte) delivery.Proposal {
	return w.Propose(epoch, entry)
}

type committed struct{}

func (committed) Wait(context.Context) error { return nil }
func (committed) Settled() bool              { return true }
func (committed) Failed() bool               { return false }

func (w *world) AdmitPush(access.Caller, string, string, metadata.TopicID) (_ int, wait time.Duration, err error) {
	w.change(func() {
		if wait = time.Until(w.quotaFrom); w.denied {
			err = kerr.GroupAuthorizationFailed
		}
	})
	return 1 << 20, wait, err
}

func (w *world) ChargePush(access.Caller, string, metadata.TopicPartition, []share.Acquisition, int) {
}

// client is a Consumer with a prefetch count.
type client struct {
	sync.Mutex
	world    *world
	session  *Session
	prefetch int
	got      []string // as OFFSET/DELIVERIES
	held     []Lock
	lost     []Lock
	err      error
	stages   [Recalled + 1]int // how many acknowledgements have reached each
}

func (w *world) consume(at raft.NodeID, prefetch int, p Profile) *client {
	c := &client{world: w, prefetch: prefetch}
	c.Lock()
	c.session = w.nodes[at].Open(SessionConfig{Topic: w.topic, Group: group, Profile: p, Consumer: c, Mutex: c})
	attached := c.session.Attached()
	c.Unlock()
	<-attached
	return c
}

func (c *client) Demand(*Session) Demand        { return Demand{Messages: max(c.prefetch-len(c.held), 0)} }
func (c *client) Lost(_ *Session, locks []Lock) { c.lost = append(c.lost, locks...) }
func (c *client) Failed(_ *Session, err error)  { c.err = err }

func (c *client) Acknowledged(_ *Session, acks []Ack, stage Stage) { c.stages[stage] += len(acks) }

func (c *client) Deliver(_ *Session, messages []Message) int {
	messages = messages[:min(len(messages), c.Demand(nil).Messages)]
	for _, m := range messages {
		c.got = append(c.got, fmt.Sprintf("%d/%d", m.Offset, m.Lock.DeliveryCount))
		c.held = append(c.held, m.Lock)
	}
	return len(messages)
}

func (c *client) setPrefetch(n int) {
	c.Lock()
	defer c.Unlock()
	c.prefetch = n
	c.session.Refresh()
}

// acceptAll acknowledges the held messages.
func (c *client) acceptAll() {
	c.world.Helper()
	c.Lock()
	defer c.Unlock()
	for _, l := range c.held {
		ack := share.Ack{First: l.Offset, Last: l.Offset, Delivery: l.DeliveryCount}
		ack.Types = []share.AckType{share.Accept}
		_, err := c.world.engine.Acknowledge(delivery.AcknowledgeArgs{
			Group: group, Member: c.session.member, Acks: []share.Ack{ack},
		})
		c.world.must(err)
		c.session.Settled(l)
	}
	c.held = nil
	c.session.Refresh()
}

// want checks the deliveries since the last call.
func (c *client) want(want ...string) {
	c.world.Helper()
	c.Lock()
	defer c.Unlock()
	if !slices.Equal(c.got, want) {
		c.world.Errorf("got %v, want %v", c.got, want)
	}
	c.got = nil
}
