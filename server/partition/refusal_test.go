package partition

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/vfs"
)

// A leader may not have noticed that it was deposed. Its successor may have the batches that it
// misses.
func TestOnlyAConfirmedLeaderReportsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		defer f.stop()
		if _, err := f.produce(records(t, 9, 0, 0, "a")); err != nil {
			t.Fatal(err)
		}
		if _, err := f.produce(records(t, 9, 0, 5, "f")); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Errorf("from the leader: %v", err)
		}
		p := f.partition()
		if err := p.group.Load().Close(); err != nil {
			t.Fatal(err)
		}
		if _, _, err := p.leader(-1); err != nil {
			t.Fatalf("the partition has noticed that its replica has stopped: %v", err)
		}
		if _, err := f.produce(records(t, 9, 0, 5, "f")); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("from a replica that no longer leads: %v", err)
		}
	})
}

// A producer sends its second batch before it learns that the first has failed.
func TestBatchBehindALostOneIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		fault := f.restartWithFaults()
		defer f.stop()
		f.partition() // it has a leader
		fault.SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpWrite {
				return vfs.Verdict{Err: syscall.ENOSPC}
			}
			return vfs.Verdict{}
		})
		if _, err := f.produce(records(t, 9, 0, 0, "a")); err == nil {
			t.Fatal("a full disk has taken the batch")
		}
		fault.SetRule(nil)
		time.Sleep(lostKept / 2)
		if _, err := f.produce(records(t, 8, 0, 1, "other")); err != nil {
			t.Fatalf("another producer: %v", err)
		}
		if _, err := f.produce(records(t, 9, 0, 1, "b")); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("the second batch before the first: %v", err)
		}
		for sequence, value := range []string{"a", "b"} {
			if _, err := f.produce(records(t, 9, 0, int32(sequence), value)); err != nil {
				t.Errorf("batch %d in order: %v", sequence, err)
			}
		}
	})
}
