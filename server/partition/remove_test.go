package partition

import (
	"testing"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
)

func TestFailedRemovalIsRepeated(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpRename, vfs.OpSyncDir} {
		f := newFixture(t, nil)
		f.must(f.manager.RemoveOrphans(f.image))
		disk := vfs.Injected(f.fs, vfs.Fail(kind))
		f.manager.syncing.Lock()
		f.manager.FS = disk
		f.manager.syncing.Unlock()
		f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
		if len(f.onDisk()) == 0 {
			t.Fatalf("%v: the removal has not failed", kind)
		}
		f.manager.retryRemovals() // the disk still fails
		disk.SetRule(nil)
		f.manager.retryRemovals()
		if names := f.onDisk(); len(names) > 0 {
			t.Errorf("%v: left on disk: %v", kind, names)
		}
	}
}

func TestFailedRemovalAtTheStartIsRepeated(t *testing.T) {
	f := newFixture(t, nil)
	f.place(metadata.Partition{Replicas: []raft.NodeID{2}, Epoch: 1})
	disk := vfs.Injected(f.fs, vfs.Fail(vfs.OpSyncDir))
	f.manager.syncing.Lock()
	f.manager.FS = disk
	f.manager.syncing.Unlock()
	if f.manager.RemoveOrphans(f.image) == nil {
		t.Fatal("the removal has not failed")
	}
	disk.SetRule(nil)
	f.manager.retryRemovals()
	if names := f.onDisk(); len(names) > 0 {
		t.Errorf("left on disk: %v", names)
	}
}
