package partition

import (
	"errors"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/vfs"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// declareExclusive makes the fixture's topic an exclusive queue from its next start on.
func (f *fixture) declareExclusive() {
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: "t"}}
	q.Exclusive.Process.Node = 1
	f.image.Routing = f.image.Routing.Apply(routing.Change{Entry: q})
}

// newExclusiveQueue is newQueue for a queue that is exclusive from its beginning.
func newExclusiveQueue(t *testing.T) (*fixture, *vfs.Fault) {
	t.Helper()
	f := newFixture(t, map[string]string{"cleanup.policy": "ack", "segment.bytes": "1048576"})
	f.stop()
	disk := vfs.Injected(vfs.NewMem())
	f.fs, f.dir = disk, t.TempDir()
	f.declareExclusive()
	f.start()
	f.must(f.manager.RemoveOrphans(f.image))
	disk.Reset(nil)
	f.initialize()
	return f, disk
}

func (f *fixture) spilled() (bytes int) {
	dir := path.Join("data", ephemeralDir)
	names, _ := f.fs.ReadDir(dir)
	for _, name := range names {
		b, _ := f.fs.ReadFile(path.Join(dir, name))
		bytes += len(b)
	}
	return bytes
}

func TestExclusiveQueueNeedsNoFsync(t *testing.T) {
	f, disk := newExclusiveQueue(t)
	f.enqueue(value("a"), value("b"))
	f.want("first", f.receive("m", 2), "a/1", "b/1")
	f.must(f.acknowledge("m", share.Release, 1, 1))
	f.want("again", f.receive("m", 2), "b/2")
	if n := disk.Count(vfs.OpOpen).Ops; n > 0 {
		t.Errorf("a few small messages have opened %d files", n)
	}

	big := strings.Repeat("x", 100_000)
	for range 30 {
		f.enqueue(value(big))
	}
	if n := f.spilled(); n < 2_900_000 {
		t.Errorf("only %d of 3,000,000 bytes have left the memory", n)
	}
	for range 29 {
		f.want("large", f.receive("m", 1), big+"/1")
	}
	f.must(f.acknowledge("m", share.Accept, 0, 30))
	f.reclaim(NothingNeeded)
	f.must(f.partition().sweep(f.clock(), 1<<30))
	if n := f.spilled(); n > 1<<20 {
		t.Errorf("one message keeps %d bytes on disk", n)
	}
	f.want("last", f.receive("m", 1), big+"/1")

	known := f.host.Known()
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
	if n := disk.Count(vfs.OpSync).Ops + disk.Count(vfs.OpSyncDir).Ops; n > 0 || len(known) > 0 {
		t.Errorf("%d fsyncs, and terms of %v", n, known)
	}
	if n := f.spilled(); n > 0 || len(f.onDisk()) > 0 {
		t.Errorf("%d bytes and the logs %q are left", n, f.onDisk())
	}
}

func TestStartDeletesExclusiveQueue(t *testing.T) {
	f, disk := newExclusiveQueue(t)
	f.enqueue(value(strings.Repeat("x", 100_000)))
	disk.Inject(vfs.Fail(vfs.OpRemove)) // the files stay, as after a crash
	_ = f.manager.Close()
	f.stop()
	if disk.SetRule(nil); f.spilled() == 0 {
		t.Fatal("no file is left")
	}
	f.start()
	if _, _, end := f.partition().Offsets(); end > 0 || f.spilled() > 0 || len(f.manager.OutOfService()) > 0 {
		t.Errorf("offset %d, %d bytes, out of service: %v", end, f.spilled(), f.manager.OutOfService())
	}
}

func TestExclusiveQueueOfEarlierReleaseKeepsItsLog(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"))
	f.declareExclusive()
	f.restart()
	f.want("after the upgrade", f.receive("m", 1), "a/1")
}

func TestExclusiveQueueOnFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, disk := newExclusiveQueue(t)
		big := strings.Repeat("x", 100_000)
		f.enqueue(value("a"))
		p := f.partition()
		before := p.Leadership()
		disk.Inject(vfs.Fail(vfs.OpWrite).Half().With(vfs.ErrNoSpace))
		if _, err := f.produce(records(t, -1, -1, -1, big)); !errors.Is(err, kerr.NotLeaderForPartition) || p.Leads() {
			t.Fatalf("got %v; leads: %v", err, p.Leads())
		}
		disk.SetRule(nil)
		time.Sleep(time.Second)
		f.enqueue(value("b"))
		if now := p.Leadership(); now.Epoch <= before.Epoch {
			t.Errorf("epoch %d follows %d", now.Epoch, before.Epoch)
		}
		f.want("after the failure", f.receive("m", 3), "a/1", "b/1")
		f.stop()
	})
}
