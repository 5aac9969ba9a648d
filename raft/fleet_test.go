package raft

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"balsa/internal/bytepool"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/vfs"
	"balsa/raft/internal/link"
)

// fleet is many groups on several hosts in a synctest bubble. Groups are numbered from 0.
type fleet struct {
	t     *testing.T
	pipes *pipes
	nodes map[NodeID]*fleetNode
	// voters returns the voters of a group, the preferred leader first.
	voters    func(group int) []NodeID
	termDelay time.Duration // of each transaction of the term stores
	slots     int           // 0: electionSlots

	lose atomic.Pointer[func(lostRequest) bool] // selects requests that never arrive
	// distance delays the requests to some nodes. Set it before the hosts start.
	distance map[NodeID]time.Duration
}

// lostRequest is a request on its way to another node.
type lostRequest struct {
	link.Frame
	from, to NodeID
	class    uint8
}

type fleetNode struct {
	*Host
	fleet        *fleet
	dir          string
	fs           vfs.FS
	transactions atomic.Int32
	hangs        atomic.Bool // its term store completes no transaction

	mu   sync.Mutex // guards logs
	logs []*log.Log
}

// newFleet returns a fleet whose hosts do not run yet. The preferred leaders rotate.
func newFleet(t *testing.T, size int, termDelay time.Duration) *fleet {
	t.Helper()
	f := &fleet{
		t: t, nodes: map[NodeID]*fleetNode{}, termDelay: termDelay,
		pipes: &pipes{listeners: map[NodeID]*pipeListener{}, cut: map[NodeID]bool{}, conns: map[net.Conn][2]NodeID{}},
	}
	f.voters = func(group int) []NodeID { return slices.Concat(f.ids()[group%size:], f.ids()[:group%size]) }
	for i := range size {
		f.nodes[NodeID(i+1)] = &fleetNode{fleet: f, dir: t.TempDir(), fs: vfs.NewMem()}
	}
	t.Cleanup(f.stop)
	return f
}

func (f *fleet) ids() (ids []NodeID) {
	for i := range len(f.nodes) {
		ids = append(ids, NodeID(i+1))
	}
	return ids
}

// start starts all hosts, without replicas, and waits for their links.
func (f *fleet) start() {
	listeners := map[NodeID]net.Listener{}
	for id := range f.nodes {
		listeners[id] = f.pipes.listen(id)
		f.pipes.isolate(id, false)
	}
	for id, n := range f.nodes {
		n.start(id, listeners[id])
	}
	time.Sleep(time.Millisecond)
}

// stop stops all hosts. None sees the death of another.
func (f *fleet) stop() {
	for id := range f.nodes {
		f.pipes.isolate(id, true)
	}
	for _, n := range f.nodes {
		n.stop()
	}
}

func (n *fleetNode) start(id NodeID, l net.Listener) {
	f := n.fleet
	h, err := NewHost(HostConfig{
		Node: id, Dir: n.dir, Listener: l, Logger: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, to NodeID, _ int) (net.Conn, error) { return f.dial(ctx, id, to) },
	})
	if err != nil {
		f.t.Fatal(err)
	}
	n.Host = h
	n.transactions.Store(0)
	h.elections.first.limit, h.elections.later.limit = f.slots, f.slots
	h.stable.BeforeCommit.Store(new(func(db *bbolt.DB) error {
		db.NoSync = true
		n.transactions.Add(1)
		for time.Sleep(f.termDelay); n.hangs.Load(); {
			time.Sleep(time.Second)
		}
		return nil
	}))
	for other := range f.nodes {
		h.Connect(other)
	}
}

func (n *fleetNode) stop() {
	if n.Host == nil {
		return
	}
	n.hangs.Store(false)
	if err := n.Close(); err != nil {
		n.fleet.t.Error(err)
	}
	for _, l := range n.logs {
		if err := l.Close(); err != nil {
			n.fleet.t.Error(err)
		}
	}
	n.Host, n.logs = nil, nil
}

// dial connects two nodes through a relay that can lose requests.
func (f *fleet) dial(ctx context.Context, from, to NodeID) (net.Conn, error) {
	far, err := f.pipes.dial(ctx, from, to)
	if err != nil {
		return nil, err
	}
	near, relay := net.Pipe()
	go func() {
		defer relay.Close()
		_, _ = io.Copy(relay, far)
	}()
	go func() {
		defer far.Close()
		r := lostRequest{from: from, to: to}
		for late := range readAhead(relay, f.distance[to]) {
			// In a bubble, timers that are due when they are made can crash the race detector.
			if wait := time.Until(late.due); wait > 0 {
				timers.Sleep(f.t.Context(), wait)
			}
			if r.Frame = late.Frame; r.Type == link.FrameHello {
				h, _ := link.DecodeHello(r.Body)
				r.class = h.Class
			}
			if lose := f.lose.Load(); lose == nil || !(*lose)(r) {
				_, _ = far.Write(frameBytes(r.Frame)) // after an error the other goroutine closes the relay
			}
		}
	}()
	return near, nil
}

type lateFrame struct {
	link.Frame
	due time.Time
}

// readAhead reads frames until the connection ends. Each is due after the delay.
func readAhead(r io.Reader, delay time.Duration) <-chan lateFrame {
	frames := make(chan lateFrame, 1024)
	go func() {
		defer close(frames)
		for pool := new(bytepool.Pool); ; {
			f, err := link.ReadFrame(r, pool, link.MaxFrame)
			if err != nil {
				return
			}
			frames <- lateFrame{f, time.Now().Add(delay)}
		}
	}()
	return frames
}

func frameBytes(f link.Frame) []byte {
	header := make([]byte, link.FrameHeaderLen)
	link.PutFrameHeader(header, f.Type, f.ID, len(f.Body))
	return append(header, f.Body...)
}

// loseRequests makes the network lose the selected requests from now on.
func (f *fleet) loseRequests(selected func(lostRequest) bool) { f.lose.Store(&selected) }

func fleetGroup(group int) GroupID { return GroupID{Topic: [16]byte{9}, Partition: int32(group)} }

// group returns the open replica of a group, or nil.
func (n *fleetNode) group(group int) *Group {
	if n.Host == nil {
		return nil
	}
	return n.lookup(fleetGroup(group))
}

// open opens the node's replicas of the groups from first to before end, as a broker does: 16 at a
// time, each of which takes at least the given time. It passes each replica to opened.
func (n *fleetNode) open(first, end int, takes time.Duration, opened func(*Group)) {
	defer n.Opening()()
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, 16)
	for group := first; group < end; group++ {
		voters := n.fleet.voters(group)
		if !slices.Contains(voters, n.node) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			time.Sleep(takes)
			l, saved, err := log.Open(fmt.Sprint(group), log.Options{FS: n.fs, Syncer: NewSyncer(1), Config: everyAppend, Now: time.Now})
			if err != nil {
				n.fleet.t.Error(err)
				return
			}
			n.mu.Lock()
			n.logs = append(n.logs, l)
			n.mu.Unlock()
			g, err := n.Open(GroupConfig{ID: fleetGroup(group), Log: l, Checkpoint: saved, Voters: voters, Machine: &recorder{}})
			if err != nil {
				n.fleet.t.Error(err)
				return
			}
			opened(g)
		})
	}
}

// open opens the groups from first to before end on all nodes, and starts their campaigns.
func (f *fleet) open(first, end int) { f.openWith(first, end, (*Group).CampaignIfLeaderless) }

func (f *fleet) openWith(first, end int, opened func(*Group)) {
	var wg sync.WaitGroup
	for _, n := range f.nodes {
		wg.Go(func() { n.open(first, end, 0, opened) })
	}
	wg.Wait()
}

// openQuietly opens the first groups on all nodes. It returns a function that starts their
// campaigns in order.
func (f *fleet) openQuietly(groups int) (campaign func()) {
	f.openWith(0, groups, func(*Group) {})
	return func() {
		for group := range groups {
			// The first voter begins last, or it might hand its rank to one that has no campaign
			// yet.
			for _, id := range slices.Backward(f.voters(group)) {
				f.nodes[id].group(group).CampaignIfLeaderless()
			}
			time.Sleep(time.Microsecond)
		}
	}
}

// leader returns the leadership of a group's ready leader, or one that is not ready.
func (f *fleet) leader(group int) Leadership {
	for _, n := range f.nodes {
		if g := n.group(group); g != nil && g.Leadership().Ready {
			return g.Leadership()
		}
	}
	return Leadership{Leader: NoNode}
}

// led returns how many of the groups from first to before end have a ready leader.
func (f *fleet) led(first, end int) (n int) {
	for group := first; group < end; group++ {
		if f.leader(group).Ready {
			n++
		}
	}
	return n
}

// awaitLeaders waits until the groups from first to before end have ready leaders, and returns how
// long that took.
func (f *fleet) awaitLeaders(first, end int) time.Duration {
	f.t.Helper()
	began := time.Now()
	for group := first; group < end; group++ {
		for !f.leader(group).Ready {
			if time.Since(began) > 2*yieldTimeout {
				f.t.Fatalf("group %d has no leader", group)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return time.Since(began)
}
