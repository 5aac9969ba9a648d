package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft/internal/link"
)

// follower returns a running node that does not lead.
func (c *testCluster) follower() *testNode {
	c.t.Helper()
	leader := c.leader()
	for _, n := range c.nodes {
		if n != leader && n.host != nil {
			return n
		}
	}
	c.t.Fatal("no follower runs")
	return nil
}

// A restarted follower must learn the commit index even if nothing new is written. The leader must
// not rely on an acknowledgement of the follower's earlier process.
func TestRestartedFollowerLearnsCommitWithoutWrites(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	first := map[*testNode][]byte{}
	for _, n := range c.nodes {
		checkpoint, err := n.fs.ReadFile("log/checkpoint")
		if err != nil {
			t.Fatal(err)
		}
		first[n] = checkpoint
	}
	c.same(c.write("a", 5))
	leader := c.leader()
	for _, n := range c.nodes {
		if n == leader {
			continue
		}
		// With its first position the follower does not know that its entries are committed.
		n.stop()
		f, err := n.fs.OpenFile("log/checkpoint", true)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteAt(first[n], 0)
		if err = errors.Join(err, f.Truncate(int64(len(first[n]))), f.Close()); err != nil {
			t.Fatal(err)
		}
		n.start()
		eventually(t, "the follower applied everything again", func() bool { return n.machine.last() == leader.machine.last() })
	}
}

// slowStable is a term store in which the write of one term hangs.
type slowStable struct {
	hraft.StableStore
	at       uint64
	hit      chan struct{}
	release  chan struct{}
	hangOnce sync.Once
}

func (s *slowStable) SetUint64(key []byte, v uint64) error {
	if string(key) == "CurrentTerm" && v == s.at {
		s.hangOnce.Do(func() { close(s.hit); <-s.release })
	}
	return s.StableStore.SetUint64(key, v)
}

// A heartbeat of an older term must not undo a vote that the main loop grants at the same time.
// Otherwise the voter would acknowledge the deposed leader's entries.
func TestTermNeverFalls(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.same(c.write("a", 3))
	for _, n := range c.nodes[1:] {
		n.stop()
	}
	n := c.nodes[0]
	n.stop()
	slow := quick
	slow.Heartbeat = 30 * time.Second // so that no replica starts an election by itself
	host, err := NewHost(HostConfig{
		Node: 1, Dir: n.dir, Logger: slog.New(slog.DiscardHandler), Timing: slow,
		Dial: func(context.Context, NodeID, int) (net.Conn, error) { return nil, errors.New("no network here") },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	plog, checkpoint, err := log.Open("log", log.Options{FS: n.fs, Syncer: NewSyncer(1), Config: c.conf})
	if err != nil {
		t.Fatal(err)
	}
	defer plog.Close()
	inner := host.stable.Group(c.id.key())
	term, err := inner.GetUint64([]byte("CurrentTerm"))
	if err != nil {
		t.Fatal(err)
	}
	stable := &slowStable{StableStore: inner, at: term + 1, hit: make(chan struct{}), release: make(chan struct{})}
	state := &recorder{}
	g := host.newGroup(c.id, state)
	store, err := g.prepare(GroupConfig{ID: c.id, Log: plog, Checkpoint: checkpoint, Machine: state})
	if err != nil {
		t.Fatal(err)
	}
	if err := host.startGroup(g, host.timing.config(false), store, stable, g.snaps); err != nil {
		t.Fatal(err)
	}
	beat := make(chan hraft.RPCResponse, 1)
	g.trans.heartbeat(2, term+1, beat)
	<-stable.hit
	vote := make(chan hraft.RPCResponse, 1)
	g.trans.requests <- hraft.RPC{
		Command: &hraft.RequestVoteRequest{
			RPCHeader: rpcHeader(3), Term: term + 2, LastLogIndex: 1000, LastLogTerm: term, LeadershipTransfer: true,
		},
		RespChan: vote,
	}
	close(stable.release)
	<-beat
	if v, ok := (<-vote).Response.(*hraft.RequestVoteResponse); !ok || !v.Granted {
		t.Fatalf("the vote was not granted: %+v", v)
	}
	entry := make(chan hraft.RPCResponse, 1)
	var last hraft.Log
	if err := store.GetLog(uint64(plog.LastIndex()), &last); err != nil {
		t.Fatal(err)
	}
	g.trans.requests <- hraft.RPC{
		Command: &hraft.AppendEntriesRequest{
			RPCHeader: rpcHeader(2), Term: term + 1, PrevLogEntry: last.Index, PrevLogTerm: last.Term,
			Entries: []*hraft.Log{{Index: last.Index + 1, Term: term + 1, Type: hraft.LogNoop}},
		},
		RespChan: entry,
	}
	if a, ok := (<-entry).Response.(*hraft.AppendEntriesResponse); !ok || a.Success {
		t.Errorf("entries of term %d were acknowledged after a vote in term %d", term+1, term+2)
	}
	if now := g.raft.CurrentTerm(); now < term+2 {
		t.Errorf("the term is %d after a vote in %d", now, term+2)
	}
}

// A replicator that waits for a link may outlive its leader's term. A later leader may have
// replaced the entries that it should send. A follower must not accept them as entries of the old
// leader.
func TestEntriesThatWereReplacedAreRefused(t *testing.T) {
	for _, test := range []struct {
		term, chosen log.Epoch
		ok           bool
	}{
		{5, 5, true},
		{4, 5, false},
		{7, 5, false},
		{7, 7, false}, // a later leader replaced this entry and the one before it
		{2, 2, false},
	} {
		b := batch.Build([][]byte{[]byte("v")}, 1)
		b.Stamp(0, test.term)
		h := appendHeader{term: 5, prevIndex: 4, prevTerm: 3, count: 1, lastTerm: uint64(test.chosen), batches: true}
		_, _, err := decodeAppend(1, append(wire.Append(nil, &h), b...))
		if test.ok != (err == nil) || err != nil && !errors.Is(err, link.ErrMalformed) {
			t.Errorf("%+v: err = %v", test, err)
		}
	}
}

// A replica that lost its log but not its votes must not vote: it could elect a leader that lacks
// acknowledged records.
func TestReplicaThatLostItsLogStaysOut(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	n := c.follower()
	n.stop()
	n.fs = vfs.NewMem()
	n.startHost()
	plog, checkpoint, err := log.Open("log", log.Options{FS: n.fs, Syncer: NewSyncer(4), Config: c.conf})
	if err != nil {
		t.Fatal(err)
	}
	n.plog = plog
	_, err = n.host.Open(GroupConfig{ID: c.id, Log: plog, Checkpoint: checkpoint, Voters: c.voters(), Machine: &recorder{}})
	if !errors.Is(err, ErrLostLog) {
		t.Errorf("err = %v, want ErrLostLog", err)
	}
}

// divergedBehind stops a follower and appends entries to its log that no other node has.
func (c *testCluster) divergedBehind(entries int) *testNode {
	t := c.t
	t.Helper()
	d := c.follower()
	eventually(t, "the follower has all", func() bool { return d.plog.LastIndex() == c.leader().plog.LastIndex() })
	d.stop()
	plog, _, err := log.Open("log", log.Options{FS: d.fs, Syncer: NewSyncer(1), Config: c.conf})
	if err != nil {
		t.Fatal(err)
	}
	for range entries {
		b := batch.Build([][]byte{[]byte("lost")}, 1)
		if err := plog.Append([]batch.Batch{b}, []log.Epoch{plog.LastEpoch()}, log.FlushNow); err != nil {
			t.Fatal(err)
		}
	}
	if err := plog.Close(); err != nil {
		t.Fatal(err)
	}
	// Transfers make the next term later than that of the lost entries.
	leader := c.leader()
	for _, n := range c.nodes {
		if n != leader && n != d {
			_ = leader.group.TransferLeadership(context.Background(), n.id)
		}
	}
	return d
}

// The library removes conflicting entries and then appends their replacements. If the append fails,
// it still believes in the removed entries. The follower must catch up all the same.
func TestFailedAppendAfterTruncation(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	d := c.divergedBehind(5)
	c.write("b", 20)
	f := vfs.NewFault(d.fs, nil)
	f.Reset(func(op vfs.Op) bool { return strings.HasSuffix(op.Path, ".log") })
	hits := f.Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace).Nth(1))
	d.fs = f
	d.start()
	c.write("c", 5)
	eventually(t, "the follower caught up", func() bool { return d.plog.LastIndex() == c.leader().plog.LastIndex() })
	if hits() == 0 || f.Count(vfs.OpWrite).Ops < 2 {
		t.Error("the fault did not fire")
	}
}

// A disk that hangs returns no error. Its leader must stop its heartbeats, so that the others elect
// a new one.
func TestLeaderWithAHangingDiskIsReplaced(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	c.write("a", 3)
	stuck := c.leader()
	hang := make(chan struct{})
	faults[stuck.id-1].Inject(vfs.Hold(hang, vfs.OpSync).On("*.log"))
	stuck.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("x")}, 1))
	eventually(t, "another node leads", func() bool {
		for _, n := range c.nodes {
			if n != stuck && n.group.Leadership().Ready {
				return true
			}
		}
		return false
	})
	close(hang)
}

// flakyListener fails the first Accept, as if the process had no file descriptors left.
type flakyListener struct {
	net.Listener
	failed atomic.Bool
}

func (f *flakyListener) Accept() (net.Conn, error) {
	if f.failed.CompareAndSwap(false, true) {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return f.Listener.Accept()
}

func TestPeerListenerSurvivesAFailedAccept(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h, err := NewHost(HostConfig{
		Node: 1, Dir: t.TempDir(), Listener: &flakyListener{Listener: l}, Logger: slog.New(slog.DiscardHandler), Timing: quick,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	nc, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if _, err := testConn(nc).Greet(link.Hello{From: 2, To: 1, Incarnation: link.Anonymous}); err != nil {
		t.Errorf("no answer to hello: %v", err)
	}
}

// A preferred leader may open a group that was created while its node was down. It must not depose
// the group's leader.
func TestReturningPreferredLeaderDoesNotDepose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.write("a", 3)
		for c.leader().id == 1 {
			_ = c.leader().group.TransferLeadership(context.Background(), 2)
		}
		leader := c.leader()
		epoch := leader.group.Leadership().Epoch
		preferred := c.nodes[0].group
		if preferred.newCampaign(c.voters(), 0, campaignTimeout).preVote().wins {
			t.Error("the other voters do not tell that somebody leads")
		}
		eventually(t, "no campaign is under way", func() bool { return preferred.campaign.Load() == nil })
		preferred.leadership.Store(&Leadership{Leader: NoNode}) // as if it had just started
		done := make(chan struct{})
		go func() {
			defer close(done)
			campaignFirst(c, preferred, campaignTimeout)
		}()
		synctest.Wait() // by now it would have stood for election
		preferred.leadership.Store(&Leadership{Leader: leader.id, Epoch: epoch})
		<-done
		c.write("b", 3)
		if now := c.leader(); now != leader || now.group.Leadership().Epoch != epoch {
			t.Errorf("node %d led in epoch %d; now node %d leads in epoch %d",
				leader.id, epoch, now.id, now.group.Leadership().Epoch)
		}
	})
}

// The library reports a failed transfer before it accepts proposals again. TransferLeadership must
// not return in between: one proposal could be refused and the next accepted.
func TestFailedTransferIsOver(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	leader, target := c.leader(), c.follower()
	eventually(t, "the target has everything", func() bool { return leader.group.CaughtUp(target.id) })
	hang := make(chan hraft.Observation) // blocks the target's main loop when it should start an election
	observer := hraft.NewObserver(hang, true, nil)
	target.group.raft.RegisterObserver(observer)
	defer func() {
		over := make(chan struct{})
		defer close(over)
		go func() {
			for {
				select {
				case <-hang:
				case <-over:
					return
				}
			}
		}()
		target.group.raft.DeregisterObserver(observer)
	}()
	if err := leader.group.TransferLeadership(t.Context(), target.id); err == nil {
		t.Fatal("leadership went to a replica that hangs")
	}
	if err := leader.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("b")}, 1)).Wait(t.Context()); err != nil {
		t.Errorf("the first proposal after the transfer: %v", err)
	}
}

// A transfer blocks producers until it succeeds or fails, so it must not be tried with a replica
// that is out of service.
func TestCaughtUpKnowsReplicasThatAreOut(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	leader, out := c.leader(), c.follower()
	eventually(t, "the follower counts as caught up", func() bool { return leader.group.CaughtUp(out.id) })
	out.stop()
	out.startHost() // the node is alive, but the replica is not open
	eventually(t, "the leader notices that the replica is out, while its node is alive", func() bool {
		return leader.host.Alive(out.id) && !leader.group.CaughtUp(out.id)
	})
}

// A new leader does not know its followers before they answer. It stops waiting for one that does not.
func TestNewLeaderLearnsAboutItsFollowers(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	leader, out := c.leader(), c.follower()
	eventually(t, "all followers have answered", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n != leader && leader.group.IsNewTo(n.id) })
	})
	out.stop()
	out.startHost() // the node is alive, but the replica is not open
	next := c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n != leader && n != out })]
	eventually(t, "handed over", func() bool { return leader.group.TransferLeadership(t.Context(), next.id) == nil })
	eventually(t, "the new leader leads", func() bool { return next.group.Leadership().Leader == next.id })
	if !next.group.IsNewTo(out.id) {
		t.Error("the new leader claims to know a follower that has not answered")
	}
	eventually(t, "the new leader takes the follower for behind", func() bool {
		return !next.group.IsNewTo(out.id) && !next.group.CaughtUp(out.id)
	})
}

// A node may lose its leadership and win it again. Entries that it proposes for the earlier epoch
// must not be written: another leader may have written entries in between.
func TestDecisionsOfAnEarlierEpochAreRefused(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	want := c.write("a", 3)
	leader := c.leader()
	old := leader.group.Leadership().Epoch
	other := c.nodes[int(leader.id)%3]
	for _, to := range []NodeID{other.id, leader.id} { // it loses the leadership and wins it again
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		eventually(t, "handed over", func() bool {
			return c.leader().id == to || c.leader().group.TransferLeadership(ctx, to) == nil && c.leader().id == to
		})
		cancel()
		want = append(want, c.write(fmt.Sprintf("of %d", to), 1)...)
	}
	now := leader.group.Leadership()
	if now.Leader != leader.id || now.Epoch == old {
		t.Fatalf("leadership is %+v, was of epoch %d", now, old)
	}
	for _, kind := range []batch.Kind{batch.KindData, batch.KindLogStart} {
		payload := []byte("12345678")
		if kind == batch.KindData {
			payload = batch.Build([][]byte{[]byte("stale")}, 1)
		}
		if err := leader.group.ProposeIn(old, kind, payload).Wait(context.Background()); !errors.Is(err, ErrNotLeader) {
			t.Errorf("kind %d of an earlier epoch: %v", kind, err)
		}
	}
	fresh := batch.Build([][]byte{[]byte("fresh")}, 1)
	if err := leader.group.ProposeIn(now.Epoch, batch.KindData, fresh).Wait(context.Background()); err != nil {
		t.Errorf("an entry of this epoch: %v", err)
	}
	if after := leader.group.Leadership(); after != now {
		t.Errorf("leadership is %+v, was %+v: a refused entry is no reason to step down", after, now)
	}
	c.same(append(want, "fresh"))
}
