package raft

import (
	"context"
	"errors"
	"path"
	"strings"
	"sync"
	"syscall"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// withFaults returns a new cluster, and a fault injector for the log of each node.
func withFaults(t *testing.T, size int, conf log.Config) (*testCluster, []*vfs.Fault) {
	t.Helper()
	c := newTestCluster(t, size, conf)
	var faults []*vfs.Fault
	for _, n := range c.nodes {
		n.stop()
		f := vfs.NewFault(n.fs, nil)
		n.fs = f
		faults = append(faults, f)
	}
	for _, n := range c.nodes {
		n.start()
	}
	return c, faults
}

// Each node writes every byte of a record once, to one file, because the partition's log is the
// Raft log.
func TestRecordsAreWrittenOncePerNode(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	type written struct{ segments, other int64 }
	var mu sync.Mutex
	counts := make([]written, len(faults))
	for i, f := range faults {
		f.SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpWrite {
				mu.Lock()
				defer mu.Unlock()
				if strings.HasSuffix(op.Path, ".log") {
					counts[i].segments += int64(op.Bytes)
				} else {
					counts[i].other += int64(op.Bytes)
				}
			}
			return vfs.Verdict{}
		})
	}
	before := make([]int64, len(c.nodes))
	for i, n := range c.nodes {
		before[i] = n.plog.Size()
	}
	value := make([]byte, 16<<10)
	for range 200 {
		b := batch.Build([][]byte{value}, 1)
		if err := c.leader().group.Propose(batch.KindData, b).Wait(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	leader := c.leader()
	for i, n := range c.nodes {
		eventually(t, "the follower caught up", func() bool { return n.plog.LastIndex() == leader.plog.LastIndex() })
		mu.Lock()
		// The library's small entries preallocate space: up to the rest of a block or two.
		if got, want := counts[i].segments, n.plog.Size()-before[i]; got < want || got > want+8<<10 {
			t.Errorf("node %d: %d bytes written to segments for %d bytes of log", n.id, got, want)
		}
		if got, most := counts[i].other, n.plog.Size()/20; got > most {
			t.Errorf("node %d: %d bytes written beside the segments", n.id, got)
		}
		mu.Unlock()
	}
}

// After a failed fsync the kernel may drop the data that it could not write, and the next fsync may
// succeed. So the replica must never acknowledge again. The other replicas continue.
func TestFailedFsyncTakesTheReplicaOut(t *testing.T) {
	c, faults := withFaults(t, 3, everyAppend)
	want := c.write("a", 10)
	victim := c.leader()
	faults[victim.id-1].Inject(vfs.Fail(vfs.OpSync).On("*.log").Nth(1))
	err := victim.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("maybe")}, 1)).Wait(context.Background())
	if err == nil {
		t.Error("an append whose fsync failed was acknowledged")
	}
	if victim.plog.Failed() == nil {
		t.Fatal("the fault did not fire")
	}
	eventually(t, "the replica stopped", func() bool { return victim.group.Leadership().Leader == NoNode })
	err = victim.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("no")}, 1)).Wait(context.Background())
	if err == nil {
		t.Error("the failed replica took another entry")
	}
	want = append(want, c.write("b", 10)...)
	_, values := c.leader().content()
	if len(values) < len(want) || values[len(values)-1] != "b-9" {
		t.Errorf("the others have %d values, want at least %d", len(values), len(want))
	}
}

// On a full disk no partial batch is written, the proposal fails with the disk's error, and appends
// work again when there is space.
func TestFullDiskOnTheLeader(t *testing.T) {
	c, faults := withFaults(t, 1, everyAppend)
	want := c.write("a", 5)
	hits := faults[0].Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace).Half())
	leader := c.leader()
	err := leader.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("x")}, 1)).Wait(context.Background())
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("err = %v, want ENOSPC", err)
	}
	err = leader.group.Propose(batch.KindData, batch.Build([][]byte{[]byte("y")}, 1)).Wait(context.Background())
	if err == nil {
		t.Error("a write succeeded on a full disk")
	}
	if hits() == 0 {
		t.Fatal("the fault did not fire")
	}
	faults[0].Inject()
	want = append(want, c.write("b", 5)...)
	if _, values := c.leader().content(); len(values) != len(want) {
		t.Errorf("got %v, want %v", values, want)
	}
}

// A follower must not store an entry that was damaged on the network or in the leader's page cache.
func TestDamagedEntriesAreNotTaken(t *testing.T) {
	const attempts = 10
	for range attempts {
		looked := false
		if !t.Run("attempt", func(t *testing.T) { looked = damageAnEntry(t) }) || looked {
			return
		}
	}
	t.Fatalf("the leadership moved in each of %d attempts", attempts)
}

// damageAnEntry returns false if the leadership moved before the damage was done.
func damageAnEntry(t *testing.T) bool {
	c, faults := withFaults(t, 3, everyAppend)
	want := c.write("a", 3)
	c.same(want)
	leader := c.leader()
	segment := path.Join("log", "00000000000000000000.log")
	f, err := faults[leader.id-1].OpenFile(segment, false)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var behind *testNode
	for _, n := range c.nodes {
		if n != leader {
			behind = n
		}
	}
	behind.stop()
	position := leader.plog.Size()
	lost := c.write("b", 1)
	if c.leader() != leader {
		return false
	}
	flip := make([]byte, 1)
	if _, err := f.ReadAt(flip, position+batch.HeaderLen+8); err != nil {
		t.Fatal(err)
	}
	flip[0] ^= 4
	if _, err := f.WriteAt(flip, position+batch.HeaderLen+8); err != nil {
		t.Fatal(err)
	}
	behind.start()
	c.write("c", 1)
	if _, values := behind.content(); len(values) > len(want) {
		t.Errorf("the follower took %v after %v was damaged", values[len(want):], lost)
	}
	flip[0] ^= 4 // with the damage repaired, the follower catches up
	if _, err := f.WriteAt(flip, position+batch.HeaderLen+8); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the follower caught up", func() bool { return behind.plog.LastIndex() == c.leader().plog.LastIndex() })
	return true
}
