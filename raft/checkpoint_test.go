package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// startMover is a state machine that moves the log start, like a partition, while a checkpoint
// waits for the state machine.
type startMover struct {
	recorder
	group *Group
	moved chan struct{}
}

func (m *startMover) Apply(entries []Entry) {
	m.recorder.Apply(entries)
	if m.group == nil {
		return
	}
	g := m.group
	m.group = nil
	go func() { _ = g.Checkpoint() }() // it waits for this call to return
	for g.checkpoint.mu.TryLock() {
		g.checkpoint.mu.Unlock()
		time.Sleep(time.Millisecond) // until the other goroutine has the lock
	}
	g.SetLogStart(1)
	close(m.moved)
}

// A checkpoint holds its lock while it waits for the state machine. The state machine must be able
// to move the log start without that lock.
func TestLogStartMovesDuringCheckpoint(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	c.write("a", 1)
	g := c.nodes[0].group
	m := &startMover{group: g, moved: make(chan struct{})}
	g.state.mu.Lock()
	g.state.machine = m
	g.state.mu.Unlock()
	go c.write("b", 1)
	select {
	case <-m.moved:
	case <-time.After(20 * time.Second):
		panic("the state machine and the checkpoint wait for each other") // the group could not be closed, so the test cannot end in order
	}
}

// Segments below the log start are deleted soon, even if the log does not grow, or has little data
// compared to the state.
func TestCheckpointFreesSpace(t *testing.T) {
	conf := everyAppend
	conf.SegmentBytes = 200
	c := newTestCluster(t, 1, conf)
	c.write("a", 10)
	n := c.nodes[0]
	g := n.group
	if err := g.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	c.write("b", 1)
	g.checkpoint.mu.Lock()
	g.checkpoint.stateSize = 1 << 20
	g.checkpoint.mu.Unlock()
	now := time.Now()
	if g.checkpointDue(now.Add(checkpointAge + time.Second)) {
		t.Error("a large state is saved although next to nothing happened")
	}
	g.SetLogStart(8)
	if g.checkpointDue(now) || !g.checkpointDue(now.Add(checkpointAge+time.Second)) {
		t.Error("what is below the log start is not deleted in time")
	}
	n.space.Store(uint32(SpaceLow))
	if !g.checkpointDue(now.Add(2 * time.Second)) {
		t.Error("it is deleted no sooner when the disk is full")
	}
	if err := g.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	if first := n.plog.FirstOffset(); first == 0 || g.checkpointDue(now.Add(checkpointAge+time.Second)) {
		t.Errorf("after a checkpoint the log begins at offset %d", first)
	}
}

// A process may end between a checkpoint and its trim. An idle follower then gets no further entry.
func TestTrimIsResumedAfterAStart(t *testing.T) {
	conf := everyAppend
	conf.SegmentBytes = 200
	c := newTestCluster(t, 1, conf)
	c.write("a", 10)
	g := c.nodes[0].group
	if err := g.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	g.checkpoint.mu.Lock()
	g.checkpoint.opened(g.checkpoint.index, g.plog)
	g.checkpoint.mu.Unlock()
	g.SetLogStart(8)
	if !g.checkpointDue(time.Now().Add(checkpointAge + time.Second)) {
		t.Error("the segments below the log start stay")
	}
}

// After a crash the replica would have the saved log start without its segments, and take that for damage.
func TestTrimStopsAtTheSavedLogStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf := everyAppend
		conf.SegmentBytes = 200
		c, disks := newBubbleCluster(t, 1, conf, Timing{})
		defer c.stop()
		c.write("a", 10)
		n := c.leader()
		disks[0].SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpRename { // the state is captured and written
				n.group.SetLogStart(8)
			}
			return vfs.Verdict{}
		})
		if err := n.group.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		if first := n.plog.FirstOffset(); first != 0 {
			t.Errorf("the log begins at offset %d, but the saved state at 0", first)
		}
		time.Sleep(3 * checkpointAge)
		if n.plog.FirstOffset() == 0 {
			t.Error("no later checkpoint deletes the segments")
		}
	})
}

// The library does not pass no-ops and barriers to the state machine. A segment that ends with them
// must still be deleted, even if they were committed later than its records.
func TestBarrierKeepsNoSpace(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	n := c.nodes[0]
	g := n.group
	barrier := func() {
		t.Helper()
		if err := g.raft.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the library is done with it", func() bool { return g.handled() == n.plog.LastIndex() })
	}
	drain := func() {
		t.Helper()
		g.SetLogStart(n.plog.NextOffset())
		if rolled, err := n.plog.RollDrained(n.plog.NextOffset(), 1); err != nil || !rolled {
			t.Fatalf("rolled: %t, %v", rolled, err)
		}
	}
	checkpoint := func() {
		t.Helper()
		if err := g.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		if n.plog.Size() != 0 {
			t.Errorf("%d bytes are left", n.plog.Size())
		}
	}
	c.write("a", 3)
	barrier()
	drain()
	checkpoint()

	c.write("b", 3)
	if err := g.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	barrier()
	later := time.Now().Add(checkpointAge + time.Second)
	if g.checkpointDue(later) {
		t.Error("a barrier alone is worth a checkpoint")
	}
	drain()
	if !g.checkpointDue(later) {
		t.Error("the segment is not deleted")
	}
	checkpoint()
	if g.checkpointDue(later) {
		t.Error("there is always another checkpoint to be made")
	}
}

// Thousands of partitions with few records must not keep the disk busy with their positions.
func TestLittleGrowthIsSavedRarely(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	c.write("a", 1)
	g := c.nodes[0].group
	if err := g.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	c.write("b", 1)
	now := time.Now()
	if g.checkpointDue(now.Add(2 * checkpointAge)) {
		t.Error("one record is worth a checkpoint")
	}
	if !g.checkpointDue(now.Add(g.littleAge() + time.Second)) {
		t.Error("the position is never saved")
	}
	if err := g.Propose(batch.KindData, batch.Build([][]byte{make([]byte, checkpointLittle)}, 1)).Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if g.checkpointDue(now) || !g.checkpointDue(now.Add(checkpointAge+time.Second)) {
		t.Error("the position of a growing log is not saved in time")
	}
}

// After a restart each replica gets the entry of a new leader. Thousands of them must not save
// their positions for that at once.
func TestRestartedReplicaSavesNoCheckpointAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		n := c.nodes[0]
		c.write("a", 1)
		n.stop()
		n.start()
		saved := func() log.Index {
			n.group.checkpoint.mu.Lock()
			defer n.group.checkpoint.mu.Unlock()
			return n.group.checkpoint.index
		}
		before := saved()
		c.write("b", 1)
		time.Sleep(55 * time.Second)
		if saved() != before {
			t.Error("the position is saved within a minute")
		}
		time.Sleep(75 * time.Second)
		if saved() == before {
			t.Error("the position is not saved")
		}
	})
}

// A node that is killed again and again, each time before a checkpoint is due, must not read more
// at each start.
func TestRepeatedKillsDoNotLengthenTheStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		n := c.nodes[0]
		mem := vfs.NewMem()
		n.stop()
		n.fs, n.dir = mem, t.TempDir() // a new node, on a disk that the test can copy as a kill leaves it
		n.start()
		const perRun = checkpointBacklog * 2 / 3
		for run := range 6 {
			c.write("a", perRun)
			time.Sleep(2 * time.Second)
			mem = mem.Kill()
			n.stop()
			n.fs = mem
			n.start()
			n.group.checkpoint.mu.Lock()
			backlog := n.plog.LastIndex() - n.group.checkpoint.index
			n.group.checkpoint.mu.Unlock()
			if backlog > checkpointBacklog+perRun {
				t.Fatalf("start %d reads %d entries again", run+1, backlog)
			}
		}
	})
}

// Thousands of new queues would each save a position for the few entries of their creation.
func TestLogWithoutRecordsNeedsNoCheckpoint(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	g, later := c.nodes[0].group, time.Now().Add(time.Hour)
	propose := func(n int) {
		t.Helper()
		eventually(t, "a leader", func() bool { return g.Leadership().Ready })
		for range n {
			if err := g.Propose(batch.KindShare, []byte("x")).Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if propose(1); g.checkpointDue(later) {
		t.Error("a position is saved for one internal entry")
	}
	if propose(checkpointFew); !g.checkpointDue(later) {
		t.Error("no position is saved for many internal entries")
	}
}
