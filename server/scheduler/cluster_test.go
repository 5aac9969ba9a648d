package scheduler

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
	"balsa/server/partition"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const queueName = "jobs"

var queueID = metadata.TopicID{7}

// world is three nodes with the replicas of one partition, for a synctest bubble. Raft runs on the
// bubble's time. The nodes' clock is set by the test, so that a day costs no heartbeats.
type world struct {
	t        *testing.T
	nodes    []*node
	disputed atomic.Bool // no node may trust its clock

	mu      sync.Mutex // guards the fields below, and the marked fields of each node
	now     time.Time
	image   *metadata.Image
	changed chan struct{}
	blocked string
	links   []*link
}

type node struct {
	id        raft.NodeID
	dir       string
	disk      *vfs.Mem
	manager   *partition.Manager
	scheduler *Scheduler
	stop      func() // nil while the node is down

	listener *listener // guarded by world.mu
	cut      bool      // it has no connections; guarded by world.mu
	deaf     bool      // bytes for it are lost; guarded by world.mu
}

func newWorld(t *testing.T, now time.Time, schedules map[string]schedule.Definition) *world {
	t.Helper()
	w := &world{t: t, now: now, changed: make(chan struct{})}
	w.image = metadata.NewImage().Apply(1, []metadata.Record{metadata.TopicCreated{Topic: metadata.Topic{
		ID: queueID, Name: queueName, Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1, 2, 3}}},
		Configs: map[string]string{"cleanup.policy": "ack", "segment.bytes": "4096"},
	}}})
	for name, d := range schedules {
		w.set(name, &schedule.Stored{Definition: d, Since: now})
	}
	for id := range raft.NodeID(3) {
		w.nodes = append(w.nodes, &node{id: id + 1, dir: t.TempDir(), disk: vfs.NewMem(), cut: true})
	}
	w.startAll()
	t.Cleanup(func() { w.kill(w.nodes...) })
	w.must(w.replica(w.leader()).ShareInitialize(t.Context(), queueName, share.Epoch{}))
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("at %v: %v", w.clock(), err)
	}
}

// change changes the world, wakes the schedulers, and waits until all goroutines rest.
func (w *world) change(f func()) {
	w.mu.Lock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
	w.mu.Unlock()
	synctest.Wait()
}

func (w *world) setClock(to time.Time) { w.change(func() { w.now = to }) }

// set stores a schedule, or deletes it if s is nil.
func (w *world) set(name string, s *schedule.Stored) {
	record := metadata.ConfigChanged{Scope: metadata.ScopeGroup, Group: queueName, Key: schedule.ConfigPrefix + name}
	if s != nil {
		record.Value = new(s.String())
	}
	w.change(func() { w.image = w.image.Apply(w.image.Version+1, []metadata.Record{record}) })
}

func (w *world) clock() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

func (w *world) watch() (*metadata.Image, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.image, w.changed
}

func (w *world) isBlocked(*metadata.Image, string, string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.blocked
}

func (w *world) startAll() {
	for _, n := range w.nodes {
		if n.stop == nil {
			w.start(n)
		}
	}
}

func (w *world) start(n *node) {
	l := &listener{accepted: make(chan net.Conn), closed: make(chan struct{})}
	w.change(func() { n.listener, n.cut, n.deaf = l, false, false })
	logger, settings := slog.New(slog.DiscardHandler), config.Default()
	settings.ProducerIDExpiry = time.Second // so that a schedule would be forgotten, if it were an ordinary producer
	resolver := metadata.NewResolver(&settings)
	host, err := raft.NewHost(raft.HostConfig{
		Node: n.id, Dir: n.dir, Listener: l, Logger: logger,
		Dial: func(ctx context.Context, to raft.NodeID, _ int) (net.Conn, error) {
			return w.dial(ctx, n, w.nodes[to-1])
		},
	})
	w.must(err)
	manager, err := partition.NewManager(partition.ManagerConfig{
		Peers: new(peertest.Network).Node(1),
		Node:  n.id, Dir: ".", FS: n.disk, Syncer: raft.NewSyncer(4), Host: host, Resolver: resolver, Logger: logger, Now: w.clock,
		RetentionCheck: time.Second,
	})
	w.must(err)
	image, _ := w.watch()
	for id := range raft.NodeID(3) {
		host.Connect(id + 1)
	}
	manager.Sync(image)
	n.manager = manager
	p := w.replica(n)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { manager.Run(ctx) })
	n.scheduler = New(Config{
		Node: n.id, Watch: w.watch, Resolver: resolver, Blocked: w.isBlocked, Now: w.clock, Logger: logger,
		Replica:     func(metadata.TopicPartition) Replica { return p },
		ClockAgreed: func(time.Time) bool { return !w.disputed.Load() },
	})
	running.Go(func() { n.scheduler.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
		w.must(errors.Join(manager.Close(), host.Close()))
	}
}

// kill lets nodes lose power at the same moment.
func (w *world) kill(nodes ...*node) {
	for _, n := range nodes {
		w.isolate(n, true)
		n.disk = n.disk.Crash(uint64(w.clock().Unix()))
	}
	for _, n := range nodes {
		if n.stop != nil {
			n.stop()
		}
		n.stop = nil
	}
}

func (w *world) replica(n *node) *partition.Partition {
	p, err := n.manager.Get(queueID, 0)
	w.must(err)
	return p
}

// leader waits until a connected node leads, and its scheduler has had time to notice.
func (w *world) leader() *node {
	w.t.Helper()
	for range 1000 {
		for _, n := range w.nodes {
			if n.stop != nil && !n.cut && w.replica(n).Leads() {
				time.Sleep(retryBackoff)
				if synctest.Wait(); w.replica(n).Leads() {
					return n
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.t.Fatalf("no leader at %v", w.clock())
	return nil
}

// work receives and acknowledges all messages, has the queue delete them, and returns their ids.
func (w *world) work() (ids []string) {
	w.t.Helper()
	p := w.replica(w.leader())
	for {
		a, err := p.Delivery().Acquire(delivery.AcquireArgs{Group: queueName, Member: "worker", MaxRecords: 100, MaxBytes: 1 << 20, MinOne: true})
		if w.must(err); a == nil {
			break
		}
		got, err := a.Wait(w.t.Context())
		w.must(err)
		ids = append(ids, w.idsIn(got.Records)...)
		var acks []share.Ack
		for _, r := range got.Acquired {
			acks = append(acks, share.Ack{First: r.First, Last: r.Last, Types: []share.AckType{share.Accept}})
		}
		done, err := p.Delivery().Acknowledge(delivery.AcknowledgeArgs{Group: queueName, Member: "worker", Acks: acks})
		w.must(err)
		w.must(done.Wait(w.t.Context()))
	}
	_, end, _ := p.Offsets()
	_, err := p.DeleteRecords(w.t.Context(), end)
	w.must(err)
	return ids
}

// idsIn returns the deduplication id of each record.
func (w *world) idsIn(batches []byte) (ids []string) {
	for len(batches) > 0 {
		h, err := batch.ParseHeader(batches)
		w.must(err)
		records := batch.Batch(batches[:h.Length]).Records(1 << 20)
		for records.Next() {
			headers := map[string]string{}
			for _, h := range records.Record().Headers {
				headers[string(h.Key)] = string(h.Value)
			}
			if headers[schedule.NameHeader]+"@"+headers[schedule.TickHeader] != headers[schedule.IDHeader] {
				w.t.Errorf("the name and the tick are not those of the id: %v", headers)
			}
			ids = append(ids, headers[schedule.IDHeader])
		}
		records.Close()
		batches = batches[h.Length:]
	}
	return ids
}

// link is one end of a connection between two nodes.
type link struct {
	net.Conn

	w        *world
	from, to *node
}

func (l *link) Write(b []byte) (int, error) {
	l.w.mu.Lock()
	lost := l.to.deaf
	l.w.mu.Unlock()
	if lost {
		return len(b), nil
	}
	return l.Conn.Write(b)
}

func (w *world) dial(ctx context.Context, from, to *node) (net.Conn, error) {
	a, b := net.Pipe()
	near := &link{a, w, from, to}
	w.mu.Lock()
	l, cut := to.listener, from.cut || to.cut
	if !cut {
		w.links = append(w.links, near)
	}
	w.mu.Unlock()
	if cut {
		return nil, syscall.EHOSTUNREACH
	}
	select {
	case l.accepted <- &link{b, w, to, from}:
		return near, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isolate cuts a node off the network, or reconnects it.
func (w *world) isolate(n *node, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n.cut = cut
	var kept []*link
	for _, l := range w.links {
		if l.from.cut || l.to.cut {
			_ = l.Close()
		} else {
			kept = append(kept, l)
		}
	}
	w.links = kept
}

type listener struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
