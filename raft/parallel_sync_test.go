package raft

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/batch"
	"balsa/log/vfs"
)

// holdSyncs blocks fsyncs of segments until release is called or the test ends.
func holdSyncs(t *testing.T, faults ...*vfs.Fault) (release func()) {
	held := make(chan struct{})
	release = sync.OnceFunc(func() { close(held) })
	t.Cleanup(release)
	for _, f := range faults {
		f.Inject(vfs.Hold(held, vfs.OpSync).On("*.log"))
	}
	return release
}

func proposeValue(n *testNode, value string) *Proposal {
	return n.group.Propose(batch.KindData, batch.Build([][]byte{[]byte(value)}, 1))
}

// staysPending fails the test if a proposal is committed although the leader's disk does not have
// it.
func staysPending(t *testing.T, p *Proposal) {
	t.Helper()
	select {
	case <-p.Done():
		t.Errorf("it is committed (%v) before the leader's disk has it", p.Err())
	case <-time.After(100 * time.Millisecond): // correct code passes with any duration
	}
}

// Followers receive an entry while the leader still fsyncs it, but it is committed only after the
// leader's fsync.
func TestLeaderSyncsBesideReplication(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	c.write("a", 3)
	leader := c.leader()
	release := holdSyncs(t, faults[leader.id-1])
	before := leader.plog.LastIndex()
	p := proposeValue(leader, "slow")
	eventually(t, "the followers have it", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n.plog.DurableIndex() <= before && n != leader })
	})
	staysPending(t, p)
	for _, n := range c.nodes {
		if _, values := n.content(); len(values) != 4 {
			t.Errorf("node %d has %v", n.id, values)
		}
		if applied := n.machine.last(); applied >= leader.plog.LastIndex() {
			t.Errorf("node %d has applied it", n.id)
		}
	}
	release()
	if err := p.Wait(context.Background()); err != nil {
		t.Error(err)
	}
}

// A former leader may have entries that it has not fsynced. It must not acknowledge them to the
// next leader.
func TestFormerLeaderAcknowledgesWhatIsDurable(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	c.write("a", 3)
	former := c.leader()
	release := holdSyncs(t, faults[former.id-1])
	before := former.plog.LastIndex()
	p := proposeValue(former, "slow")
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n == former })
	eventually(t, "the others have it", func() bool {
		return former.plog.LastIndex() > before && others[0].plog.LastIndex() > before && others[1].plog.LastIndex() > before
	})
	others[0].group.campaignNow()
	var next *testNode
	eventually(t, "the leadership changed", func() bool {
		i := slices.IndexFunc(others, func(n *testNode) bool { return n.group.Leadership().Ready })
		if i >= 0 {
			next = others[i]
		}
		return i >= 0
	})
	if durable := former.plog.DurableIndex(); durable > before {
		t.Errorf("entry %d is durable on a disk that stands still", durable)
	}
	// The next leader sends an entry that the former one has already.
	info, err := next.plog.Info(before + 1)
	if err != nil {
		t.Fatal(err)
	}
	req := &hraft.AppendEntriesRequest{Entries: []*hraft.Log{{Index: uint64(before) + 1, Term: uint64(info.Header.Epoch)}}}
	asked := make(chan error, 1)
	go func() { asked <- former.group.trans.correctAnswer(req, &hraft.AppendEntriesResponse{Success: true}) }()
	select {
	case err := <-asked:
		t.Fatalf("an entry is acknowledged (%v) that is not durable", err)
	case <-time.After(100 * time.Millisecond):
	}
	release()
	if err := <-asked; err != nil {
		t.Error(err)
	}
	<-p.Done()
	c.same([]string{"a-0", "a-1", "a-2", "slow"})
}

// A leader without other voters fsyncs before it commits, because there is no acknowledgement to
// hold back.
func TestOnlyVoterSyncsFirst(t *testing.T) {
	c, faults := withFaults(t, 1, everyAppend)
	c.write("a", 3)
	leader := c.leader()
	release := holdSyncs(t, faults[0])
	p := proposeValue(leader, "slow")
	staysPending(t, p)
	release()
	if err := p.Wait(context.Background()); err != nil {
		t.Error(err)
	}
}

// GroupConfig.Appended is called as soon as the leader has written a record.
func TestAppendedIsToldBeforeCommit(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	c.write("a", 1)
	leader := c.leader()
	told := make(chan int64, 10)
	leader.group.state.store.appended = leader.group.host.afterAppend(func(n int64) { told <- n })
	release := holdSyncs(t, faults...)
	b := batch.Build([][]byte{[]byte("x")}, 1)
	size := int64(len(b))
	p := leader.group.Propose(batch.KindData, b)
	if n := <-told; n != size {
		t.Errorf("%d bytes were appended, want %d", n, size)
	}
	release()
	if err := p.Wait(context.Background()); err != nil {
		t.Error(err)
	}
}

// The power of all nodes fails again and again, while some disks are slow. The former leader starts
// only after the others have elected a new one. All acknowledged records must be there without it.
func TestPowerCut(t *testing.T) {
	for _, journaled := range []bool{false, true} {
		t.Run(fmt.Sprintf("journal=%v", journaled), func(t *testing.T) { testPowerCut(t, journaled) })
	}
}

func testPowerCut(t *testing.T, journaled bool) {
	rounds := 10
	if testing.Short() {
		rounds = 4
	}
	random := rand.New(rand.NewPCG(1, 2))
	c := newTestCluster(t, 3, everyAppend)
	disks := make([]*vfs.Mem, len(c.nodes))
	for i, n := range c.nodes {
		n.stop()
		n.journaled = journaled
		disks[i], _ = n.fs.(*vfs.Mem)
	}
	var acknowledged []string
	var leader *testNode
	for round := range rounds {
		var slow [3]time.Duration // the duration of an fsync
		for i, n := range c.nodes {
			slow[i] = time.Duration(random.IntN(4)) * time.Millisecond
			fault := vfs.Injected(disks[i], vfs.Delay(slow[i], vfs.OpSync))
			n.fs = fault
		}
		leader = c.startWithout(leader)
		var mu sync.Mutex
		var writers sync.WaitGroup
		stop, due := make(chan struct{}), make(chan struct{})
		cutNow := sync.OnceFunc(func() { close(due) })
		cutAt := len(acknowledged) + 20 + random.IntN(60)
		for w := range 4 {
			writers.Go(func() {
				defer cutNow() // if the leader has lost its place
				for i := 0; ; i++ {
					value := fmt.Sprintf("%d-%d-%d", round, w, i)
					if err := proposeValue(leader, value).Wait(context.Background()); err != nil {
						return
					}
					mu.Lock()
					select {
					case <-stop:
					default:
						acknowledged = append(acknowledged, value)
					}
					if len(acknowledged) >= cutAt {
						cutNow()
					}
					mu.Unlock()
				}
			})
		}
		<-due
		mu.Lock()
		close(stop) // later acknowledgements reach no client
		for i := range disks {
			disks[i] = disks[i].Crash(random.Uint64())
		}
		mu.Unlock()
		for _, n := range c.nodes {
			n.stop()
			n.forgetStop()
		}
		writers.Wait()
	}
	for i, n := range c.nodes {
		n.fs = disks[i]
	}
	_, values := c.startWithout(leader).content()
	kept := map[string]bool{}
	for _, v := range values {
		kept[v] = true
	}
	for _, v := range acknowledged {
		if !kept[v] {
			t.Errorf("%s was acknowledged and is lost", v)
		}
	}
	if len(acknowledged) < 10*rounds {
		t.Errorf("only %d values were acknowledged: the test proves little", len(acknowledged))
	}
}

// startWithout starts all nodes and returns the leader. If last is not nil, it is started after the
// others have elected a leader.
func (c *testCluster) startWithout(last *testNode) *testNode {
	c.t.Helper()
	for _, n := range c.nodes {
		if n != last {
			n.start()
		}
	}
	leader := c.leader()
	if last != nil {
		last.start()
	}
	return leader
}

// A former leader whose disk hangs must not be elected again, nor keep others from leading.
func TestStalledReplicaIsNotElected(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	c.write("a", 3)
	former := c.leader()
	holdSyncs(t, faults[former.id-1])
	proposeValue(former, "slow")
	syncing := &former.group.disk.syncing
	eventually(t, "the fsync is under way", syncing.isSet)
	long := time.Now().Add(-2 * stallLimit)
	syncing.at.Store(&long)
	eventually(t, "it stepped down", func() bool { return former.group.raft.State() != hraft.Leader })
	for _, n := range c.nodes {
		req := &hraft.RequestVoteRequest{Term: former.group.raft.CurrentTerm() + 1}
		err := former.group.trans.RequestVote(hraft.ServerID(n.id.server()), "", req, &hraft.RequestVoteResponse{})
		if !errors.Is(err, errStalled) {
			t.Errorf("it asks node %d for its vote: %v", n.id, err)
		}
	}
	eventually(t, "another leads", func() bool {
		former.group.campaignNow() // it always tries first
		if former.group.raft.State() == hraft.Leader {
			t.Error("the replica whose disk hangs was elected")
			return true
		}
		return slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n.group.Leadership().Ready && n != former })
	})
}
