package partition

import (
	"testing"

	"balsa/raft"
	"balsa/server/metadata"
)

// restartWith starts the node with an image, as the server does.
func (f *fixture) restartWith(image *metadata.Image) {
	f.t.Helper()
	f.stop()
	f.image = image
	f.start()
	f.must(f.manager.RemoveOrphans(image))
	f.must(f.manager.ForgetDeleted(image))
}

func TestUnexplainedLogIsKept(t *testing.T) {
	elsewhere := metadata.Topic{ID: topicID, Name: "t", Partitions: []metadata.Partition{{Replicas: []raft.NodeID{2}}}}
	for name, older := range map[string][]metadata.Record{
		"the metadata lacks the topic": nil,
		"the metadata lacks the move":  {metadata.TopicCreated{Topic: elsewhere}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, nil)
			_, err := f.produce(records(t, -1, -1, -1, "x"))
			f.must(err)
			right := f.image
			f.restartWith(metadata.NewImage().Apply(99, older))
			f.manager.retryRemovals()
			if kept := f.manager.KeptLogs(); len(kept) != 1 || kept[0].Bytes == 0 {
				t.Errorf("kept logs: %v", kept)
			}
			if known := f.host.Known(); len(known) != 1 {
				t.Errorf("the term store knows %v", known)
			}
			f.restartWith(right)
			if got := f.values(0); len(got) != 1 || len(f.manager.KeptLogs()) > 0 {
				t.Errorf("with the right metadata: values %v, kept logs %v", got, f.manager.KeptLogs())
			}
		})
	}
}

func TestKeptLogThatIsDeletedByHandIsForgotten(t *testing.T) {
	f := newFixture(t, nil)
	f.restartWith(metadata.NewImage())
	f.must(f.fs.RemoveAll(f.manager.KeptLogs()[0].Dir))
	if !f.manager.keptChanged() {
		t.Error("the deletion is not noticed")
	}
	if f.manager.retryRemovals(); len(f.manager.KeptLogs()) > 0 {
		t.Errorf("kept logs: %v", f.manager.KeptLogs())
	}
}

// The node never sees the entry of the removal, only a later snapshot.
func TestRemovalInASnapshotFreesTheSpace(t *testing.T) {
	moved := metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1}
	for _, r := range []metadata.Record{
		metadata.TopicDeleted{ID: topicID}, metadata.PartitionChanged{Topic: topicID, Partition: moved},
	} {
		f := newFixture(t, nil)
		image, err := metadata.RestoreImage(f.image.Apply(1, []metadata.Record{r}).Snapshot())
		f.must(err)
		if f.restartWith(image); len(f.onDisk()) > 0 {
			t.Errorf("%T: left on disk: %v", r, f.onDisk())
		}
	}
}

// The metadata may be a copy from before the replica has moved back.
func TestMovedLogStaysUntilAnotherReplicaLeads(t *testing.T) {
	f := newFixture(t, nil)
	moved := metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1}
	f.stop()
	f.image = f.image.Apply(99, []metadata.Record{metadata.PartitionChanged{Topic: topicID, Partition: moved}})
	f.start()
	var leader raft.NodeID
	f.manager.Leader = func(metadata.TopicID, int32) raft.Leadership { return raft.Leadership{Leader: leader} }
	for _, leader = range []raft.NodeID{raft.NoNode, 1} {
		f.must(f.manager.RemoveOrphans(f.image))
		if len(f.onDisk()) == 0 || len(f.manager.KeptLogs()) != 1 || f.manager.keptChanged() {
			t.Fatalf("leader %d: on disk %v, kept logs %v", leader, f.onDisk(), f.manager.KeptLogs())
		}
	}
	if leader = 2; !f.manager.keptChanged() {
		t.Error("the leader is not noticed")
	}
	if f.manager.retryRemovals(); len(f.onDisk()) > 0 {
		t.Errorf("left on disk: %v", f.onDisk())
	}
}

func TestRunningNodeKeepsALogThatTheMetadataLoses(t *testing.T) {
	elsewhere := metadata.Topic{ID: topicID, Name: "t", Partitions: []metadata.Partition{{Replicas: []raft.NodeID{2}}}}
	for _, older := range [][]metadata.Record{nil, {metadata.TopicCreated{Topic: elsewhere}}} {
		f := newFixture(t, nil)
		f.must(f.manager.RemoveOrphans(f.image))
		f.manager.Sync(metadata.NewImage().Apply(99, older))
		if len(f.onDisk()) == 0 || len(f.manager.KeptLogs()) != 1 || len(f.manager.Groups()) > 0 {
			t.Errorf("%v: on disk %v, kept logs %v", older, f.onDisk(), f.manager.KeptLogs())
		}
	}
}

func TestForkedLogIsKept(t *testing.T) {
	f := newFixture(t, nil)
	_, err := f.produce(records(t, -1, -1, -1, "x"))
	f.must(err)
	id := raft.GroupID{Topic: topicID}
	f.must(f.manager.ClearForked(id))
	f.restartWith(f.image)
	if kept := f.manager.KeptLogs(); len(kept) != 1 || kept[0].Bytes == 0 || !f.manager.Group(id).Joining() {
		t.Errorf("kept logs: %v", kept)
	}
}
