package metadata

import (
	"bytes"
	"encoding/binary"
	"testing"

	"balsa/raft"
)

// churn creates and deletes n topics, whose ids begin with their numbers.
func churn(img *Image, n int) *Image {
	var records []Record
	for i := range n {
		id := numbered(i)
		records = append(records, TopicCreated{Topic{ID: id, Name: "short"}}, TopicDeleted{ID: id})
	}
	return img.Apply(img.Version+1, records)
}

func numbered(i int) (id TopicID) {
	binary.BigEndian.PutUint64(id[:], uint64(i+1))
	return id
}

func TestTombstonesAreBounded(t *testing.T) {
	for n, oldest := range map[int]int{maxTombstones: 0, maxTombstones + 1: maxTombstones / 2} {
		img, err := RestoreImage(churn(NewImage(), n).Snapshot())
		if err != nil {
			t.Fatal(err)
		}
		if !img.Deleted(numbered(n-1)) || !img.Deleted(numbered(oldest)) || img.Deleted(numbered(oldest-1)) {
			t.Errorf("after %d deletions the oldest tombstone is not number %d", n, oldest)
		}
	}
}

func TestTombstoneOfAMoveNamesOneReplica(t *testing.T) {
	id, on := numbered(0), func(nodes ...raft.NodeID) Partition { return Partition{Replicas: nodes} }
	moved := on(2, 3)
	moved.Epoch = 1
	topic := Topic{ID: id, Name: "t", Partitions: []Partition{on(1, 2), on(1)}}
	img := NewImage().Apply(1, []Record{TopicCreated{topic}})
	img = img.Apply(2, []Record{PartitionChanged{Topic: id, Partition: moved}})
	first, second := raft.GroupID{Topic: id}, raft.GroupID{Topic: id, Partition: 1}
	if !img.Removed(1)(first) || img.Removed(1)(second) || img.Removed(2)(first) || img.Removed(4)(first) ||
		img.Removed(raft.NoNode)(first) || img.Deleted(id) {
		t.Errorf("tombstones: %+v", img.tombstones.durable)
	}
}

// A release that knows no tombstones checks and applies all records of a snapshot.
func TestRecordOfTombstonesHasNoEffect(t *testing.T) {
	img := churn(NewImage(), 3)
	records := img.tombstones.appendTo(nil)
	if err := restorable(records); err != nil || len(records) != 1 {
		t.Fatal(records, err)
	}
	if !bytes.Equal(NewImage().Apply(0, records).Snapshot(), NewImage().Snapshot()) {
		t.Error("the record has changed the image")
	}
}

func TestBackupHasOnlyTheLatestTombstones(t *testing.T) {
	img := churn(NewImage(), maxTombstones)
	t.Log("bytes with all tombstones:", len(img.Snapshot()))
	b := img.BackupSnapshot()
	restored, err := RestoreImage(b)
	if err != nil || len(b) > 2<<10 || !restored.Deleted(numbered(maxTombstones-backupTombstones)) {
		t.Errorf("%d bytes, %v", len(b), err)
	}
	if !img.Deleted(numbered(0)) {
		t.Error("the image has changed")
	}
}
