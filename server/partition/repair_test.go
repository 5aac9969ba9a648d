package partition

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
)

// place applies a later image. In it the fixture's topic has partition p, or does not exist if p
// has no replicas.
func (f *fixture) place(p metadata.Partition) {
	f.t.Helper()
	var r metadata.Record = metadata.PartitionChanged{Topic: topicID, Partition: p}
	if len(p.Replicas) == 0 {
		r = metadata.TopicDeleted{ID: topicID}
	}
	next := f.image.Apply(f.image.Version+1, []metadata.Record{r})
	f.image = next
	f.manager.Sync(next)
}

func (f *fixture) onDisk() []string {
	f.t.Helper()
	names, err := f.fs.ReadDir("data/logs")
	if err != nil {
		f.t.Fatal(err)
	}
	return names
}

func (f *fixture) group() *raft.Group {
	groups := f.manager.Groups()
	if len(groups) != 1 {
		f.t.Fatalf("%d replicas, want one", len(groups))
	}
	return groups[0]
}

// A replica that was moved away and comes back has forgotten its votes. So it joins its group
// without a vote, also after a restart, and even if the metadata lists it as a normal replica.
func TestReplicaThatReturnsJoins(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
		t.Fatal(err)
	}
	if err := f.manager.RemoveOrphans(f.image); err != nil {
		t.Fatal(err)
	}
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
	if names := f.onDisk(); len(names) > 0 {
		t.Errorf("left on disk: %v", names)
	}
	f.place(metadata.Partition{Replicas: []raft.NodeID{1, 2}, Epoch: 2})
	if !f.group().Joining() || len(f.group().Members()) > 0 {
		t.Errorf("joining %v, members %v", f.group().Joining(), f.group().Members())
	}
	if out := f.manager.OutOfService(); len(out) != 1 {
		t.Errorf("out of service: %v", out)
	}
	f.stop()
	f.start()
	if !f.group().Joining() {
		t.Error("a restart made it a member")
	}
	if err := f.manager.ForgetDeleted(f.image); err != nil {
		t.Fatal(err)
	}
	if known := f.host.Known(); len(known) != 1 {
		t.Errorf("the term store knows %v", known)
	}
	f.manager.mayDelete = true
	f.place(metadata.Partition{}) // the topic is deleted
	if known := f.host.Known(); len(known) != 0 {
		t.Errorf("of a deleted topic the term store knows %v", known)
	}
}

// A replica that is being added joins its group. A replica of a new topic founds it.
func TestAddedReplicaJoins(t *testing.T) {
	f := newFixture(t, nil)
	if f.group().Joining() {
		t.Error("the first replica joins")
	}
	f.stop()
	other := metadata.TopicID{8}
	topic := &metadata.Topic{ID: other, Name: "u", Partitions: []metadata.Partition{
		{Replicas: []raft.NodeID{1, 2}, Adding: []raft.NodeID{1}, Removing: []raft.NodeID{2}, Epoch: 1},
	}}
	image := metadata.NewImage()
	image.SetTopic(topic)
	f.image = image
	f.start()
	if !f.group().Joining() {
		t.Error("a replica that is added founds its group")
	}
}

// A starting node replays old images. None of them may delete data, because a later one may assign
// the replica again.
func TestReplayedImageDeletesNothing(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "kept")); err != nil {
		t.Fatal(err)
	}
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
	f.place(metadata.Partition{Replicas: []raft.NodeID{1}, Epoch: 3})
	if f.group().Joining() {
		t.Error("it joins although its data is there")
	}
	if got := f.values(0); len(got) != 1 || got[0] != "kept" {
		t.Errorf("values %v", got)
	}
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 4})
	if err := f.manager.RemoveOrphans(f.image); err != nil { // from now on images are current
		t.Fatal(err)
	}
	if names := f.onDisk(); len(names) > 0 {
		t.Errorf("left on disk: %v", names)
	}
}

// An open replica is rebuilt if its leader orders it, but not by an order for an earlier
// incarnation.
func TestRebuildOpenReplica(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
		t.Fatal(err)
	}
	id, life := raft.GroupID{Topic: topicID}, f.group().Incarnation()
	if err := f.manager.Rebuild(t.Context(), id, life+2); err == nil || f.group().Joining() {
		t.Errorf("obeyed an order for another life: %v", err)
	}
	if err := f.manager.Rebuild(t.Context(), id, life); err != nil {
		t.Fatal(err)
	}
	p, err := f.manager.Get(topicID, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, end := p.Offsets(); !f.group().Joining() || end != 0 {
		t.Errorf("joining %v, log end %d", f.group().Joining(), end)
	}
	if err := f.manager.Rebuild(t.Context(), id, life); err == nil {
		t.Error("obeyed an order that came late")
	}
	f.stop()
	f.start()
	if !f.group().Joining() {
		t.Error("a restart made it a member")
	}
}

// A replica is out of service during all of its rebuilding. Otherwise brokers would show it as in
// sync, and an administrator might stop a node that is still needed.
func TestRebuiltReplicaIsOutOfService(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
		t.Fatal(err)
	}
	f.stop()
	if err := f.fs.RemoveAll("data/logs/" + (raft.GroupID{Topic: topicID}).String()); err != nil {
		t.Fatal(err)
	}
	fault := vfs.NewFault(f.fs, nil)
	f.fs = fault
	f.start()
	looked := 0
	look := func(op vfs.Op) vfs.Verdict {
		looked++
		if out := f.manager.OutOfService(); len(out) != 1 {
			t.Errorf("in service while it is rebuilt: %s %s", op.Kind, op.Path)
		}
		return vfs.Verdict{}
	}
	rebuild := func(occurrence uint64) {
		t.Helper()
		fault.SetRule(look)
		err := f.manager.Rebuild(t.Context(), raft.GroupID{Topic: topicID}, occurrence)
		fault.SetRule(nil)
		if err != nil || looked == 0 {
			t.Fatalf("looked %d times: %v", looked, err)
		}
	}
	damage, _ := f.manager.Damaged(raft.GroupID{Topic: topicID})
	rebuild(damage)
	rebuild(f.group().Incarnation()) // this time it is open
}

// A leader's order or new metadata may come while the node stops. Nobody would close that replica.
func TestNothingOpensAfterClose(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
		t.Fatal(err)
	}
	id := raft.GroupID{Topic: topicID}
	f.stop()
	if err := f.fs.RemoveAll("data/logs/" + id.String()); err != nil {
		t.Fatal(err)
	}
	f.start()
	damage, _ := f.manager.Damaged(id)
	if err := f.manager.Close(); err != nil {
		t.Fatal(err)
	}
	if err := f.manager.Rebuild(t.Context(), id, damage); err == nil {
		t.Error("it was rebuilt")
	}
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
	f.place(metadata.Partition{Replicas: []raft.NodeID{1}, Epoch: 3})
	if f.manager.lookup(id) != nil {
		t.Error("it is open")
	}
}

// An order to rebuild applies to one occurrence of damage only.
func TestRebuildOnlyWhatIsDamaged(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
		t.Fatal(err)
	}
	id := raft.GroupID{Topic: topicID}
	if n, aside := f.manager.Damaged(id); n != 0 || aside {
		t.Errorf("damaged: %d, %v", n, aside)
	}
	if err := f.manager.Rebuild(t.Context(), id, 0); err == nil {
		t.Error("rebuilt a replica that is well")
	}
	f.stop()
	if err := f.fs.RemoveAll("data/logs/" + id.String()); err != nil {
		t.Fatal(err)
	}
	f.start()
	n, _ := f.manager.Damaged(id)
	if n == 0 {
		t.Fatal("a replica whose log is gone is not damaged")
	}
	if err := f.manager.Rebuild(t.Context(), id, n+2); err == nil {
		t.Error("rebuilt for another occurrence")
	}
	if err := f.manager.Rebuild(t.Context(), id, n); err != nil {
		t.Fatal(err)
	}
	if n, aside := f.manager.Damaged(id); n != 0 || aside || !f.group().Joining() {
		t.Errorf("damaged %d, %v, joining %v", n, aside, f.group().Joining())
	}
	f.manager.aside[id] = setAside{reason: errors.New("too many open files"), occurrence: 9}
	if n, aside := f.manager.Damaged(id); n != 0 || !aside {
		t.Errorf("a replica that could not be opened: damaged %d, %v", n, aside)
	}
	delete(f.manager.aside, id)
}

// A replica that a full or failing disk kept from opening is opened when the disk works again. It
// is logged once.
func TestSetAsideIsTriedAgain(t *testing.T) {
	created := metadata.TopicID{8}
	for _, c := range []struct {
		name  string
		topic metadata.TopicID
		fails vfs.OpKind
		err   error
	}{
		{"new on a full disk", created, vfs.OpWrite, syscall.ENOSPC},
		{"too many open files", topicID, vfs.OpOpen, syscall.EMFILE},
		{"failed fsync", topicID, vfs.OpSync, syscall.EIO},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, nil)
				if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
					t.Fatal(err)
				}
				crashed := f.fs.(*vfs.Mem).Crash(1)
				f.stop()
				fault := vfs.NewFault(crashed, nil)
				f.fs, f.image = fault, metadata.NewImage()
				f.start()
				var said bytes.Buffer
				f.manager.Logger = slog.New(slog.NewTextHandler(&said, nil))
				ctx, cancel := context.WithCancel(t.Context())
				var running sync.WaitGroup
				running.Go(func() { f.manager.Run(ctx) })

				fault.Inject(vfs.Fail(c.fails).Under("data/logs").With(c.err))
				image := metadata.NewImage()
				image.SetTopic(&metadata.Topic{
					ID: c.topic, Name: "t", Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1}}},
				})
				f.manager.Sync(image)
				time.Sleep(time.Minute)
				if _, err := f.manager.Get(c.topic, 0); !errors.Is(err, c.err) {
					t.Errorf("while it lasts: %v", err)
				}
				fault.SetRule(nil)
				time.Sleep(2 * sweepInterval)
				if _, err := f.manager.Get(c.topic, 0); err != nil {
					t.Errorf("afterwards: %v", err)
				}
				cancel()
				running.Wait()
				f.stop()
				if n := strings.Count(said.String(), "replica set aside"); n != 1 {
					t.Errorf("logged %d times, want once:\n%s", n, &said)
				}
			})
		})
	}
}

// The data of a replica that is set aside is deleted when its topic is deleted or the replica moves
// to another node. The disk may be full because of it.
func TestSetAsideReplicaIsDeleted(t *testing.T) {
	for _, c := range []struct {
		name  string
		next  metadata.Partition
		known int // groups in the term store afterwards
	}{
		{"topic deleted", metadata.Partition{}, 0},
		{"moved away", metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, nil)
			if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
				t.Fatal(err)
			}
			f.stop()
			fault := vfs.Injected(f.fs, vfs.Fail(vfs.OpOpen).Under("data/logs").With(syscall.EMFILE))
			f.fs = fault
			f.start()
			if err := f.manager.RemoveOrphans(f.image); err != nil {
				t.Fatal(err)
			}
			fault.SetRule(nil)
			if names := f.onDisk(); len(names) != 1 {
				t.Fatalf("on disk before: %v", names)
			}
			f.place(c.next)
			if names := f.onDisk(); len(names) > 0 {
				t.Errorf("left on disk: %v", names)
			}
			if known := f.host.Known(); len(known) != c.known {
				t.Errorf("the term store knows %v", known)
			}
			if len(c.next.Replicas) == 0 {
				return
			}
			f.place(metadata.Partition{Replicas: []raft.NodeID{1, 2}, Epoch: 2})
			if !f.group().Joining() {
				t.Error("a replica that returns uses its old log and votes")
			}
		})
	}
}
