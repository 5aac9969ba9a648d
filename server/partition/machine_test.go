package partition

import (
	"bytes"
	"context"
	"testing"

	"balsa/log"
	"balsa/server/queue/share"
)

// replicaOf returns a replica without a Raft group, for tests of its machine.
func replicaOf(plog *log.Log) *Partition { return detachedMachine(context.Background(), plog).p }

// Version 3 of the machine's state had no share groups, version 4 no deletions of share groups.
func TestMachineRestoresOldVersions(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.must(f.partition().Delivery().Delete(t.Context(), "deleted", share.Epoch{Shard: 1, Number: 1}))
	f.enqueue(value("a"), value("b"), value("c"))
	f.want("acquired", f.receive("m", 2), "a/1", "b/1")
	p := f.partition()
	m := p.machine
	state, all, groups := m.Snapshot(), deliveryState(p), groupStates(t, p)
	end := len(state) - len(m.producers.appendTo(nil))
	begin := end - len(all)
	if !bytes.Equal(state[begin:end], all) || len(all) <= len(groups)+1 {
		t.Fatalf("the state %x lacks share groups or their deletions: %x", state, all)
	}
	for _, old := range []struct {
		version byte
		shares  []byte // as stored
		want    []byte // as restored
	}{
		{5, all, all},
		{4, groups, append(bytes.Clone(groups), 0)},
		{3, nil, []byte{0, 0}},
	} {
		stored := bytes.Join([][]byte{{old.version}, state[1:begin], old.shares, state[end:]}, nil)
		if err := m.Restore(stored); err != nil || p.highWatermark() != 3 {
			t.Fatalf("version %d: %v, high watermark %d", old.version, err, p.highWatermark())
		}
		if got := deliveryState(p); !bytes.Equal(got, old.want) {
			t.Errorf("version %d: the share groups are %x, want %x", old.version, got, old.want)
		}
	}
	if err := m.Restore(state[:end-1]); err == nil {
		t.Error("a state that ends early was restored")
	}
}
